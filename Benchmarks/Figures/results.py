"""Reads and writes results.json, which holds each measurement's figures and says where they come from."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

PROJECT: Path = Path(__file__).resolve().parents[2]
FILE: Path = PROJECT / "Benchmarks" / "results.json"

Figures = dict[str, float]


@dataclass(frozen=True)
class Origin:
    version: str
    build: str
    machine: str

    def __str__(self) -> str:
        return f"Quartet {self.version} ({self.build}) on {self.machine}"


@dataclass
class Result:
    origin: Origin
    figures: Figures
    date: str | None = None
    commit: str | None = None
    # A digest of the measured programs. An interrupted run resumes with the measurements that lack it.
    programs: str | None = None
    # The name and version of the other store, if there is one.
    peer: str | None = None
    # How long the measurement took.
    seconds: int | None = None


def load() -> dict[str, Result]:
    stored = json.loads(FILE.read_text())
    return {name: Result(**(fields | {"origin": Origin(**fields["origin"])})) for name, fields in stored.items()}


def save(results: dict[str, Result]) -> None:
    """Replaces the file in one step, so that an interruption cannot lose earlier results."""
    stored = {name: asdict(result) for name, result in results.items()}
    temporary = FILE.with_suffix(".new")
    temporary.write_text(json.dumps(stored, indent=1) + "\n")
    temporary.replace(FILE)
