"""Runs the programs that are measured."""

import json
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Report = dict[str, Any]
BASE_PORT: int = 19400


class MeasurementError(Exception):
    pass


@dataclass(frozen=True)
class DevCluster:
    directory: Path
    pid: int

    @property
    def file(self) -> Path:
        return self.directory / "cluster.json"

    def processor_seconds(self) -> float:
        """Returns the processor time of the nodes and FHIR servers so far."""
        nanoseconds = 0
        for children in Path(f"/proc/{self.pid}/task").glob("*/children"):
            for child in children.read_text().split():
                threads = Path(f"/proc/{child}/task").glob("*/schedstat")
                nanoseconds += sum(int(thread.read_text().split()[0]) for thread in threads)
        return nanoseconds / 1e9


@dataclass(frozen=True)
class Programs:
    quartet: Path
    scratch: Path

    def bench(self, command: str, may_miss_goals: bool = False) -> Report:
        """Runs quartet-bench, whose progress goes to the terminal, and returns its report."""
        words = [f"{self.quartet}-bench", *command.split(), "--json"]
        done = subprocess.run(words, cwd=self.scratch, stdout=subprocess.PIPE, check=False)
        if done.returncode not in ([0, 1] if may_miss_goals else [0]):
            raise MeasurementError(f"'quartet-bench {command}' ended with {done.returncode}")
        return json.loads(done.stdout)

    def command(self, *words: str | Path) -> Report:
        return json.loads(subprocess.check_output([self.quartet, *words, "--json"]))

    @contextmanager
    def directory(self) -> Iterator[Path]:
        with tempfile.TemporaryDirectory(dir=self.scratch) as name:
            yield Path(name)

    @contextmanager
    def dev(self, directory: Path, *options: str) -> Iterator[DevCluster]:
        words = [str(self.quartet), "dev", "--data", str(directory), "--base-port", str(BASE_PORT), *options]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                if process.stdout is None or not any("Serving after" in line for line in process.stdout):
                    raise MeasurementError("'quartet dev' did not start")
                threading.Thread(target=process.stdout.read, daemon=True).start()
                yield DevCluster(directory, process.pid)
            finally:
                process.terminate()
                process.wait()
