"""The board while servers, nodes and suppliers are lost."""

import json
import os
import re
import signal

import requests
from desk import DeskTest
from harness import eventually
from playwright.sync_api import expect


class Losses(DeskTest):
    def test_a_call_is_worked_by_keyboard_while_the_own_supplier_dies(self):
        page = self.open()
        page.evaluate("window.isSamePage = true")
        self.press(page, "Take a call")
        for text, key in [("17 Mill Lane", "Tab"), ("C1", "Tab"), ("Chest pain", "Tab"), ("07700 900123", "Enter")]:
            page.keyboard.type(text)
            page.keyboard.press(key)
        expect(page.locator("#call-facts")).to_contain_text("07700 900123")
        self.press(page, "Claim")
        expect(page.locator("#call-facts")).to_contain_text("You have it")
        sent = []

        def lose_answer(route):
            sent.append(route.request.headers["x-request-id"])
            if len(sent) > 1:
                return route.continue_()
            route.fetch()
            self.kill("A")
            route.abort()

        page.route("**/$allocateUnit", lose_answer)
        self.press(page, "Send a unit")
        page.keyboard.type("a7\n")
        self.expect_within(5, "the request is answered by another server", page, "#notice", "✓ A7 is sent")
        self.assertEqual((len(sent) > 1, len(set(sent))), (True, 1))
        expect(page.locator("#link")).to_have_text("● Live")
        task = self.get(f"Task?unit={self.service}/A7")["entry"][0]["resource"]["id"]
        page.keyboard.press("Escape")
        for status in ("mobile", "on scene", "clear"):
            expect(page.get_by_role("button", name=f"A7 is {status}")).to_be_enabled()
            self.press(page, f"A7 is {status}")
            if status == "clear":
                self.press(page, "Yes, clear")
            expect(page.locator("#notice")).to_contain_text(f"✓ A7 is {status}")
        versions = [entry["resource"]["status"] for entry in self.get(f"Task/{task}/_history")["entry"]]
        self.assertEqual(versions[::-1], ["requested", "received", "accepted", "in-progress", "in-progress", "completed"])
        self.assertEqual(self.get(f"Encounter?open-at={self.service}")["total"], 0)
        self.assertTrue(page.evaluate("window.isSamePage"))

    def test_a_call_is_corrected_by_keyboard_while_its_server_is_killed(self):
        number = [{"system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"}]
        known = self.encounter(identifier=number, name=[{"family": "Patient", "given": ["Test"]}])["patient"]
        page = self.open()
        facts = page.locator("#call-facts")
        page.keyboard.press("F2")
        for text in ("17 Mill Lane", "C1"):
            page.keyboard.type(text)
            page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        expect(facts).to_contain_text("Name not known")
        later = self.call("Canal Walk")
        queue = lambda: [entry["resource"] for entry in self.get(f"Task?dispatch-queue={self.service}")["entry"]]
        before = queue()[0]

        def lose_answer(route):
            route.fetch()
            self.kill("A")
            route.abort()

        page.route("**/$linkPatient", lose_answer, times=1)
        self.press(page, "Patient")
        page.keyboard.type("943 476 5919\n")
        expect(page.locator("#question")).to_contain_text("Test Patient")
        page.keyboard.type(" \n")
        expect(page.locator("#notice")).to_contain_text("has its patient")
        expect(facts).to_contain_text("Test Patient")
        expect(page.locator("#server")).to_contain_text("via")
        self.press(page, "Amend")
        page.keyboard.press("Control+A")
        page.keyboard.type("71 Mill Lane\n")
        expect(page.locator("#tasks tr").first).to_contain_text("71 Mill Lane")
        self.assertEqual([one["id"] for one in queue()], [before["id"], later[5:]])
        for action, callsign in [("Send a unit", "R1"), ("Second unit", "A2")]:
            self.press(page, action)
            page.keyboard.type(f"{callsign}\n")
            expect(facts).to_contain_text(f"{callsign} is allocated")
        after = self.get(f"Task/{before['id']}")
        self.assertEqual((after["for"]["reference"], after["executionPeriod"]), (known, before["executionPeriod"]))
        self.assertFalse(self.get(before["for"]["reference"])["active"])

    def test_a_frozen_server_is_left(self):
        page = self.open()
        with open(f"{self.directory}/cluster.json") as file:
            servers = [node["serve_pid"] for node in json.load(file)["nodes"] if node["supplier"] == "A"]
        for server in servers:
            self.addCleanup(os.kill, server, signal.SIGCONT)
            os.kill(server, signal.SIGSTOP)
        self.call("Canal Walk")
        self.expect_within(5, "the board leaves a frozen server", page, "#tasks", "Canal Walk")

    def test_the_last_lists_are_printed_without_a_cluster(self):
        self.send("A1", self.call("Mill Lane"))
        page = self.open()
        self.kill("A")
        self.call("Canal Walk")
        self.expect_within(5, "the board leaves a dead server", page, "#tasks", "Canal Walk")
        page.get_by_role("button", name="Cluster").click()
        expect(page.locator(".node.down")).to_have_count(2)
        expect(page.locator("#cluster h2").first).to_contain_text("One more failure stops them")
        expect(page.locator("#cluster")).not_to_contain_text("errno")
        page.get_by_role("button", name="Dispatch").click()
        self.kill("C")
        self.expect_within(4, "the banner comes", page, "#banner", "NOT LIVE")
        expect(page.get_by_role("button", name="Claim C1")).to_be_disabled()
        expect(page.locator("#service")).to_contain_text("england does not answer")
        self.kill("B")
        page.evaluate("dispatchEvent(new Event('beforeprint'))")
        for text in ("Canal Walk", "Chest pain", "A1", "Mill Lane", "NOT LIVE", "old when it was printed"):
            expect(page.locator("#paper")).to_contain_text(text)
        for supplier in "BC":
            self.quartet("dev", "restart", "--supplier", supplier)
        expect(page.locator("#banner")).to_be_hidden()

    def test_a_call_stays_readable_without_a_quorum(self):
        for place, name in [("Mill Lane", "Opened"), ("Canal Walk", "Unopened")]:
            opened = self.encounter(name=[{"family": name}], telecom=[{"system": "phone", "value": "07700 900123"}])
            self.post(f"{opened['patient']}/$recordAllergy", allergy={"resourceType": "AllergyIntolerance", "code": {"text": "Latex"}})
            self.call(place, encounter=opened["encounter"])
        page = self.open()
        facts = page.locator("#call-facts")
        self.open_call(page, "Mill Lane")
        self.kill("B")
        self.kill("C")
        expect(facts).to_contain_text(re.compile("These details are .* old.*Opened.*Latex.*07700 900123"))
        page.get_by_role("button", name=re.compile("^Open .*Canal Walk")).click()
        expect(facts).to_contain_text(re.compile("These details are .* old.*Unopened.*Latex.*07700 900123"))
        self.assertNotIn("X-Max-Age", page.content())
        for supplier in "BC":
            self.quartet("dev", "restart", "--supplier", supplier)
        expect(facts).not_to_contain_text("Not live")


