"""The measurements of the Benchmarks page. Each has a command, and a function that runs it and picks the figures."""

import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from statistics import median

from bulk import board, bulk
from endurance import endurance
from loads import LOADS, PEERS
from programs import MeasurementError, Programs, Report
from results import PROJECT, Figures

RUNS: int = 3
READS: list[str] = ["look", "poll-desk"]
FHIR: str = "--protocol fhir --roles --encrypt"


@dataclass(frozen=True)
class Measurement:
    command: str
    run: Callable[[Programs, str], Figures]
    peer: str | None = None


def spread(name: str, values: list[float]) -> Figures:
    return {name: median(values), f"{name} min": min(values), f"{name} max": max(values)}


def ratios(report: Report, field: str, name: str) -> Figures:
    ratio = report["ratio"][field]
    return {name: ratio["median"], f"{name} min": ratio["min"], f"{name} max": ratio["max"]}


def versus(programs: Programs, command: str) -> Figures:
    report = programs.bench(command)
    cpu = report["ratio"]["server_cpu_per_op"]["median"]
    return {"per second": report["ours"]["throughput"], "cpu": cpu} | ratios(report, "throughput", "ratio")


def supplier_failure(programs: Programs, command: str) -> Figures:
    reports = [programs.bench(command) for _ in range(RUNS)]
    figures: Figures = {}
    for side, system in [("ours", "quartet"), ("theirs", "etcd")]:
        runs = sorted((report[side]["runs"][0] for report in reports), key=lambda run: run["longest_gap_ms"])
        pauses = [run["longest_gap_ms"] / 1e3 for run in runs]
        figures |= {f"{system} pause min": min(pauses), f"{system} pause max": max(pauses)}
        figures[f"{system} pause"] = pauses[RUNS // 2]
        figures[f"{system} failed"] = runs[RUNS // 2]["failed"]
        figures |= {f"{system} at {at:.1f}": count for at, count in runs[RUNS // 2]["fault"]["successes_by_tenth"]}
    return figures


def capacity(programs: Programs, command: str) -> Figures:
    return spread("peaks", [programs.bench(command, may_miss_goals=True)["peak_multiple"] or 0 for _ in range(RUNS)])


def slowest_write(operations: Report) -> float:
    """Returns the p99 of the slowest kind of write, in microseconds."""
    return max(kind["p99_us"] or 0 for name, kind in operations.items() if name not in READS)


def peak(programs: Programs, command: str) -> Figures:
    reports = [programs.bench(command) for _ in range(RUNS)]

    def server(field: str, unit: float) -> float:
        return median(report["server"][field] for report in reports) / unit

    def poll(field: str) -> float:
        return median(report["operations"]["poll-desk"][field] for report in reports) / 1e3

    return {
        "node cpu ms": server("cpu_us_per_op", 1e3),
        "fhir cpu ms": server("fhir_cpu_us_per_op", 1e3),
        "written KB": server("written_per_op", 1e3),
        "fhir memory MB": server("fhir_memory_bytes_peak", 1e6),
        "poll p50 ms": poll("p50_us"),
        "poll p99 ms": poll("p99_us"),
        "write p99 ms": median(slowest_write(report["operations"]) for report in reports) / 1e3,
    }


def overload(programs: Programs, command: str) -> Figures:
    operations = programs.bench(command, may_miss_goals=True)["operations"]
    reads = [operations.pop(name) for name in READS]
    shed = sum(sum(kind["failures"].values()) for kind in reads)
    return {
        "reads shed %": 100 * shed / (shed + sum(kind["count"] for kind in reads)),
        "failed writes": sum(sum(kind["failures"].values()) for kind in operations.values()),
        "write p99 s": slowest_write(operations) / 1e6,
    }


def calls(programs: Programs, command: str) -> Figures:
    pairs = [(programs.bench(command), programs.bench(f"{command} --encrypt")) for _ in range(RUNS)]
    figures = spread("encrypted", [encrypted["throughput"] / plain["throughput"] for plain, encrypted in pairs])
    figures["per second"] = median(plain["throughput"] for plain, _ in pairs)
    return figures


def failover(programs: Programs, command: str) -> Figures:
    report = programs.bench(command, may_miss_goals=True)
    if any(event["failed"] for event in report["events"]):
        raise MeasurementError("a write failed during a failover")
    return {f"{kind} ms": report[kind]["gap_ms"]["max"] for kind in ["quiet", "kills", "transfers"]}


def strain_figures(report: Report, labels: dict[str, str]) -> Figures:
    """Returns a strain report's ratios, and for each pattern the greatest figure whose label begins with it."""
    labelled = report["figures"] | {goal["goal"]: goal["measured"] for goal in report["goals"]}
    figures: Figures = {"failures": sum(report["failures"].values())}
    if report["ratio"]:
        figures |= {field: report["ratio"][field]["median"] for field in ["throughput", "p50", "p99"]}
    for name, start in labels.items():
        values = [value for label, value in labelled.items() if re.match(start, label)]
        if not values:
            raise MeasurementError(f"the report has no figure '{start}'")
        figures[name] = max(values)
    return figures


def strain(options: str, labels: dict[str, str] | None = None) -> Measurement:
    def run(programs: Programs, command: str) -> Figures:
        return strain_figures(programs.bench(command, may_miss_goals=True), labels or {})

    return Measurement(f"strain {options}", run)


def faults(programs: Programs, command: str) -> Figures:
    """The command fails if Quartet lost or duplicated a write, so stored figures mean that it did not."""
    report = programs.bench(command)
    rows = {row["fault"]: row["systems"] for row in report["faults"]} | {"single": report["single_faults"]}
    figures: Figures = {}
    for fault, systems in rows.items():
        for system in systems:
            # A run in which writes never resumed has no pause. It counts as the time after which the run gave up.
            longest = report["patience_ms"]
            figures[f"{fault} {system['system']}"] = (system["median_ms"] or longest) / 1e3
            if system["runs"] > 1:
                figures[f"{fault} {system['system']} max"] = (system["max_ms"] or longest) / 1e3
    return figures


def idle(programs: Programs, command: str) -> Figures:
    with programs.directory() as directory, programs.dev(directory, *command.split()[2:]) as cluster:
        # The first seconds hold the handshakes and the moves of leadership to its nations.
        time.sleep(20)
        before = cluster.processor_seconds()
        time.sleep(15)
        return {"cores": (cluster.processor_seconds() - before) / 15}


def call_size(programs: Programs, command: str) -> Figures:
    figures: Figures = {}
    for name, options in [("encrypted KB", ["--encrypt"]), ("plaintext KB", [])]:
        with programs.directory() as directory:
            with programs.dev(directory, "--encounters", "0", *options) as cluster:
                report = programs.bench(f"{command} --cluster {cluster.file}")
            # Stopping the nodes has checkpointed their write-ahead logs, so a state file holds all the data.
            size = max(file.stat().st_size for file in directory.glob("*/state-england-*.db"))
            figures[name] = size / report["calls"]["acknowledged"] / 1e3
    return figures


def distances(programs: Programs, command: str) -> Figures:
    output = subprocess.check_output([PROJECT / command, programs.quartet], text=True)
    rows = [line.split() for line in output.splitlines() if line and not line.startswith("median")]
    figures = {"local quorum": float(rows[-1][1]), "no local quorum": float(rows[-1][2])}
    for nation, *times in rows[:-1]:
        names = [f"{nation} {column}" for column in ["put", "put etcd", "get", "get etcd"]]
        figures |= dict(zip(names, map(float, times), strict=True))
    return figures


COSTLY: dict[str, str] = {
    "fetch ms": "longest wait beside a transaction that fetches",
    "write ms": "longest wait beside a write",
    "lease ms": "longest wait beside the end",
    "delete ms": "longest wait beside a delete",
    "compaction ms": "longest wait beside a compaction",
    "transaction ms": "longest wait beside a transaction of",
    "read ms": "longest wait beside (a count|the largest|a range|a deep|the changes)",
    "elections": "changes of leader",
    "failed": "failed",
}
ADMISSION: dict[str, str] = {
    "wait ms": ".*longest wait",
    "failed": ".*failures",
    "library %": ".*by library: heavy",
    "HTTP %": ".*by HTTP: heavy",
}
ARCHIVE: dict[str, str] = {
    "per second": "calls archived",
    "memory MB": "peak memory",
    "copy bytes": "one copy",
}
UPKEEP: dict[str, str] = {
    "state MB": "the state file",
    "write wait ms": "longest wait of a write",
    "node MB": "peak memory of a node",
    "restore MB": "memory of the restore",
    "row us": "restoring one of",
} | {
    f"{work} {name}": f"{work}, {unit}"
    for work in ["replacing a node", "verifying", "backing up", "restoring"]
    for name, unit in [("s", "s"), ("thousand reads", "thousands")]
}
WATCHERS: dict[str, str] = {
    "one ms": "p99 from a put to one",
    "many ms": "p99 from a put to 1,000",
    "kill ms": "from the kill",
}
SHORT: str = "--seconds 3 --warm-up 1 --rounds 2"
CALLS: str = "--workload calls --encrypt"

# The figures that the README shows come first, and the slowest measurements last.
MEASUREMENTS: dict[str, Measurement] = {
    **{
        f"wide-{peer}-{load.name}": Measurement(f"versus {words} {load.options} {SHORT}", versus, peer)
        for load in LOADS
        for peer, words in PEERS.items()
    },
    "wide-bulk-small": Measurement("quartet generate --encounters 300", bulk),
    "wide-bulk-large": Measurement("quartet generate --encounters 3000", bulk),
    "wide-board-small": Measurement("a board with waiting calls: 50", board),
    "wide-board-large": Measurement("a board with waiting calls: 500", board),
    "faults": Measurement("faults", faults, "etcd"),
    "supplier-failure": Measurement(
        "versus etcd --tls --kill supplier --rate 300 --clients 3000 --connections 64 --rounds 1 --seconds 8 "
        "--fault-at 2",
        supplier_failure,
    ),
    "capacity": Measurement(f"capacity {FHIR} --keys 1000 --step 0.5 --seconds 10 --warm-up 8", capacity),
    "peak": Measurement(f"run {FHIR} --keys 100", peak),
    "overload": Measurement(f"run {FHIR} --keys 1000 --scale 3 --clients 2000 --seconds 15", overload),
    "calls": Measurement("run --workload calls --clients 32 --tls", calls),
    "failover": Measurement("failover --tls --kills 3 --transfers 7", failover),
    "recorded-reads": strain("recorded-reads"),
    "watchers": strain("watchers", WATCHERS),
    "backup": strain("backup --nodes 3"),
    "idle": Measurement("quartet dev --tls", idle),
    "call-size": Measurement("run --workload calls --seconds 20", call_size),
    "distances": Measurement("Benchmarks/distances", distances),
    "costly-requests": strain("costly-requests --nodes 3 --keys 2000000 --value-size 64 --seconds 8", COSTLY),
    "admission": strain("admission --nodes 3 --seconds 20", ADMISSION),
    "archive": strain(f"archive {CALLS} --seconds 20 --keys 3000", ARCHIVE),
    "archive-growth": strain(
        f"archive-growth {CALLS} --nodes 3 --keys 200 --rounds 20",
        {"archived bytes": "growth of the state file", "uncompacted bytes": "growth in the second"},
    ),
    "upkeep": strain(f"upkeep --nodes 3 {CALLS} --clients 128 --keys 2000000", UPKEEP),
    "endurance": Measurement(f"run {FHIR} --keys 100 --seconds 1h --kill supplier", endurance),
}
