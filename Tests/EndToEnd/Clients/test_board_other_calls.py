"""The board's list of the open calls that are in none of its queues."""

import re

from axe_playwright_python.sync_playwright import Axe
from desk import DeskTest, row
from playwright.sync_api import expect

# Changes each event of the stream with `window.change`, for states that a healthy cluster does not produce.
CHANGE_EVENTS = """() => {
  const parse = JSON.parse;
  JSON.parse = (text) => {
    const value = parse(text);
    if (value?.tasks) window.change?.(value);
    return value;
  };
}"""


class OtherCalls(DeskTest):
    def sent_away(self, complaint):
        """Opens a call, and asks a neighbouring service for its ambulance. Returns the encounter and the task."""
        encounter = self.encounter(complaint)["encounter"]
        values = {"priority": "C2", "location": {"resourceType": "Location", "description": "Mill Lane"}}
        return encounter, self.post(f"{encounter}/$requestAmbulance", service=f"{self.service}A", **values)["task"]

    def report(self, page, value):
        page.evaluate("value => { window.change = (event) => { event.other_calls = value ?? undefined; }; }", value)

    def test_a_call_that_another_service_stands_down_alerts_until_it_is_queued_again(self):
        _, task = self.sent_away("<b>Fall</b>")
        page = self.open()
        expect(page.locator("#others tr")).to_contain_text([re.compile(f"With {self.service}A.*<b>Fall</b>")])
        self.post(f"{task}/$standDown", reason="no answer at the door")
        expect(page.locator("#alert.raised")).to_contain_text(f"Stood down by {self.service}A")
        expect(page.locator("#others tr")).to_contain_text(re.compile(rf"Stood down by {self.service}A at \d\d:\d\d"))
        self.call("Canal Walk")
        expect(page.locator("#alert-text")).to_contain_text(re.compile("New: C1.*Next: Call left open"))
        page.get_by_role("button", name="Seen").click()
        page.keyboard.press("F4")
        expect(row(page, "So far")).to_contain_text("Stood down: no answer at the door")
        self.answer(page, "Queue again", priority="C2")
        expect(page.locator("#others tr")).to_contain_text([f"With {self.service}A"])
        expect(page.locator("#alert.raised")).to_have_count(0)
        expect(page.locator("#stood-down")).to_be_hidden()

    def test_a_call_without_a_task_is_amended_queued_or_ended(self):
        calls = {name: self.encounter(name)["encounter"] for name in ("Rash", "Fever", "Cough")}
        page = self.open()

        def find(complaint):
            expect(page.locator("#others")).to_contain_text(complaint)
            page.keyboard.press("F3")
            page.keyboard.type(f"{complaint}\n")
            expect(row(page, "Complaint")).to_have_text(complaint)

        find("Rash")
        expect(row(page, "Now")).to_contain_text("Nothing is waiting")
        self.answer(page, "Amend", location="2 Ash Road")
        expect(row(page, "Place")).to_have_text("2 Ash Road")
        self.answer(page, "Ambulance", priority="C2", to=self.service)
        expect(row(page, "Now")).to_contain_text("It has waited")
        expect(page.locator("#tasks")).to_contain_text("2 Ash Road")
        find("Fever")
        self.answer(page, "Callback", priority="callback-1h")
        expect(page.locator("#call .main")).to_have_text(["Claim"])
        expect(page.locator("#callbacks")).to_contain_text("Fever")
        find("Cough")
        self.answer(page, "End call", reason="rang off")
        expect(row(page, "Now")).to_have_text("The call has ended.")
        self.assertEqual(self.get(calls["Cough"])["status"], "cancelled")
        expect(page.locator("#others-note")).to_have_text("No other call is open.")

    def test_the_own_stand_down_alerts_only_if_the_call_stays_open(self):
        for place in ("Mill Lane", "Canal Walk"):
            self.call(place, "C2")
        page = self.open()
        held = []
        page.route("**/$cancelEncounter", lambda route: held.append(route), times=1)
        self.open_call(page, "Mill Lane")
        with page.expect_request("**/$cancelEncounter"):
            self.answer(page, "Stand down", reason="a hoax")
        expect(page.locator("#others tr.stood-down")).to_have_count(1)
        held[0].continue_()
        expect(page.locator("#others tr")).to_have_count(0)
        expect(page.locator("#arrivals")).to_be_empty()
        self.open_call(page, "Canal Walk")
        page.route("**/$cancelEncounter", lambda route: route.fulfill(status=403, body="{}"), times=1)
        self.answer(page, "Stand down", reason="a hoax")
        expect(page.locator("#alert.raised")).to_contain_text("is still open")
        self.answer(page, "End call", reason="a hoax")
        expect(page.locator("#alert.raised")).to_have_count(0)

    def test_pages_are_turned_by_keyboard_searched_and_printed(self):
        self.post(f"{self.sent_away('Earlier')[1]}/$standDown", reason="a hoax")
        _, task = self.sent_away("Later")
        for number in range(25):
            self.encounter(f"Query {number}")
        self.call("Canal Walk", "C2")
        page = self.open()
        expect(page.locator("#others tr")).to_have_count(25)
        expect(page.locator("#stood-down")).to_contain_text("still open: 1")
        for selector in ("#stood-down", "#others tr.stood-down", "#tasks tr"):
            expect(page.locator(selector)).to_be_in_viewport(ratio=0.99)
        violations = Axe().run(page).response["violations"]
        self.assertEqual([one["id"] for one in violations if one["impact"] in ("serious", "critical")], [])
        page.locator("#others tr").nth(1).hover()
        self.press(page, "Next page")
        expect(page.locator("#others tr")).to_contain_text(["Query 24", "Later"])
        expect(page.locator("#others tr")).to_have_count(2)
        page.evaluate("dispatchEvent(new Event('beforeprint'))")
        expect(page.locator("#paper")).to_contain_text(re.compile(r"page 2 of 2 \(27 in all\).*NOT PRINTED.*Query 24"))
        page.locator("#search").fill("query")
        expect(page.locator("#others tr")).to_have_count(1)
        expect(page.locator("#others-doubts")).to_contain_text("The search covers only page 2 of 2")
        self.post(f"{task}/$standDown", reason="a hoax")
        expect(page.locator("#alert.raised")).to_contain_text("is still open")
        page.keyboard.press("F4")
        expect(row(page, "Complaint")).to_have_text("Later")

    def test_an_unchecked_list_never_looks_empty(self):
        page = self.open()
        page.evaluate(CHANGE_EVENTS)
        empty = {"list": [], "page": 1, "pages": 1, "count": 0, "stood_down": 0, "latest_stood_down": [], "silent": []}
        for value, text in [
            (None, "has not listed these calls"),
            ({"missing": "withheld"}, "Your role may not read these calls"),
            ({"missing": "unchecked", "problem": "too slow"}, "could not be checked: too slow"),
            ({**empty, "silent": ["wales"]}, "no answer from wales"),
            ({**empty, "problem": "no quorum"}, "may be out of date: no quorum"),
        ]:
            self.report(page, value)
            expect(page.locator("#others-doubts")).to_contain_text(text)
            expect(page.locator("#others-note")).to_be_empty()
            page.evaluate("dispatchEvent(new Event('beforeprint'))")
            expect(page.locator("#paper")).to_contain_text(text)

    def test_an_old_stand_down_that_enters_the_cut_list_is_no_alert(self):
        page = self.open()
        page.evaluate(CHANGE_EVENTS)
        self.report(page, {"missing": "withheld"})
        expect(page.locator("#others-doubts")).to_contain_text("Your role")
        for latest, count, alerts in [("cb", 4, 2), ("ba", 3, 1), ("db", 4, 2)]:
            pages = {"list": [], "page": 1, "pages": 1, "count": count, "silent": []}
            self.report(page, {**pages, "stood_down": count, "latest_stood_down": list(latest)})
            expect(page.locator("#stood-down")).to_contain_text(f"still open: {count}")
            self.assertTrue(page.title().startswith(f"({alerts}) Call left open"), page.title())