class Isolation(DeskTest):
    def test_no_token_goes_to_an_isolated_supplier(self):
        page = self.open(origin=self.server_of("B"))
        # This page has not signed in yet, so it has no event stream from which to learn of the isolation.
        late = self.new_context().new_page()
        late.goto(f"{self.server_of('B')}/board#{self.service}")
        late.get_by_label("Your token").fill(self.token("dispatch")[1])
        with_token = []
        late.on("request", lambda request: "authorization" in request.headers and with_token.append(request.url))
        self.quartet("cluster", "isolate", "supplier", "B", "--reason", "ransomware", "--yes")
        expect(page.locator("#server")).to_contain_text("via")
        isolated = tuple(self.origins[name] for name, node in self.nodes.items() if node["supplier"] == "B")
        for supplier in "AC":
            eventually("the server knows of the isolation", lambda: requests.get(f"{self.server_of(supplier)}/board/servers").json()["isolated"] == ["b"])
        late.keyboard.press("Enter")
        expect(late.locator("#link")).to_have_text("● Live")
        self.assertEqual([url for url in with_token if url.startswith(isolated)], [])
        late.close()
        asked = []
        page.on("request", lambda request: asked.append(request.url))
        # Only the servers of the isolated supplier are left.
        for supplier in "AC":
            self.quartet("dev", "kill", "--supplier", supplier)
        expect(page.locator("#banner")).to_contain_text("NOT LIVE")
        for _ in range(3):
            page.wait_for_event("request", lambda request: "/board/events" in request.url)
        self.assertEqual([url for url in asked if url.startswith(isolated)], [])
