"""The commands behind Benchmarks/measure."""

import hashlib
import os
import re
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

import results
from measurements import MEASUREMENTS
from pages import generated_files
from programs import MeasurementError, Programs
from results import PROJECT, Origin, Result


def say(text: str) -> None:
    print(f"Benchmarks/measure: {text}", file=sys.stderr, flush=True)


def machine() -> str:
    model = re.findall(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), flags=re.MULTILINE)
    name = re.sub(r"\((R|TM)\)| Processor| CPU", "", model[0]) if model else os.uname().machine
    return f"{len(os.sched_getaffinity(0))} cores of {name}"


def peer_version(peer: str) -> str:
    """Returns the name and version of the program that quartet-bench has just used."""
    if peer == "etcd":
        name, words = "etcd", ["etcd"]
    else:
        name, words = "PostgreSQL", [str(PROJECT / "Benchmarks/Peers/postgres"), "as-owner", "postgres"]
    output = subprocess.check_output([*words, "--version"], text=True)
    return f"{name} {re.findall(r'[0-9]+[.][0-9.]+', output)[0]}"


def selected(name: str) -> list[str]:
    """Returns the measurement of this name, or else those whose names begin with these words."""
    return [name] if name in MEASUREMENTS else [known for known in MEASUREMENTS if known.startswith(f"{name}-")]


def await_idle() -> None:
    """Waits for the disk's backlog from the last measurement, and refuses a machine that other work keeps busy."""

    def ticks() -> tuple[int, int]:
        user, nice, system, idle, *others = map(int, Path("/proc/stat").read_text().split("\n")[0].split()[1:8])
        return user + nice + system + sum(others), idle

    os.sync()
    for _ in range(30):
        before = ticks()
        time.sleep(2)
        busy, idle = (now - then for now, then in zip(ticks(), before, strict=True))
        if busy <= (busy + idle) / 20:
            return
    raise MeasurementError("other processes keep the machine busy: stop them, and run this again")


def measure(quartet: str, *names: str) -> int:
    programs = Programs(Path(quartet), PROJECT / ".quartet-bench")
    programs.scratch.mkdir(exist_ok=True)
    version = programs.command("version")
    origin = Origin(version["version"], "package build" if version["optimised"] else "partly optimised", machine())
    digest = hashlib.sha256(Path(quartet).read_bytes() + Path(f"{quartet}-bench").read_bytes()).hexdigest()[:16]
    commit = subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=PROJECT, text=True).strip()
    stored = results.load()
    missing = [name for name in MEASUREMENTS if name not in stored or stored[name].programs != digest]
    due = [known for name in names for known in selected(name)] or missing
    failed = []
    for number, name in enumerate(due, start=1):
        measurement = MEASUREMENTS[name]
        say(f"{number} of {len(due)}, {name}: {measurement.command}")
        begun = time.monotonic()
        await_idle()
        try:
            figures = measurement.run(programs, measurement.command)
        except (MeasurementError, subprocess.CalledProcessError, OSError) as error:
            say(f"{name} keeps its earlier figures: {error}")
            failed.append(name)
            continue
        rounded = {label: round(value, 3) for label, value in figures.items()}
        peer = measurement.peer and peer_version(measurement.peer)
        today, seconds = datetime.now(UTC).date().isoformat(), round(time.monotonic() - begun)
        stored[name] = Result(origin, rounded, today, commit, digest, peer, seconds)
        results.save(stored)
        # A new measurement has no earlier figures to show until its turn comes.
        if stored.keys() >= MEASUREMENTS.keys():
            write_pages()
    say(f"measured {len(due) - len(failed)} of {len(due)}" + (f"; failed: {' '.join(failed)}" if failed else ""))
    return 1 if failed else 0


def write_pages() -> int:
    for path, text in generated_files(results.load()).items():
        path.write_text(text)
    return 0


def check() -> int:
    stored = results.load()
    problems = [f"'{name}' is not both measured and stored" for name in stored.keys() ^ MEASUREMENTS.keys()]
    for path, text in generated_files(stored).items():
        if path.read_text() != text:
            problems.append(f"{path.relative_to(PROJECT)} differs from the results: run Benchmarks/measure --pages")
    for problem in problems:
        say(problem)
    return 1 if problems else 0


def list_measurements() -> int:
    stored = results.load()
    for name, measurement in MEASUREMENTS.items():
        print(f"{name:26} {stored[name].origin if name in stored else 'not measured'}\n{'':26} {measurement.command}")
    return 0


def check_names(*names: str) -> int:
    unknown = [name for name in names if not selected(name)]
    if unknown:
        say(f"there is no measurement or option '{unknown[0]}'; see Benchmarks/measure --list and --help")
    return 64 if unknown else 0


def main(command: str, *arguments: str) -> int:
    if command == "measure":
        return measure(*arguments)
    if command == "names":
        return check_names(*arguments)
    return {"pages": write_pages, "check": check, "list": list_measurements}[command]()


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:]))
    except MeasurementError as failure:
        say(str(failure))
        sys.exit(1)
    except KeyboardInterrupt:
        say("interrupted; run it again to resume")
        sys.exit(130)
