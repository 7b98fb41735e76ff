#!/usr/bin/env python3
"""Takes a call, dispatches an ambulance and prescribes, through any server that answers.

    python3 service.py case.json http://localhost:7403 http://localhost:7413

It keeps no state. After a crash, run the same case again: no step is applied twice.

After an outage, --catch-up copies the service's new and changed calls into a SQLite database, with the patients of these
and of its open calls. It takes no call, and can be repeated. Use a token with the role records.

    python3 service.py case.json http://localhost:7403 --catch-up 2026-01-10T09:30:00Z
"""

import argparse
import http.client
import json
import sqlite3
import ssl
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid
from collections import deque
from contextlib import closing
from pathlib import Path
from typing import Any, Optional

JSON = dict[str, Any]

# Generate your own once, with uuid.uuid4(), and never change it. It separates your request ids from other services'.
NAMESPACE = uuid.UUID("6f0c1f0e-58d4-4a0b-9d52-0b7f6f3c2a91")
ERROR_SYSTEM = "https://quartet.example/CodeSystem/error"
CLAIMS_MAX = 10


class Refused(Exception):
    """The server rejected the request, and a retry would not help."""

    def __init__(self, status: int, body: bytes) -> None:
        try:
            details = json.loads(body)["issue"][0]["details"]
            code = next((one["code"] for one in details["coding"] if one["system"] == ERROR_SYSTEM), "")
            text = details["text"]
        except (ValueError, LookupError, TypeError):  # A proxy's error page is not one of Quartet's OperationOutcomes.
            code = text = ""
        self.code: str = code
        super().__init__(f"{status} {code}: {text}")


class Incomplete(Exception):
    """An answer lacks something, so it must not replace a local copy."""


class Client:
    """Stays with a server until it fails, and then moves to the next."""

    def __init__(
        self, servers: list[str], headers: dict[str, str], tls: ssl.SSLContext, timeout: float, deadline: float
    ) -> None:
        self.servers = deque(server.rstrip("/") for server in servers)
        self.retry_at = dict.fromkeys(self.servers, 0.0)
        self.headers = {"Content-Type": "application/fhir+json", **headers}
        self.tls = tls
        self.timeout = timeout
        self.deadline = deadline

    def post(self, path: str, body: JSON, request_id: uuid.UUID) -> Any:
        return self.request(path, json.dumps(body).encode(), {**self.headers, "X-Request-ID": str(request_id)})

    def search(self, path: str, query: dict[str, str]) -> tuple[list[JSON], bool]:
        """Returns the resources of all pages, and whether they are complete. An empty page need not be the last."""
        resources, is_complete = [], True
        queries = [urllib.parse.urlencode({**query, "_count": "200"})]
        while queries:
            bundle = self.request(f"{path}?{queries[0]}", None, self.headers)
            for tag in bundle.get("meta", {}).get("tag", []):
                print("warning {code}: {display}".format_map(tag))
                is_complete &= tag["code"] != "withheld"
            for entry in bundle.get("entry", []):
                if entry["resource"]["resourceType"] != "OperationOutcome":
                    resources.append(entry["resource"])
                    continue
                for issue in entry["resource"]["issue"]:
                    left_out = issue.get("diagnostics", "")
                    if left_out.startswith("Binary/"):
                        is_complete &= self.add_attachment(left_out, resources)
                        continue
                    print("warning:", issue["details"]["text"], left_out)
                    is_complete &= issue["code"] not in ("incomplete", "suppressed", "forbidden", "too-costly")
            # Only the link's query is used, so that any server can answer the next page.
            links = [link["url"] for link in bundle["link"] if link["relation"] == "next"]
            queries = [urllib.parse.urlsplit(link).query for link in links]
        # Several pages can include the same medicine or member of staff.
        return list({(one["resourceType"], one["id"]): one for one in resources}.values()), is_complete

    def add_attachment(self, link: str, resources: list[JSON]) -> bool:
        """Follows a link that $everything leaves to the caller. Returns False if a stored attachment was withheld."""
        try:
            resources.append(self.request(link, None, self.headers))
        except Refused as refusal:
            print(f"warning: {link} was not copied: {refusal}")
            return refusal.code == "not-found"
        return True

    def complete(self, path: str, **query: str) -> list[JSON]:
        resources, is_complete = self.search(path, query)
        if not is_complete:
            raise Incomplete("the answer is masked or incomplete")
        return resources

    def request(self, path: str, body: Optional[bytes], headers: dict[str, str]) -> Any:
        end = time.monotonic() + self.deadline
        while time.monotonic() < end:
            server = self.servers[0]
            time.sleep(max(0.0, min(self.retry_at[server], end) - time.monotonic()))
            request = urllib.request.Request(f"{server}/fhir/R4/{path}", body, headers)
            pause = 1
            try:
                status, retry_after, answer = self.send(request)
            except (OSError, http.client.HTTPException) as error:
                # The write may have been applied. The request id makes it safe to send again.
                failure = str(error)
            else:
                if status < 300:
                    return json.loads(answer)
                refused = Refused(status, answer)
                if refused.code == "damaged" or (status < 500 and status not in (408, 429)):
                    raise refused
                failure = f"status {status}"
                if retry_after.isdecimal():
                    pause = int(retry_after)
            print(f"{server} failed: {failure}", file=sys.stderr)
            self.retry_at[server] = time.monotonic() + pause
            self.servers.rotate(-1)
        raise TimeoutError("no server completed the request, so its outcome is unknown: run the same case again")

    def send(self, request: urllib.request.Request) -> tuple[int, str, bytes]:
        try:
            response = urllib.request.urlopen(request, timeout=self.timeout, context=self.tls)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers.get("Retry-After", ""), response.read()

    def run(self, case: JSON, step: str, path: str, **inputs: JSON) -> JSON:
        """Runs an operation once for this case and step, shows its warnings, and returns its results by name."""
        body = {"resourceType": "Parameters", "parameter": [{"name": name, **value} for name, value in inputs.items()]}
        results = self.post(path, body, uuid.uuid5(NAMESPACE, f"{case['id']}/{step}"))["parameter"]
        for result in results:
            if result["name"] == "warning":
                print("warning {code}: {display}".format_map(result["valueCoding"]))
        return {result["name"]: result for result in results}


