"""Measures how the nodes' memory, open files and latency change during a long run that loses a supplier."""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from statistics import median

from programs import MeasurementError, Programs, Report
from results import Figures


@dataclass(frozen=True)
class Usage:
    megabytes: float
    files: int


@dataclass(frozen=True)
class Sample:
    seconds: float
    nodes: dict[str, Usage]


def sample(directory: Path) -> Sample:
    """Reads the resource use of the running nodes of the cluster that quartet-bench has started in the directory."""
    nodes: dict[str, Usage] = {}
    for file in directory.glob("*/cluster.json"):
        try:
            listed = json.loads(file.read_text())["nodes"]
        except FileNotFoundError:
            continue
        for node in listed:
            try:
                pages = int(Path(f"/proc/{node['pid']}/statm").read_text().split()[1])
                files = len(os.listdir(f"/proc/{node['pid']}/fd"))
            except (FileNotFoundError, ProcessLookupError):
                continue
            # A killed process has no pages until its parent has waited for it.
            if pages:
                nodes[node["name"]] = Usage(pages * os.sysconf("SC_PAGE_SIZE") / 1e6, files)
    return Sample(time.monotonic(), nodes)


def summarise(report: Report, samples: list[Sample]) -> Figures:
    was_killed = report.get("fault") and not report["fault"]["problem"]
    if not was_killed or report["calls"]["found"] != report["calls"]["acknowledged"]:
        raise MeasurementError("no supplier was killed, or an acknowledged call is missing")
    length, fault = report["measured_seconds"], report["fault"]["at_ms"] / 1e3
    # The samples have another clock than the report. The fault, which both have seen, relates the two.
    after = next(now for then, now in pairwise(samples) if len(now.nodes) < len(then.nodes))
    origin, period = after.seconds - fault, length / 12
    figures: Figures = {"failed": report["failed"], "max ms": report["all"]["max_us"] / 1e3}
    for name, end in [("start", period), ("middle", length / 2), ("end", length)]:
        chosen = [each.nodes for each in samples if end - period <= each.seconds - origin < end]
        survivors = [[nodes[node] for node in after.nodes] for nodes in chosen if after.nodes.keys() <= nodes.keys()]
        figures[f"{name} MB"] = median(max(usage.megabytes for usage in usages) for usages in survivors)
        figures[f"{name} files"] = median(max(usage.files for usage in usages) for usages in survivors)
        slices = [each for each in report["over_time"] if end - period <= each["at_s"] < end]
        figures[f"{name} p99 ms"] = median(each["p99_us"] for each in slices) / 1e3
    return figures


def endurance(programs: Programs, command: str) -> Figures:
    samples: list[Sample] = []
    with programs.directory() as directory, ThreadPoolExecutor(1) as executor:
        run = executor.submit(programs.bench, f"{command} --data {directory.name}", may_miss_goals=True)
        while not wait([run], timeout=2).done:
            samples.append(sample(directory))
    return summarise(run.result(), samples)
