"""A supplier's system follows its guide with fhirpy: it loads its history, goes live, misses 500 calls and catches up."""

import csv
import json
import re
import shlex
import subprocess
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import fhirpy
import requests
from cluster import PROGRAM, ClusterTest
from harness import HANG_LIMIT, PROJECT, code_blocks, eventually

Resource = dict[str, Any]

GUIDE = (PROJECT / "Sources/Server/Serve/SUPPLIER.md").read_text()
PROVIDER = json.loads(re.search(r'`"serviceProvider": (.*?)`', GUIDE)[1])
OURS, NEIGHBOUR, WELSH = "england/RX6", "england/RX7", "wales/RT4"
OUTCOME = {"system": "https://fhir.nhs.uk/CodeSystem/pathways-dx-codes", "code": "Dx012"}
MEMBERS = {"priority": "valueCode", "at": "valueInstant", "outcome": "valueCoding"}


def name_of(resource: Resource) -> str:
    return f"{resource['resourceType']}/{resource['id']}"


def content(resource: Resource) -> Resource:
    """Drops `meta`, which the server and an export fill in differently."""
    return {field: value for field, value in resource.items() if field != "meta"}


def references(resources: Any) -> set[str]:
    return set(re.findall(r'"reference": "(.*?)"', json.dumps(resources)))


def history(number: int) -> list[Resource]:
    subject = {"reference": f"Patient/{number}"}
    resources = [
        {"resourceType": "Patient", "name": [{"family": f"Mockley-{number}"}]},
        {"resourceType": "Encounter", "status": "in-progress", "class": {"code": "EMER"}, "subject": subject, "serviceProvider": PROVIDER},
        {"resourceType": "Observation", "status": "preliminary", "code": {"text": "pulse"}, "subject": subject},
        {"resourceType": "Practitioner", "qualification": [{"code": {"text": "nurse"}, "issuer": {"reference": f"Organization/{number}"}}]},
        {"resourceType": "Organization", "name": "Mock Trust", "partOf": {"reference": "https://example.org/fhir/Organization/1"}},
    ]
    resources[2]["performer"] = [{"reference": f"Practitioner/{number}"}]
    resources[2]["encounter"] = {"reference": f"Encounter/{number}"}
    return [resource | {"id": str(number)} for resource in resources]


class Desk:
    """Runs the operations that the board sends."""

    def __init__(self, base: str, token: str) -> None:
        self.base = base
        self.authorization = f"Bearer {token}"

    def run(self, path: str, **values: Any) -> dict[str, str]:
        parameters = [
            {"name": name, MEMBERS.get(name, "resource" if isinstance(value, dict) else "valueString"): value}
            for name, value in values.items()
        ]
        client = fhirpy.SyncFHIRClient(self.base, self.authorization, {"X-Request-ID": str(uuid.uuid4())})
        answer = client.execute(path, data={"resourceType": "Parameters", "parameter": parameters})
        return {one["name"]: one["valueReference"]["reference"] for one in answer["parameter"] if "valueReference" in one}

    def take(self, service: str, **paper: str) -> str:
        encounter = {"resourceType": "Encounter", "class": {"code": "EMER"}}
        return self.run("Encounter/$takeCall", service=service, encounter=encounter, **paper)["encounter"]

    def dispatch(self, call: str, service: str) -> str:
        place = {"resourceType": "Location", "description": "by the bandstand"}
        priority = "red" if service == WELSH else "C2"
        return self.run(f"{call}/$requestAmbulance", service=service, priority=priority, location=place)["task"]

    def close(self, call: str) -> None:
        self.run(f"{call}/$closeEncounter", outcome=OUTCOME, sendTo="A83008")

    def work(self, number: int) -> str:
        """Takes one of the service's calls. They are of ten kinds, in turn."""
        kind = number % 10
        paper = {"at": (datetime.now(timezone.utc) - timedelta(hours=9)).isoformat()} if kind == 0 else {}
        call = self.take({1: NEIGHBOUR, 2: NEIGHBOUR, 3: WELSH}.get(kind, OURS), **paper)
        if kind in (1, 4):
            self.run(f"{call}/$transferCare", service=OURS if kind == 1 else NEIGHBOUR, reason="nearer")
        elif kind == 2:
            self.run(f"{self.dispatch(call, OURS)}/$standDown", reason="not needed")
        elif kind in (3, 5):
            first, second = (WELSH, OURS) if kind == 3 else (OURS, WELSH)
            self.run(f"{self.dispatch(call, first)}/$mutualAid", service=second, reason="nearer")
        elif kind == 6:
            self.run(f"{call}/$cancelEncounter", reason="hoax")
        if kind in (0, 2, 4, 7):
            self.close(call)
        return call


