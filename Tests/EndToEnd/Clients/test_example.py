"""The example service applies each step once, whatever happens to its servers."""

import collections
import contextlib
import datetime
import http.server
import json
import socket
import sqlite3
import ssl
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

import requests
from cluster import ClusterTest
from harness import HANG_LIMIT, PROJECT, eventually

EXAMPLE = PROJECT / "Sources/Server/Serve/Example"


class Example(ClusterTest):
    options = ["--tls"]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.servers = [f"http://{node['serve']}" for node in cls.nodes.values()][:2]
        token = cls.quartet("token", "create", "example", "--role", "call-handling,dispatch,prescribing", "--supplier", "care")["token"]
        Path(cls.directory, "token").write_text(token)
        cls.headers = {"Authorization": f"Bearer {token}"}
        for server in cls.servers:
            eventually("the server knows the token", lambda: requests.get(f"{server}/fhir/R4/Encounter/none", headers=cls.headers).status_code == 404)

    def setUp(self):
        unique = uuid.uuid4()
        self.case = json.loads((EXAMPLE / "case.json").read_text())
        self.case.update(id=str(unique), service=f"england/Z{unique.hex[:5].upper()}", user="Siân Glyndŵr")
        self.case["prescription"]["number"] = str(unique.int)[:11]

    def run_case(self, *words, status=0):
        Path(self.directory, "case.json").write_text(json.dumps(self.case))
        command = [sys.executable, EXAMPLE / "service.py", "--token-file", "token", "case.json", *words]
        done = subprocess.run(command, cwd=self.directory, capture_output=True, text=True, timeout=HANG_LIMIT)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def search(self, path):
        answer = requests.get(f"{self.servers[0]}/fhir/R4/{path}", headers=self.headers)
        answer.raise_for_status()
        return [entry["resource"] for entry in answer.json().get("entry", [])]

    def assert_applied_once(self, task_versions=3):
        """A task has a version for its request, its claim and its unit. A rerun must change nothing."""

        def record():
            (encounter,) = self.search(f"Encounter?open-at={self.case['service']}")
            return self.search(f"Encounter/{encounter['id']}/$everything")

        before = record()
        counts = collections.Counter(one["resourceType"] for one in before)
        for kind in ("Patient", "Encounter", "ServiceRequest", "Task", "MedicationRequest"):
            self.assertEqual(counts[kind], 1, kind)
        (task,) = self.search(f"Task?unit={self.case['service']}/{self.case['unit']}")
        self.assertEqual(task["meta"]["versionId"], str(task_versions))
        self.assertIn(f"dispatched Task/{task['id']}", self.run_case(self.servers[1]).stdout)
        self.assertEqual(record(), before)

    def dead_server(self, hangs=False):
        port = self.enterContext(socket.socket())
        port.bind(("127.0.0.1", 0))
        if hangs:
            port.listen()
        return f"http://127.0.0.1:{port.getsockname()[1]}"

    def proxy(self, server, relay, tls=None):
        """Calls relay(path, forward) for each request. It returns a status and a body, or None to lose the response."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                del self.headers["Host"]
                reply = relay(self.path, lambda: requests.post(server + self.path, body, headers=dict(self.headers)))
                if reply:
                    self.send_response_only(reply[0])
                    self.send_header("Retry-After", "2")
                    self.send_header("Content-Length", str(len(reply[1])))
                    self.end_headers()
                    self.wfile.write(reply[1])

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        if tls:
            proxy.socket = tls.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, args=[0.02]).start()
        self.addCleanup(proxy.shutdown)
        return f"{'https' if tls else 'http'}://127.0.0.1:{proxy.server_port}"

    def test_catching_up(self):
        def open_call():
            return self.quartet("encounter", "open", "--service", self.case["service"])["encounter"]["reference"]

        def catch_up(*words):
            self.run_case(self.dead_server(), self.servers[0], "--catch-up", since, *words)
            with contextlib.closing(sqlite3.connect(f"{self.directory}/calls.db")) as database:
                return {f"Encounter/{call}": json.loads(text) for call, text in database.execute("SELECT * FROM calls")}

        untouched = open_call()
        since = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
        mistaken = open_call()
        taken = self.run_case(self.servers[0]).stdout.split("opened ")[1].split()[0]
        self.assertEqual(catch_up(), {call: self.search(f"{call}/$everything") for call in (mistaken, taken)})
        requests.delete(f"{self.servers[0]}/fhir/R4/{mistaken}", headers=self.headers).raise_for_status()
        patient = self.search(f"{untouched}/$everything")[1]["id"]
        allergy = {"resourceType": "AllergyIntolerance", "code": {"text": "latex"}, "patient": {"reference": f"Patient/{patient}"}}
        requests.post(f"{self.servers[0]}/fhir/R4/AllergyIntolerance", json=allergy, headers=self.headers).raise_for_status()
        self.assertEqual(list(catch_up()), [taken])
        with contextlib.closing(sqlite3.connect(f"{self.directory}/calls.db")) as database:
            self.assertIn("latex", dict(database.execute("SELECT * FROM patients"))[patient])
        subject = catch_up()[taken][0]["subject"]
        form = {"resourceType": "Binary", "contentType": "text/plain", "data": "Zm9ybQ==", "securityContext": subject}
        token = self.quartet("token", "create", "feed", "--role", "records", "--supplier", "care")["token"]
        Path(self.directory, "feed").write_text(token)
        feed = {"Authorization": f"Bearer {token}"}
        eventually("the server knows the token", lambda: requests.get(f"{self.servers[0]}/fhir/R4/{taken}", headers=feed).ok)
        form = requests.post(f"{self.servers[0]}/fhir/R4/Binary", json=form, headers=feed).json()
        letter = {"resourceType": "DocumentReference", "status": "current", "subject": subject, "context": {"encounter": [{"reference": taken}]}}
        letter["content"] = [{"attachment": {"url": f"Binary/{form['id']}"}}]
        requests.post(f"{self.servers[0]}/fhir/R4/DocumentReference", json=letter, headers=feed).raise_for_status()
        self.assertIn(form, catch_up("--token-file", "feed")[taken])
        future = self.run_case(self.servers[0], "--catch-up", "2999-01-01T00:00:00Z", status=1)
        self.assertIn("the period begins in the future", future.stdout)

    def test_a_dead_and_a_hung_server(self):
        done = self.run_case(self.dead_server(), self.dead_server(hangs=True), self.servers[0], "--timeout", "1")
        self.assertRegex(done.stderr, "refused.*\n.*timed out")
        self.assert_applied_once()

    def test_the_first_response_of_every_step_is_lost(self):
        applied = []

        def relay(path, forward):
            answer = forward()
            if answer.ok and "X-Repeat" not in answer.headers:
                applied.append(path.split("$")[1])
                return None
            return answer.status_code, answer.content

        self.run_case(*(self.proxy(server, relay) for server in self.servers))
        self.assertEqual(applied, ["takeCall", "requestAmbulance", "claimTask", "allocateUnit", "issuePrescription"])
        self.assert_applied_once()

    def test_a_case_is_resumed_after_its_claim_has_ended(self):
        def relay(path, forward):
            if path.endswith("$allocateUnit"):
                return 503, b""
            answer = forward()
            return answer.status_code, answer.content

        done = self.run_case(self.proxy(self.servers[0], relay), "--deadline", "0.5", status=1)
        self.assertIn("outcome is unknown", done.stderr)
        self.assertIn("warning first-task: ", done.stdout)
        (task,) = self.search(f"Task?dispatch-queue={self.case['service']}")
        requests.post(
            f"{self.servers[0]}/fhir/R4/Task/{task['id']}/$releaseTask",
            json={"resourceType": "Parameters", "parameter": [{"name": "lease", "valueInteger": 1}]},
            headers={**self.headers, "X-Request-ID": str(uuid.uuid4())},
        ).raise_for_status()
        self.run_case(self.servers[0])
        self.assert_applied_once(task_versions=5)

    def test_only_a_corrupt_row_ends_the_retries_after_a_500(self):
        coding = {"system": "https://quartet.example/CodeSystem/error", "code": "damaged"}
        bodies = ["Bad Gateway", {"issue": [{"details": {}}]}, {"issue": [{"details": {"text": "", "coding": [coding]}}]}]

        def relay(path, forward):
            return 500, json.dumps(bodies.pop(0)).encode()

        done = self.run_case(self.proxy(self.servers[0], relay), status=1)
        self.assertIn("500 damaged", done.stderr)

    def test_retry_after_and_a_refusal_over_mutual_tls(self):
        pem = f"{self.directory}/web.pem"
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        subprocess.run([*request.split(), "-keyout", pem, "-out", pem], check=True, capture_output=True)
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=pem)
        tls.load_cert_chain(pem)
        tls.verify_mode = ssl.CERT_REQUIRED
        times = []

        def relay(path, forward):
            times.append(time.monotonic())
            if len(times) == 1:
                return 429, b""
            answer = forward()
            return answer.status_code, answer.content

        self.case["service"] = "nowhere"
        done = self.run_case(self.proxy(self.servers[0], relay, tls), "--ca", pem, "--certificate", pem, status=1)
        self.assertIn("422 invalid", done.stderr)
        first, second = times
        self.assertGreaterEqual(second - first, 2)
