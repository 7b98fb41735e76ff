"""Makes the generated parts of the pages. Each stands between '<!-- figures: NAME -->' and '<!-- end -->'."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

from bulk import COMMANDS
from charts import failure_chart, ratio_chart
from loads import LOADS, PEERS
from results import PROJECT, Figures, Result
from tables import Source, goal, number, with_range

Rows = Iterator[list[str]]

# The chart shows these loads.
CHARTED: list[str] = ["put", "put-single", "get", "get-single", "range", "transaction"]
SYSTEMS: dict[str, str] = {
    "quartet": "Quartet over HTTP",
    "quartet-library": "Quartet's Swift client",
    "etcd": "{peer}",
    "etcd-tuned": "etcd with Quartet's timeouts",
}
FAULTS: dict[str, str] = {
    "vanishes": "A vanishes",
    "one-way": "A is partitioned one way",
    "flaps": "A flaps, 2 s down and 3 s up",
    "packet-loss": "A loses 20 % of its packets",
    "slow-disk": "A's fsyncs take 3 s",
    "client-ports": "A's client ports are closed",
    "mtu": "A drops packets over 1,400 bytes",
    "partial-partition": "A and C cannot talk, and the callers are at C",
    "certificate": "A's leader's certificate expires",
    "single": "all runs with one of those faults",
    "gone-and-slow-disk": "A is gone, and B's fsyncs take 400 ms",
    "gone-and-restart": "A is gone, and a survivor restarts",
}
README_FAULTS: dict[str, str] = {
    "vanishes": "vanishes",
    "client-ports": "closes its client ports",
    "mtu": "drops large packets (wrong MTU)",
    "single": "has any one of nine faults",
    "gone-and-restart": "vanishes, and another node restarts",
}
UPKEEP: dict[str, str] = {
    "replacing a node": "replacing a node",
    "verifying": "`cluster verify`",
    "backing up": "a full backup",
    "restoring": "a restore",
}
CALLS_A_YEAR: float = 32e6


def amount(value: float, unit: str) -> str:
    """A count is exact, and any other figure is rounded."""
    return f"{value:,.0f}" if unit == "count" else f"{number(value)} {unit}".strip()


def at_most(label: str, value: float, unit: str, limit: float | None = None) -> list[str]:
    if limit is None:
        return [label, amount(value, unit), ""]
    return [label, goal(amount(value, unit), value <= limit), stated(limit, unit, "≤")]


def at_least(label: str, value: float, unit: str, limit: float, text: str | None = None) -> list[str]:
    return [label, goal(text or amount(value, unit), value >= limit), stated(limit, unit, "≥")]


def stated(limit: float | None, unit: str, relation: str) -> str:
    if not limit:
        return "" if limit is None else "0"
    return f"{relation} {limit:,g} {'' if unit == 'count' else unit}".strip()


def peer_name(results: dict[str, Result], peer: str) -> str:
    return " and ".join(dict.fromkeys(str(results[f"wide-{peer}-{load.name}"].peer) for load in LOADS))


def comparison(figures: Figures) -> list[str]:
    ratio = goal(with_range(figures, "ratio"), figures["ratio"] >= 1)
    return [number(figures["per second"], 3), ratio, number(figures["cpu"])]


def wide(source: Source) -> str:
    headings = ["load"]
    for peer in PEERS:
        headings += ["a second", f"ratio to {peer_name(source.results, peer)}", "CPU ratio"]
    rows = (
        [load.label, *(cell for peer in PEERS for cell in comparison(source[f"wide-{peer}-{load.name}"]))]
        for load in LOADS
    )
    return source.table(headings, rows)


def bulk(source: Source) -> Rows:
    for command in COMMANDS:
        small, large = source["wide-bulk-small"], source["wide-bulk-large"]
        times = [amount(figures[f"{command} s"], "s") for figures in [small, large]]
        yield [f"`{command}`", *times, amount(large[f"{command} cpu s"], "s"), amount(large[f"{command} MB"], "MB")]


def board(source: Source) -> Rows:
    lines: list[tuple[str, str, str, float | None]] = [
        ("until the first view", "opening ms", "ms", None),
        ("CPU of all nodes and FHIR servers in a second, with the board open", "cpu ms", "ms", None),
        ("the same after it is closed", "idle cpu ms", "ms", None),
        ("size of a view", "KB", "KB", None),
    ]
    return (row[:-1] for row in side_by_side(source, ["wide-board-small", "wide-board-large"], lines))


def admission(source: Source) -> Rows:
    yield at_most("longest wait of the light caller", source["admission"]["wait ms"], "ms", 2_000)
    yield at_most("failed requests of the light caller", source["admission"]["failed"], "count", 0)
    for way in ["library", "HTTP"]:
        yield at_most(f"throughput that the heavy caller loses, by {way}", source["admission"][f"{way} %"], "%", 50)


def supplier_failure(source: Source) -> Rows:
    for system, key in [("Quartet", "quartet"), ("etcd", "etcd")]:
        figures = source["supplier-failure"]
        pauses = f"{figures[f'{key} pause min']:.2f} to {figures[f'{key} pause max']:.2f} s"
        yield [system, pauses, number(figures[f"{key} failed"])]


def urgent_care(source: Source) -> Rows:
    figures = source["capacity"]
    text = f"{figures['peaks']:g} ({figures['peaks min']:g} to {figures['peaks max']:g})"
    yield at_least("capacity, in multiples of the national peak", figures["peaks"], "", 3, text)
    yield at_most("at the peak: median of a queue poll", source["peak"]["poll p50 ms"], "ms")
    yield at_most("at the peak: p99 of a queue poll", source["peak"]["poll p99 ms"], "ms", 50)
    yield at_most("at the peak: p99 of the slowest kind of write", source["peak"]["write p99 ms"], "ms")
    yield at_most("at the peak: the nodes' CPU for a request", source["peak"]["node cpu ms"], "ms")
    yield at_most("at the peak: the FHIR servers' CPU for a request", source["peak"]["fhir cpu ms"], "ms")
    yield at_most("at the peak: written to disk for a request", source["peak"]["written KB"], "KB")
    yield at_most("at the peak: memory of a FHIR server", source["peak"]["fhir memory MB"], "MB", 100)
    yield at_most("at three times the peak: reads that are refused", source["overload"]["reads shed %"], "%")
    yield at_most("at three times the peak: writes that fail", source["overload"]["failed writes"], "count", 0)
    slowest = source["overload"]["write p99 s"]
    yield at_most("at three times the peak: p99 of the slowest kind of write", slowest, "s", 1)
    yield at_most("without load: CPU of five nodes and five FHIR servers", source["idle"]["cores"], "cores")


def endurance(source: Source) -> Rows:
    lines = [("memory of a node", "MB", "MB"), ("open files of a node", "files", "count"), ("p99", "p99 ms", "ms")]
    for label, name, unit in lines:
        yield [label, *(amount(source["endurance"][f"{part} {name}"], unit) for part in ["start", "middle", "end"])]


def endurance_totals(source: Source) -> Rows:
    yield at_most("failed requests", source["endurance"]["failed"], "count", 0)
    yield at_most("slowest request", source["endurance"]["max ms"], "ms", 5_000)


def calls(source: Source) -> Rows:
    yield ["operations a second", number(source["calls"]["per second"], 3), ""]
    figures = source["calls"]
    yield at_least("throughput ratio with encryption", figures["encrypted"], "", 0.9, with_range(figures, "encrypted"))


def failover(source: Source) -> Rows:
    yield at_most("without a fault", source["failover"]["quiet ms"], "ms", 150)
    yield at_most("after the leader is killed", source["failover"]["kills ms"], "ms", 800)
    yield at_most("during a leadership transfer", source["failover"]["transfers ms"], "ms", 50)


def extra_load(source: Source) -> Rows:
    yield at_least("read throughput ratio with the access log", source["recorded-reads"]["throughput"], "", 0.9)
    yield at_least("put throughput ratio with 1,000 watchers of a key each", source["watchers"]["throughput"], "", 0.9)
    yield at_most("p99 from a put to one watcher", source["watchers"]["one ms"], "ms", 50)
    yield at_most("p99 from a put to 1,000 watchers of its key", source["watchers"]["many ms"], "ms", 50)
    yield at_most("from killing the leader to the next watch event", source["watchers"]["kill ms"], "ms", 1_500)
    yield at_most("p99 ratio of puts with backups", source["backup"]["p99"], "", 1.5)


def costly_requests(source: Source) -> Rows:
    kinds = {
        "read": "large reads: counts, pages of keys, earlier revisions, histories and lists of changes",
        "transaction": "large transactions: 127 reads each, or 64 puts and 64 reads",
        "compaction": "compactions",
        "delete": "deletes of 10,000 keys",
        "fetch": "transactions that fetch 4 MB of keys",
        "write": "writes of 4 MB",
        "lease": "the end of leases that hold the most keys allowed, straight after the large writes",
    }
    for name, kind in kinds.items():
        yield at_most(f"longest wait beside {kind}", source["costly-requests"][f"{name} ms"], "ms", 500)
    yield at_most("changes of leader", source["costly-requests"]["elections"], "count", 0)
    yield at_most("failed requests of the other caller", source["costly-requests"]["failed"], "count", 0)


def side_by_side(source: Source, names: list[str], lines: list[tuple[str, str, str, float | None]]) -> Rows:
    for label, figure, unit, limit in lines:
        cells = [at_most(label, source[name][figure], unit, limit) for name in names]
        yield [label, *(row[1] for row in cells), cells[0][2]]


def systems(source: Source) -> list[str]:
    return [title.format(peer=source.results["faults"].peer) for title in SYSTEMS.values()]


def faults(source: Source) -> Rows:
    for fault, title in FAULTS.items():
        figures = source["faults"]
        names = [f"{fault} {system}" for system in SYSTEMS]
        longest = [f" ({figures[f'{name} max']:.2f})" if f"{name} max" in figures else "" for name in names]
        yield [title, *(f"{figures[name]:.2f}{rest}" for name, rest in zip(names, longest, strict=True))]


def readme_faults(source: Source) -> Rows:
    for fault, title in README_FAULTS.items():
        yield [title, *(f"{source['faults'][f'{fault} {system}']:.2f} s" for system in SYSTEMS)]


def archiving(source: Source) -> Rows:
    yield at_least("calls archived a second", source["archive"]["per second"], "", 30)
    yield at_most("the job's memory", source["archive"]["memory MB"], "MB")
    yield at_most("p99 ratio of the applications", source["archive"]["p99"], "", 2)


def call_sizes(source: Source) -> Rows:
    yield at_most("in a state file, encrypted", source["call-size"]["encrypted KB"], "KB")
    yield at_most("in a state file, as plaintext", source["call-size"]["plaintext KB"], "KB")
    yield at_most("in a state file, archived", source["archive-growth"]["uncompacted bytes"] / 1e3, "KB")
    yield at_most("in a state file, archived and compacted", source["archive-growth"]["archived bytes"] / 1e3, "KB", 3)
    yield at_most("in one copy of the archive", source["archive"]["copy bytes"] / 1e3, "KB")


def growth(source: Source) -> Rows:
    def terabytes(label: str, size: Callable[[float], float]) -> list[str]:
        return [label, *(amount(CALLS_A_YEAR * size(years) / 1e12, "TB") for years in [1, 10])]

    def live() -> float:
        return source["call-size"]["encrypted KB"] * 1e3

    def with_archiving(years: float) -> float:
        figures = source["archive-growth"]
        return (live() + figures["uncompacted bytes"]) * delay + figures["archived bytes"] * (years - 2 * delay)

    delay = 35 / 365
    yield terabytes("each node, without archiving", lambda years: live() * years)
    yield terabytes("each node, with `--after 35d` and `history = 35d`", with_archiving)
    yield terabytes("each copy of the archive", lambda years: source["archive"]["copy bytes"] * (years - delay))


def upkeep(source: Source) -> Rows:
    lines: list[tuple[str, str, str, float | None]] = [("size of the state file", "state MB", "MB", None)]
    lines += [(label, f"{work} s", "s", None) for work, label in UPKEEP.items()]
    lines += [
        ("restoring one row", "row us", "µs", 33),
        ("longest wait of a write during a replacement or verification", "write wait ms", "ms", 500),
        ("peak memory of a node", "node MB", "MB", 300),
        ("peak memory of the restore", "restore MB", "MB", 200),
    ]
    return side_by_side(source, ["upkeep"], lines)


def upkeep_at_scale(source: Source) -> Rows:
    for work, label in UPKEEP.items():
        figures = source["upkeep"]
        gigabytes = figures["state MB"] / 1e3
        seconds, reads = figures[f"{work} s"] / gigabytes, figures[f"{work} thousand reads"] * 1e3 / gigabytes
        hours = [seconds * 300, (seconds + reads * 0.0005) * 300, seconds * 1_100]
        yield [label, number(reads), *(amount(total / 3_600, "hours") for total in hours)]


def distances(source: Source) -> Rows:
    for nation in ["england", "scotland", "wales", "northern-ireland"]:
        times = [source["distances"][f"{nation} {column}"] for column in ["put", "put etcd", "get", "get etcd"]]
        yield [nation.replace("-", " ").title(), *(f"{time:.1f}" for time in times)]


def local_quorum(source: Source) -> Rows:
    for label, name in [("with a local quorum", "local quorum"), ("without one", "no local quorum")]:
        yield [label, f"{source['distances'][name]:.1f} ms"]


def readme_throughput(source: Source) -> str:
    def rows() -> Rows:
        for peer in PEERS:
            ranked = sorted(LOADS, key=lambda load: source.results[f"wide-{peer}-{load.name}"].figures["ratio"])
            for extreme, load in [("best", ranked[-1]), ("worst", ranked[0])]:
                ratio = source[f"wide-{peer}-{load.name}"]["ratio"]
                verdict = "faster" if ratio > 1.1 else "slower" if ratio < 0.9 else "level"
                against = peer_name(source.results, peer)
                yield [against, f"{extreme}: {load.label}", f"{verdict}: {number(ratio)} times the throughput"]

    return source.table(["against", f"load, of {len(LOADS)}", "Quartet is"], rows(), names_usual_build=True)


GOALS: list[str] = ["measure", "result", "goal"]
TABLES: dict[str, tuple[list[str], Callable[[Source], Rows]]] = {
    "supplier-failure": (["system", "pause", "failed writes in the run of the chart"], supplier_failure),
    "bulk": (["command", "300 calls", "3,000 calls", "its CPU for 3,000", "its memory for 3,000"], bulk),
    "board": (["the board", "50 waiting calls", "500 waiting calls"], board),
    "admission": (GOALS, admission),
    "urgent-care": (GOALS, urgent_care),
    "endurance": (["measure", "minutes 1 to 5", "minutes 26 to 30", "minutes 56 to 60"], endurance),
    "endurance-totals": (["in the whole hour", "result", "goal"], endurance_totals),
    "calls": (GOALS, calls),
    "failover": (["longest pause of writes", "result", "goal"], failover),
    "extra-load": (GOALS, extra_load),
    "costly-requests": (GOALS, costly_requests),
    "archiving": (GOALS, archiving),
    "call-sizes": (["one call", "size", "goal"], call_sizes),
    "growth": (["32 million encrypted calls a year", "after one year", "after ten years"], growth),
    "upkeep": (GOALS, upkeep),
    "upkeep-at-scale": (["work", "disk reads a GB", "300 GB", "300 GB on network storage", "1.1 TB"], upkeep_at_scale),
    "distances": (["client in", "put", "put, etcd", "get", "get, etcd"], distances),
    "local-quorum": (["a put in Northern Ireland", "median"], local_quorum),
}
OTHERS: dict[str, Callable[[Source], str]] = {
    "build": lambda source: f"Unless a table says otherwise, its figures were measured with\n{source.usual}.",
    "wide": wide,
    "faults": lambda source: source.table(["fault", *systems(source)], faults(source)),
    "readme-faults": lambda source: source.table(
        ["the supplier that leads", *systems(source)], readme_faults(source), names_usual_build=True
    ),
    "readme-throughput": readme_throughput,
}


def generated_files(results: dict[str, Result]) -> dict[Path, str]:
    """Returns what each page and chart must contain."""
    unused = set(TABLES) | set(OTHERS)

    def part(match: re.Match[str]) -> str:
        name, source = match[1], Source(results)
        unused.discard(name)
        text = OTHERS[name](source) if name in OTHERS else source.table(TABLES[name][0], TABLES[name][1](source))
        return f"<!-- figures: {name} -->\n\n{text}\n\n<!-- end -->"

    files = {
        path: re.sub(r"<!-- figures: (\S+) -->.*?<!-- end -->", part, path.read_text(), flags=re.DOTALL)
        for path in [PROJECT / "README.md", PROJECT / "Benchmarks/README.md"]
    }
    if unused:
        raise LookupError(f"no page has a place for these figures: {', '.join(sorted(unused))}")
    bars = [
        (f"{peer_name(results, peer)}: {load.label}", results[f"wide-{peer}-{load.name}"].figures)
        for peer in PEERS
        for load in LOADS
        if load.name in CHARTED
    ]
    origins = dict.fromkeys(str(results[f"wide-{peer}-{name}"].origin) for peer in PEERS for name in CHARTED)
    notes = [f"Measured with {origin}." for origin in origins]
    files[PROJECT / "Benchmarks/ratios.svg"] = ratio_chart(bars, notes)
    files[PROJECT / "Benchmarks/supplier-failure.svg"] = failure_chart(results["supplier-failure"].figures)
    return files