class Supplier(ClusterTest):
    options = ["--tls", "--encrypt"]

    def command(self, line: str) -> str:
        words = [PROGRAM, *shlex.split(line)[1:], "--cluster", f"{self.directory}/cluster.json"]
        done = subprocess.run(words, cwd=self.directory, capture_output=True, text=True, timeout=HANG_LIMIT)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def copy(self, client: fhirpy.SyncFHIRClient, call: str) -> dict[str, Resource]:
        bundle = client.execute(f"{call}/$everything", method="get", params={"_count": 200})
        self.assertEqual([link["relation"] for link in bundle["link"]], ["self"])
        entries = [entry["resource"] for entry in bundle["entry"]]
        fetched = {name_of(one): content(one) for one in entries if "issue" not in one}
        left_out = {issue.get("diagnostics") for one in entries for issue in one.get("issue", [])}
        self.assertEqual(references(fetched) - fetched.keys(), left_out, "a reference is unexplained, or it has another warning")
        return fetched

    def exported(self, calls: set[str]) -> dict[str, Resource]:
        """Returns the calls' records from an export, which uses neither the list nor `$everything`."""
        everything = {name_of(one): content(one) for one in map(json.loads, self.command("quartet fhir export").splitlines())}
        parts = [name for name, one in everything.items() if name in calls or one.get("encounter", {}).get("reference") in calls]
        found: dict[str, Resource] = {}
        while parts:
            found |= {name: everything[name] for name in parts}
            parts = list(references(found) & everything.keys() - found.keys())
        return found

    def test_outage(self) -> None:
        base = f"http://{self.nodes['england-1']['serve']}/fhir/R4"
        self.command("quartet grant administrators/person/developer administrator administrators/service/serve serve")
        desk = Desk(base, self.command("quartet token create desk --role call-handling,dispatch --supplier care"))

        # Load the history.
        records = [resource for number in range(20) for resource in history(number)]
        Path(self.directory, "history.ndjson").write_text("\n".join(map(json.dumps, records)))
        token, _ = map(self.command, code_blocks(GUIDE)[0].splitlines())
        eventually("the server knows the token", lambda: requests.get(f"{base}/Patient/0", headers={"Authorization": f"Bearer {token}"}).ok)
        client = fhirpy.SyncFHIRClient(base, f"Bearer {token}")

        stored = {row["sent"]: row["stored"] for row in csv.DictReader(Path(self.directory, "ids.csv").read_text().splitlines())}
        self.assertCountEqual(stored, map(name_of, records))

        # Go live. The supplier's database keeps each call's resources by their stored ids.
        database: dict[str, dict[str, Resource]] = {}
        for number in range(25):
            resources = history(number)
            resources[2]["status"] = "final"
            first = {} if name_of(resources[0]) in stored else {"ifNoneMatch": "*"}
            entries = [{"resource": one, "request": {"method": "PUT", "url": name_of(one), **first}} for one in resources]
            answer = client.execute("", data={"resourceType": "Bundle", "type": "transaction", "entry": entries})
            responses = [entry["response"] for entry in answer["entry"]]
            self.assertEqual({one["status"][:3] for one in responses}, {"200" if number < 20 else "201"})
            call = responses[1]["location"].split("/_history")[0]
            self.assertEqual(call, stored.get(f"Encounter/{number}", call))
            database[call] = self.copy(client, call)
        earlier = list(database)
        example = {"fhirpy": fhirpy}
        exec(re.search("```python\n(.*?)```", GUIDE, re.S)[1], example)
        task, _ = example["request_ambulance"](base, token, "0", "by the bandstand", uuid.uuid4())
        database[earlier[0]] = self.copy(client, earlier[0])

        # Work from the board. Without the guide's margin of a minute, only a change can put an earlier call on the list.
        away_since = datetime.now(timezone.utc)
        with ThreadPoolExecutor(4) as pool:
            missed = list(pool.map(desk.work, range(500)))
            list(pool.map(desk.take, [NEIGHBOUR, WELSH] * 25))
        desk.run(f"{task}/$upgradePriority", priority="C1", reason="worse")
        desk.run(f"{earlier[1]}/$amendEncounter", note="rang again")
        desk.run(f"{earlier[2]}/$transferCare", service=NEIGHBOUR, reason="nearer")
        desk.run(f"{earlier[3]}/$markEnteredInError", reason="a test call")
        desk.close(earlier[4])
        patient = database[earlier[5]][earlier[5]]["subject"]["reference"]
        amended = client.reference(reference=patient).to_resource().serialize() | {"gender": "female"}
        desk.run(f"{patient}/$amendPatient", patient=amended)

        # Catch up.
        search = {"service-provider": OURS, "_lastUpdated": "ge" + away_since.isoformat(timespec="milliseconds")}
        listed = client.resources("Encounter").search(fhirpy.base.searchset.Raw(**search)).fetch_all()
        for call in listed:
            if call["status"] == "entered-in-error":
                del database[call.reference]
            else:
                database[call.reference] = self.copy(client, call.reference)

        self.assertCountEqual([call.reference for call in listed], missed + earlier[:6])
        own = [item for resources in database.values() for item in resources.items()]
        expected = self.exported(set(earlier + missed) - {earlier[3]})
        self.assertCountEqual([name for name, _ in own], list(expected))
        self.assertEqual([name for name, resource in own if resource != expected[name]], [])
        self.command("quartet encounters check")