def reference(result: JSON) -> str:
    return str(result["valueReference"]["reference"])


def take_call(client: Client, case: JSON) -> str:
    encounter = {"resourceType": "Encounter", "class": {"code": "EMER"}, "reasonCode": [{"text": case["complaint"]}]}
    results = client.run(
        case, "call", "Encounter/$takeCall",
        service={"valueString": case["service"]},
        details={"resource": case["patient"]},
        encounter={"resource": encounter},
    )
    return reference(results["encounter"])


def dispatch(client: Client, case: JSON, encounter: str) -> str:
    results = client.run(
        case, "ambulance", f"{encounter}/$requestAmbulance",
        service={"valueString": case["service"]},
        priority={"valueCode": case["priority"]},
        location={"resource": {"resourceType": "Location", "description": case["location"]}},
    )
    task = reference(results["task"])
    # A claim can expire during an outage. Reusing its request id would return the expired claim, so each attempt gets
    # its own id.
    for attempt in range(1, CLAIMS_MAX + 1):
        claim = client.run(case, f"claim-{attempt}", f"{task}/$claimTask", holder={"valueString": case["user"]})
        try:
            client.run(
                case, "allocate", f"{task}/$allocateUnit",
                unit={"valueString": f"{case['service']}/{case['unit']}"},
                lease={"valueInteger": claim["lease"]["valueInteger"]},
            )
            break
        except Refused as refusal:
            # These codes mean that the claim expired or was released, or that an earlier run allocated the unit under a
            # later claim.
            has_claim_ended = refusal.code in ("lease-lost", "invalid-transition", "request-reused")
            if not has_claim_ended or attempt == CLAIMS_MAX:
                raise
    return task


def prescribe(client: Client, case: JSON, encounter: str) -> str:
    prescription = case["prescription"]
    results = client.run(
        case, "prescribe", f"{encounter}/$issuePrescription",
        number={"valueString": prescription["number"]},
        form={"valueCode": prescription["form"]},
        items={"resource": prescription["item"]},
    )
    return reference(results["resource"])


def copy_call(client: Client, database: sqlite3.Connection, call: str) -> None:
    try:
        resources = client.complete(f"Encounter/{call}/$everything")
    except Refused as refusal:
        if refusal.code != "entered-in-error":
            raise
        for item in client.complete("MedicationRequest", encounter=call, status="active"):
            print(f"warning: MedicationRequest/{item['id']} is active, but its call was entered in error")
        database.execute("DELETE FROM calls WHERE id = ?", [call])
    else:
        database.execute("REPLACE INTO calls VALUES (?, ?)", [call, json.dumps(resources)])


