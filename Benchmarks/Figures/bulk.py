"""Times the commands that work through all of a cluster's data, and the dispatch board's refresh."""

import json
import os
import secrets
import subprocess
import time
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from programs import BASE_PORT, Programs
from results import Figures

# In these commands, {} stands for the cluster's directory. They run in this order.
COMMANDS: dict[str, str] = {
    "fhir import": "{}/calls.ndjson",
    "fhir export": "--out {}/exported.ndjson",
    "encounters check": "",
    "encounters rebuild": "",
    "encounter report": "england/X11Q9 --since {since} --out {}/report.csv",
    "kv range": "--keys-only",
    "audit": "",
    "cluster verify": "",
    "backup create": "--base",
    "backup verify": "{}/repository --key {}/backup.key",
    "restore": "{}/repository --key {}/backup.key --into {}/restored",
    "encounters encrypt": "--index-keys {}/rotated.json",
}
SERVER: str = f"http://127.0.0.1:{BASE_PORT + 3}"
SERVICE: str = "england/RX6"
REFRESHES: int = 10


def write_keys(directory: Path) -> None:
    """Writes a key file, and a second one that has a further data key."""
    names = ["england", "scotland", "wales", "northern-ireland", "demographics"]
    index_keys = {name: secrets.token_hex(32) for name in names}
    data_keys = [secrets.token_hex(32) for _ in range(2)]
    for name, count in [("keys.json", 1), ("rotated.json", 2)]:
        (directory / name).touch(0o600)
        (directory / name).write_text(json.dumps({**index_keys, "data": data_keys[:count]}))


def timed(words: list[str], environment: dict[str, str], usage: Path) -> Figures:
    """Uses GNU time, because a direct child would inherit this process's peak memory."""
    begun = time.monotonic()
    command = ["time", "--format", "%U %S %M", "--output", str(usage), *words]
    subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=True)
    seconds = time.monotonic() - begun
    user, system, kilobytes = map(float, usage.read_text().split())
    return {"s": seconds, "cpu s": user + system, "MB": kilobytes / 1e3}


def bulk(programs: Programs, command: str) -> Figures:
    figures: Figures = {}
    with programs.directory() as directory:
        write_keys(directory)
        programs.command(*command.split()[1:], "--out", directory / "calls.ndjson")
        since = (datetime.now(UTC) - timedelta(days=2)).strftime("%Y-%m-%dT%H:%M:%SZ")
        keys = str(directory / "keys.json")
        options = ["--encounters", "0", "--encrypt", "--index-keys", keys, "--backup", f"{directory}/repository"]
        with programs.dev(directory, *options) as cluster:
            environment = os.environ | {"QUARTET_CLUSTER": str(cluster.file), "QUARTET_INDEX_KEYS": keys}
            for name, arguments in COMMANDS.items():
                words = [word.format(directory, since=since) for word in f"{name} {arguments}".split()]
                measured = timed([str(programs.quartet), *words], environment, directory / "usage")
                figures |= {f"{name} {unit}": value for unit, value in measured.items()}
    return figures


def operate(path: str, **inputs: dict[str, Any]) -> dict[str, Any]:
    body = {"resourceType": "Parameters", "parameter": [{"name": name, **value} for name, value in inputs.items()]}
    headers = {"Content-Type": "application/fhir+json", "X-Request-ID": str(uuid.uuid4())}
    request = urllib.request.Request(f"{SERVER}/fhir/R4/{path}", json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=60) as response:
        return {result["name"]: result for result in json.load(response)["parameter"]}


def queue_call(number: int) -> None:
    service = {"valueString": SERVICE}
    patient = {"resourceType": "Patient", "name": [{"family": f"Synthetic {number}"}]}
    encounter = {"resourceType": "Encounter", "class": {"code": "EMER"}}
    call = operate(
        "Encounter/$takeCall", service=service, details={"resource": patient}, encounter={"resource": encounter}
    )
    operate(
        f"{call['encounter']['valueReference']['reference']}/$requestAmbulance",
        service=service,
        priority={"valueCode": f"C{number % 4 + 1}"},
        location={"resource": {"resourceType": "Location", "description": f"{number} Example Road"}},
    )


def board(programs: Programs, command: str) -> Figures:
    """Opens the board of a service with waiting calls, and lets it refresh while nothing changes."""
    with programs.directory() as directory, programs.dev(directory, "--encounters", "0", "--encrypt") as cluster:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(queue_call, range(int(command.split()[-1]))))
        begun = time.monotonic()
        with urllib.request.urlopen(f"{SERVER}/board/events?service={SERVICE}", timeout=60) as response:
            events = (line for line in response if line.startswith(b"data: "))
            next(events)
            opening = time.monotonic() - begun
            # The first refreshes fill the server's caches.
            for _ in range(3):
                next(events)
            before = cluster.processor_seconds()
            size = max(len(next(events)) for _ in range(REFRESHES))
            used = cluster.processor_seconds() - before
        # The board refreshes once a second.
        before = cluster.processor_seconds()
        time.sleep(REFRESHES)
        idle = cluster.processor_seconds() - before
    cpu = {"cpu ms": used / REFRESHES * 1e3, "idle cpu ms": idle / REFRESHES * 1e3}
    return cpu | {"opening ms": opening * 1e3, "KB": size / 1e3}
