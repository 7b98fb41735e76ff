"""Callers of the FHIR servers."""

import http.client
import itertools
import json
import ssl
import threading
import uuid

from harness import retry
from machines import HOME

SERVERS = sorted(path.name for path in (HOME / "servers").iterdir())
SERVICES = ["england/RX6", "scotland/SN924", "wales/7A1AU", "northern-ireland/ZT001"]
PRIORITIES = {"england": "C2", "scotland": "red", "wales": "red", "northern-ireland": "C2"}
OUTCOME = {"system": "https://fhir.nhs.uk/CodeSystem/pathways-dx-codes", "code": "Dx012"}


class Refused(Exception):
    """An answer that a retry would not change."""


class Desk:
    """Dispatches ambulances with a token, or else with the certificate on the machine of 'Connect a service'."""

    def __init__(self, name, token=None):
        self.name = name
        self.token = token
        # Retry for 30 seconds, as the dispatch board does.
        self.patience = 30
        self.servers = itertools.cycle(SERVERS)
        self.services = itertools.cycle(SERVICES)
        self.calls = []
        self.answered_by = set()

    def send(self, server, path, body=None, request=None):
        """Makes one attempt. It raises an AssertionError if another attempt may succeed."""
        tls = ssl.create_default_context()
        headers = {"Content-Type": "application/fhir+json", "X-Request-ID": request or str(uuid.uuid4())}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        else:
            files = HOME / "cad.example.org/etc/cad"
            tls.load_cert_chain(files / "service.pem", files / "service.key")
        connection = http.client.HTTPSConnection(server, context=tls, timeout=10)
        try:
            connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise AssertionError(f"{server}: {error!r}") from None
        finally:
            connection.close()
        assert response.status != 503, f"{server}: {text}"
        if response.status >= 300:
            raise Refused(f"{self.name}, {path} at {server}: {response.status} {text}")
        self.answered_by.add(server)
        return text

    def fhir(self, path, body=None):
        """Retries at the other server with the same idempotency key, as the manual tells callers to."""
        request = str(uuid.uuid4())

        def attempt():
            return self.send(next(self.servers), f"/fhir/R4/{path}", body, request)

        return json.loads(retry(f"{self.name}, {path}", attempt, self.patience))

    def operate(self, path, **values):
        parameters = [{"name": name, kind: value} for name, (kind, value) in values.items()]
        answer = self.fhir(path, {"resourceType": "Parameters", "parameter": parameters})
        return {one.pop("name"): next(iter(one.values()), None) for one in answer.get("parameter", [])}

    def dispatch(self):
        """Takes one call from its start to its end."""
        service = next(self.services)
        unit = ("valueString", f"{service}/{uuid.uuid4().hex[:6].upper()}")
        call = self.operate(
            "Encounter/$openEncounter",
            service=("valueString", service),
            newPatient=("resource", {"resourceType": "Patient"}),
            encounter=("resource", {"resourceType": "Encounter", "class": {"code": "EMER"}}),
        )["encounter"]["reference"]
        task = self.operate(
            f"{call}/$requestAmbulance",
            service=("valueString", service),
            priority=("valueCode", PRIORITIES[service.partition("/")[0]]),
            location=("resource", {"resourceType": "Location", "description": "by the bandstand"}),
        )["task"]["reference"]
        lease = self.operate(f"{task}/$claimTask", holder=("valueString", self.name))["lease"]
        self.operate(f"{task}/$allocateUnit", unit=unit, lease=("valueInteger", lease))
        for status in ["mobile", "on-scene", "clear"]:
            self.operate(f"{task}/$updateUnitStatus", unit=unit, status=("valueCode", status))
        self.operate(f"{call}/$closeEncounter", outcome=("valueCoding", OUTCOME), sendTo=("valueString", "A83008"))
        self.calls.append((call, task))


class Shift:
    """Keeps dispatchers working while the body of a 'with' runs. Each completes at least one call."""

    def __init__(self, desks):
        self.is_over = threading.Event()
        self.failures = []
        self.threads = [threading.Thread(target=self.work, args=[desk]) for desk in desks]

    def work(self, desk):
        try:
            desk.dispatch()
            while not self.is_over.wait(0.5):
                desk.dispatch()
        except Exception as error:
            self.failures.append(error)

    def __enter__(self):
        for thread in self.threads:
            thread.start()

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        assert not self.failures, f"dispatch failed: {self.failures}"
