"""The machines of Tests/EndToEnd/Machines/net with one wall clock, and the manual that operates them."""

import mmap
import os
import re
import subprocess
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
HOME = Path(os.environ["MACHINES"])
DAY = 86400


def eventually(what, probe, seconds=60):
    """Returns the first result of the probe that is not an AssertionError."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return probe()
        except AssertionError as error:
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {seconds} s: {what}: {error}") from None
        time.sleep(0.2)


def page(name):
    return (PROJECT / "cluster" / f"{name}.md").read_text()


def sections(name):
    """Returns each heading of a page with its first block of commands, or with None."""
    found = {}
    for section in re.split(r"^##+ ", page(name), flags=re.M)[1:]:
        block = re.search(r"^```sh\n(.*?)^```", section, flags=re.M | re.S)
        found[section.partition("\n")[0]] = block and block[1]
    return found


class Machines:
    def __init__(self):
        self.day = 0
        offset = HOME / "clock"
        offset.write_bytes(bytes(8))
        with offset.open("r+b") as file:
            self.offset = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.environment = os.environ | {"LD_PRELOAD": str(HOME / "clock.so"), "CLOCK_OFFSET": str(offset)}

    def advance(self, days):
        """Steps the wall clock of every process but this one."""
        self.day += days
        self.offset[0] = self.day * DAY

    def now(self):
        return time.time() + self.day * DAY

    def shell(self, script):
        """Runs commands on the administrator's machine, and returns their output."""
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", script],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=600,
        )
        report = f"day {self.day}: exit code {done.returncode}\n{script}\n{done.stdout}{done.stderr}"
        assert done.returncode == 0, report
        return done.stdout

    def manual(self, name, heading):
        """Runs the commands under a heading. Later commands see what they export."""
        script = sections(name)[heading] + "printf '\\0%s' \"${QUARTET_INDEX_KEYS:-}\""
        output, _, exported = self.shell(script).rpartition("\0")
        if exported:
            self.environment["QUARTET_INDEX_KEYS"] = exported
        return output
