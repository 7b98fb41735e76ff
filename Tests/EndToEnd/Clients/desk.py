"""The fixture for the dispatch board's tests: headless Chromium, and a cluster with TLS and tokens."""

import os
import re
import shutil
import time
import uuid

import requests
from cluster import ClusterTest
from harness import HANG_LIMIT, eventually, retry
from playwright.sync_api import expect, sync_playwright

EMERGENCY = {"system": "http://terminology.hl7.org/CodeSystem/v3-ActCode", "code": "EMER"}
KINDS = {"priority": "valueCode", "due": "valueInstant", "form": "valueCode", "status": "valueCode", "lease": "valueInteger", "seconds": "valueInteger"}

expect.set_options(timeout=HANG_LIMIT * 1000)


def parameter(name, value):
    if isinstance(value, dict):
        return {"name": name, "resource": value}
    if name == "patient":
        return {"name": name, "valueReference": {"reference": value}}
    return {"name": name, KINDS.get(name, "valueString"): value}


def row(page, name):
    return page.locator(f"#call-facts dt:text-is('{name}') + dd")


class DeskTest(ClusterTest):
    options = ["--tls"]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.origins = {name: f"http://{node['serve']}" for name, node in cls.nodes.items()}
        cls.session = cls.enterClassContext(requests.Session())
        cls.session.headers["Authorization"] = f"Bearer {cls.token('records')[1]}"

    def setUp(self):
        playwright = self.enterContext(sync_playwright())
        self.browser = self.enterContext(playwright.chromium.launch(executable_path=shutil.which("chromium")))
        self.service = f"england/Z{uuid.uuid4().hex[:5].upper()}"
        # The test's own FHIR requests go to supplier C's server, which no test kills first.
        self.fhir = f"{self.server_of('C')}/fhir/R4"
        self.errors = []

    def tearDown(self):
        self.assertEqual(self.errors, [])

    def server_of(self, supplier):
        return next(self.origins[name] for name, node in self.nodes.items() if node["supplier"] == supplier)

    @classmethod
    def token(cls, *roles):
        made = cls.quartet("token", "create", f"t{uuid.uuid4().hex[:8]}", "--role", ",".join(roles), "--supplier", "care")
        for origin in cls.origins.values():
            eventually("the server knows the token", lambda: cls.status(f"{origin}/fhir/R4/Encounter/none", made["token"]) == 404)
        return made["name"], made["token"]

    @staticmethod
    def status(url, token):
        try:
            return requests.get(url, headers={"Authorization": f"Bearer {token}"}, timeout=HANG_LIMIT).status_code
        except requests.ConnectionError:
            return None

    def new_context(self, size=(1366, 768), **options):
        """Returns a browser profile whose waits have the shared limit, and whose scripts' errors fail the test."""
        context = self.browser.new_context(viewport={"width": size[0], "height": size[1]}, **options)
        context.set_default_timeout(HANG_LIMIT * 1000)
        context.on("weberror", lambda error: self.errors.append(error.error))
        return context

    def open(self, token=None, origin=None, size=(1366, 768)):
        page = self.new_context(size, timezone_id="America/New_York").new_page()
        page.goto(f"{origin or self.server_of('A')}/board#{self.service}")
        page.get_by_label("Your token").fill(token or self.token("dispatch", "call-handling")[1])
        page.keyboard.press("Enter")
        expect(page.locator("#link")).to_have_text("● Live")
        return page

    def request(self, method, path, **options):
        """Repeats a FHIR request while the cluster is unavailable, as it is during an election."""

        def attempt():
            answer = self.session.request(method, f"{self.fhir}/{path}", timeout=HANG_LIMIT, **options)
            self.assertNotEqual(answer.status_code, 503, answer.text)
            return answer

        return retry(f"{method} {path}", attempt)

    def post(self, path, **values):
        """Runs an operation as another dispatcher, and returns its results by name."""
        parameters = [parameter(name, value) for name, value in values.items()]
        body = {"resourceType": "Parameters", "parameter": parameters}
        answer = self.request("POST", path, json=body, headers={"X-Request-ID": str(uuid.uuid4())})
        self.assertEqual(answer.status_code, 200, answer.text)
        return {one["name"]: one.get("valueReference", {}).get("reference") or one.get("valueInteger") for one in answer.json()["parameter"]}

    def get(self, path):
        return self.request("GET", path).json()

    def encounter(self, complaint="Chest pain", **patient):
        encounter = {"resourceType": "Encounter", "class": EMERGENCY, "reasonCode": [{"text": complaint}]}
        return self.post("Encounter/$openEncounter", service=self.service, newPatient={"resourceType": "Patient", **patient}, encounter=encounter)

    def call(self, place, priority="C1", encounter=None):
        """Asks for an ambulance, and returns the task."""
        location = {"resourceType": "Location", "description": place}
        path = f"{encounter or self.encounter()['encounter']}/$requestAmbulance"
        return self.post(path, service=self.service, priority=priority, location=location)["task"]

    def send(self, callsign, task, *statuses):
        unit = f"{self.service}/{callsign}"
        self.post(f"{task}/$allocateUnit", unit=unit, lease=self.post(f"{task}/$claimTask", holder="another desk")["lease"])
        for status in statuses:
            self.post(f"{task}/$updateUnitStatus", unit=unit, status=status)

    def open_call(self, page, text):
        page.get_by_role("button", name=re.compile(f"^Open .*{re.escape(text)}")).first.click()
        expect(page.locator("#call-facts")).to_contain_text("Joined the queue")

    def answer(self, page, action, **fields):
        page.locator("#call").get_by_role("button", name=action, exact=True).click()
        for name, value in fields.items():
            field = page.locator(f"#question [name={name}]")
            if isinstance(value, bool):
                field.set_checked(value)
            elif name in ("priority", "minutes", "kept"):
                field.select_option(value)
            else:
                field.fill(value)
        page.locator("#question-confirm").click()

    def take(self, page, priority, **fields):
        page.keyboard.press("F2")
        page.locator("[name=priority]").select_option(priority)
        for name, value in fields.items():
            page.locator(f"[name={name}]").fill(value)
        page.keyboard.press("Enter")
        expect(page.locator("#notice")).to_contain_text("is in the queue")

    def measure(self, what, page, selector, text):
        """Waits until an element has this text, and returns how many seconds that took."""
        begun = time.monotonic()
        page.wait_for_function("([s, t]) => document.querySelector(s).textContent.includes(t)", arg=[selector, text], polling=20)
        seconds = time.monotonic() - begun
        print(f"measured: {what} after {seconds:.2f} s")
        return seconds

    def expect_within(self, seconds, what, page, selector, text):
        """Waits for the text. Only the long run asserts the time, because CI must pass on a slow or busy machine."""
        measured = self.measure(what, page, selector, text)
        if os.environ.get("QUARTET_LONG"):
            self.assertLess(measured, seconds)

    def tab_to(self, page, name):
        """Presses Tab until the focus is on a control whose name has this text."""
        for _ in range(60):
            if page.evaluate("name => document.activeElement.matches('button, input') && (document.activeElement.ariaLabel ?? document.activeElement.textContent).includes(name)", name):
                return
            page.keyboard.press("Tab")
        self.fail(f"the keyboard does not reach '{name}'")

    def press(self, page, name):
        expect(page.get_by_role("button", name=name).first).to_be_enabled()
        self.tab_to(page, name)
        page.keyboard.press("Enter")

    def kill(self, supplier):
        self.addCleanup(self.restart, supplier)
        self.quartet("dev", "kill", "--supplier", supplier)

    def restart(self, supplier):
        self.quartet("dev", "restart", "--supplier", supplier)
        eventually("writes are possible", lambda: self.quartet("cluster", "status", check=False)["writes_possible"])