def copy_patient(client: Client, database: sqlite3.Connection, patient: str) -> None:
    """Copies what belongs to no call: the records that the patient was merged into, allergies and flags."""
    resources = client.complete("Patient", _id=patient)
    for record in resources:  # The list grows by each surviving record.
        for link in record.get("link", []):
            if link["type"] == "replaced-by" and "reference" in link["other"]:
                resources += client.complete("Patient", _id=link["other"]["reference"])
    for kind in ("AllergyIntolerance", "Flag"):
        resources += client.complete(kind, patient=patient)
    database.execute("REPLACE INTO patients VALUES (?, ?)", [patient, json.dumps(resources)])


def catch_up(client: Client, service: str, since: str, file: Path) -> None:
    changed, has_all_changed = client.search("Encounter", {"service-provider": service, "_lastUpdated": f"ge{since}"})
    open_calls, has_all_open = client.search("Encounter", {"open-at": service})
    subjects = {call.get("subject", {}).get("reference", "") for call in changed + open_calls}
    work = [(copy_call, f"Encounter/{call['id']}") for call in changed]
    work += [(copy_patient, name) for name in sorted(subjects) if name.startswith("Patient/")]
    is_complete = has_all_changed and has_all_open
    file.touch(mode=0o600)  # It holds patient data.
    with closing(sqlite3.connect(file, isolation_level=None)) as database:
        for table in ("calls", "patients"):
            database.execute(f"CREATE TABLE IF NOT EXISTS {table} (id TEXT PRIMARY KEY, resources TEXT NOT NULL)")
        for copy, name in work:
            try:
                copy(client, database, name.split("/")[1])
                print("caught up", name)
            except (Refused, Incomplete) as error:
                print(f"warning: {name} was not copied: {error}")
                is_complete = False
    if not changed:
        print(f"warning: no call of {service} was listed: check the service and the time")
    if not is_complete:
        sys.exit("the copy is incomplete: follow the warnings, and catch up again. Restricted patients need --break-glass")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("case", type=Path, help="a file like case.json, with an id that no other case will ever have")
    parser.add_argument("servers", nargs="+", help="the servers' URLs, without /fhir/R4")
    parser.add_argument("--token-file", type=Path, help="a token with call-handling, dispatch and prescribing roles")
    parser.add_argument("--certificate", help="a PEM file with a client certificate and its key, instead of a token")
    parser.add_argument("--ca", help="the CA of the servers' certificates (default: the system's)")
    parser.add_argument("--timeout", type=float, default=15, help="seconds to wait for one server (default: 15)")
    parser.add_argument("--deadline", type=float, default=120, help="seconds to keep retrying a step (default: 120)")
    parser.add_argument("--catch-up", metavar="TIME", help="a time at least a minute before the outage began")
    parser.add_argument("--into", type=Path, default="calls.db", help="the file of --catch-up (default: calls.db)")
    parser.add_argument("--break-glass", metavar="REASON", help="lets --catch-up copy restricted patients, and is logged")
    options = parser.parse_args()

    case = json.loads(options.case.read_bytes())
    texts = {"X-Actor": case["user"]}
    if options.catch_up is not None:
        texts = {"X-Purpose": "catching up after an outage", "X-Break-Glass": options.break_glass}
    # urllib sends headers as Latin-1, and the server reads them as UTF-8.
    headers = {name: text.encode().decode("latin-1") for name, text in texts.items() if text is not None}
    if options.token_file:
        headers["Authorization"] = f"Bearer {options.token_file.read_text().strip()}"
    tls = ssl.create_default_context(cafile=options.ca)
    if options.certificate:
        tls.load_cert_chain(options.certificate)
    client = Client(options.servers, headers, tls, options.timeout, options.deadline)

    try:
        if options.catch_up is not None:
            catch_up(client, case["service"], options.catch_up, options.into)
            return
        encounter = take_call(client, case)
        print("opened", encounter)
        print("dispatched", dispatch(client, case, encounter))
        print("prescribed", prescribe(client, case, encounter))
    except (Refused, TimeoutError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
