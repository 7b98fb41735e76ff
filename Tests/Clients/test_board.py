"""The board in headless Chromium, on a cluster with TLS and tokens."""

import shutil
import signal
import subprocess
import time
import uuid

import requests
from cluster import PROGRAM, ClusterTest, eventually
from playwright.sync_api import expect, sync_playwright

SERVICE = "england/RX6"


class Board(ClusterTest):
    options = ["--tls"]

    def setUp(self):
        self.origin = f"http://{self.nodes['england-1']['serve']}"
        playwright = self.enterContext(sync_playwright())
        self.browser = self.enterContext(playwright.chromium.launch(executable_path=shutil.which("chromium")))
        self.handler = self.token("call-handling")[1]
        self.errors = []

    def tearDown(self):
        self.assertEqual(self.errors, [])

    def token(self, role):
        made = self.quartet("token", "create", f"t{uuid.uuid4().hex[:8]}", "--role", role, "--serve")
        for node in self.nodes.values():
            path = f"http://{node['serve']}/fhir/R4/Encounter/none"
            eventually(lambda: requests.get(path, headers={"Authorization": f"Bearer {made['token']}"}).status_code == 404)
        return made["name"], made["token"]

    def open(self, token, origin=None):
        page = self.browser.new_page()
        page.on("pageerror", lambda error: self.errors.append(error))
        page.goto(f"{origin or self.origin}/board#{SERVICE}")
        page.get_by_label("Your token").fill(token)
        page.keyboard.press("Enter")
        expect(page.locator("#link")).to_have_text("● Live")
        return page

    def post(self, path, *parameters):
        headers = {"Authorization": f"Bearer {self.handler}", "X-Request-ID": str(uuid.uuid4())}
        body = {"resourceType": "Parameters", "parameter": parameters}
        answer = requests.post(f"{self.origin}/fhir/R4/{path}", json=body, headers=headers)
        self.assertEqual(answer.status_code, 200, answer.text)
        return answer.json()["parameter"][0]["valueReference"]["reference"]

    def call(self, place):
        service = {"name": "service", "valueString": SERVICE}
        emergency = {"system": "http://terminology.hl7.org/CodeSystem/v3-ActCode", "code": "EMER"}
        encounter = self.post(
            "Encounter/$openEncounter", service, {"name": "newPatient", "resource": {"resourceType": "Patient"}},
            {"name": "encounter", "resource": {"resourceType": "Encounter", "class": emergency}})
        self.post(
            f"{encounter}/$requestAmbulance", service, {"name": "priority", "valueCode": "C1"},
            {"name": "location", "resource": {"resourceType": "Location", "description": place}})

    def expect_within(self, seconds, what, page, selector, text):
        begun = time.monotonic()
        page.wait_for_function("([s, t]) => document.querySelector(s).textContent.includes(t)", arg=[selector, text])
        print(f"measured: {what} after {time.monotonic() - begun:.2f} s")
        self.assertLess(time.monotonic() - begun, seconds)

    def restart(self, supplier):
        self.quartet("dev", "restart", "--supplier", supplier)
        eventually(lambda: self.quartet("cluster", "status", check=False)["writes_possible"])

    def test_a_call_shows_at_once_and_a_cut_is_announced(self):
        page = self.open(self.token("dispatch")[1])
        markup = "<img src=x onerror=alert(1)><b>Mill Lane</b>"
        self.call(markup)
        self.expect_within(1, "a call shows", page, "#tasks", markup)
        self.assertEqual(page.locator("#tasks img, #tasks b").count(), 0)
        self.quartet("dev", "kill", "--supplier", "A")
        self.addCleanup(self.restart, "A")
        self.call("Canal Walk")
        self.expect_within(1, "a call shows without a supplier", page, "#tasks", "Canal Walk")
        page.get_by_role("button", name="Cluster").click()
        expect(page.locator(".node.down")).to_have_count(2, timeout=10000)
        page.get_by_role("button", name="Dispatch").click()
        self.quartet("dev", "kill", "--supplier", "C")
        self.expect_within(4, "the banner comes", page, "#banner", "NOT LIVE")
        expect(page.get_by_role("button", name="Claim C1 at Canal Walk")).to_be_disabled()
        expect(page.locator("#service")).to_contain_text("england does not answer", timeout=20000)
        expect(page.locator("#service")).to_contain_text(f"{SERVICE} (?)")
        self.restart("C")
        expect(page.locator("#banner")).to_be_hidden(timeout=15000)

    def test_a_frozen_server_is_announced(self):
        words = ["serve", "--listen", "127.0.0.1:0", "--cluster", f"{self.directory}/cluster.json"]
        server = self.enterContext(subprocess.Popen([PROGRAM, *words], stdout=subprocess.PIPE, text=True))
        self.addCleanup(server.kill)
        origin = server.stdout.readline().split()[-1].removesuffix("/fhir/R4")
        eventually(lambda: requests.get(f"{origin}/readyz").ok)
        token = self.token("dispatch")[1]
        eventually(lambda: requests.get(f"{origin}/board/queues", headers={"Authorization": f"Bearer {token}"}).ok)
        page = self.open(token, origin)
        server.send_signal(signal.SIGSTOP)
        self.expect_within(4, "the banner comes", page, "#banner", "NOT LIVE")

    def test_one_of_two_tabs_wins_and_works_by_keyboard(self):
        token = self.token("dispatch")[1]
        pages = [self.open(token), self.open(token)]
        self.call("Orchard Close")
        buttons = [page.get_by_role("button", name="Claim C1 at Orchard Close").element_handle() for page in pages]
        for button in buttons:
            button.focus()
        # A handle keeps its button, also if the other tab's claim has replaced it in the page.
        for button in buttons:
            button.evaluate("button => button.click()")
        for page in pages:
            expect(page.locator("#notice")).not_to_be_empty()
        winner, loser = sorted(pages, key=lambda page: "Refused" in page.locator("#notice").inner_text())
        expect(loser.locator("#notice")).to_contain_text("Refused")
        expect(winner.get_by_label("Callsign for C1 at Orchard Close")).to_be_focused()
        winner.keyboard.type("a7\n")
        expect(loser.locator("#units")).to_contain_text("A7")
        expect(loser.locator("#tasks")).not_to_contain_text("Orchard Close")

    def test_a_revoked_token_ends_the_stream(self):
        name, token = self.token("dispatch")
        self.call("Station Road")
        page = self.open(token)
        self.quartet("token", "revoke", name)
        expect(page.locator("#sign-in-reason")).to_contain_text("revoked")
        self.assertNotIn("Station Road", page.content())
