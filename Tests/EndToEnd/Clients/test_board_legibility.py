"""What a dispatcher can read at a glance, and that no alert or panel hides it."""

import datetime
import re

from desk import DeskTest, row
from playwright.sync_api import expect

TEXT = "Daughter rang: now drowsy and cold"
UNCUT = """(texts) => [...document.querySelectorAll('#desk .clamped')]
  .filter((one) => texts.includes(one.textContent) && one.checkVisibility() && one.scrollWidth <= one.clientWidth)
  .length === texts.length"""


class Legibility(DeskTest):
    def callback(self, encounter):
        return self.post(f"{encounter}/$requestCallback", provider=self.service, priority="callback-1h")["task"]

    def open_with_details(self, **changes):
        """Opens a call whose details have these members replaced."""
        self.call("Mill Lane", "C2")
        page = self.open()
        with page.expect_response("**/board/call?*") as answer:
            self.open_call(page, "Mill Lane")
        details = {**answer.value.json(), **changes}
        page.route("**/board/call?*", lambda route: route.fulfill(json=details))
        return page

    def test_no_text_is_cut_beside_empty_space(self):
        texts = []
        for place, complaint, note in [("Mill Lane", "Fall", TEXT), ("Canal Walk", TEXT, "key safe")]:
            encounter = self.encounter(complaint)["encounter"]
            self.call(place, "C2", encounter)
            self.post(f"{encounter}/$amendEncounter", note=note)
            texts += [complaint, f"✎ {note}"]
        encounter = self.encounter(f"{TEXT} again")["encounter"]
        self.callback(encounter)
        self.post(f"{encounter}/$amendEncounter", note="deaf")
        page = self.open()
        page.wait_for_function(UNCUT, arg=[*texts, f"{TEXT} again", "✎ deaf"])
        page.get_by_role("button", name=re.compile("^Claim .*Mill Lane")).click()
        expect(page.locator("#tasks input")).to_be_visible()
        self.open_call(page, "Mill Lane")
        page.wait_for_function(UNCUT, arg=texts)

    def test_recorded_facts_come_before_one_notice_of_what_was_not_read(self):
        reason = "time ran out"

        def gaps(*parts):
            return [f"The {part} are incomplete." for part in parts]

        page = self.open_with_details(
            allergies={"active": ["Penicillin"], "unchecked": gaps("allergies", "alerts"), "reasons": [reason] * 2},
            medicines={"list": [], "gaps": gaps("medicines"), "reasons": [reason]},
            history={"missing": "unchecked"},
        )
        notice = "⚠ Could not be read in full: alerts, allergies, medicines (time ran out); history."
        expect(page.locator("#call-facts .doubt")).to_have_text([notice])
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Penicillin.*Could not be read"))
        expect(row(page, "Not read")).to_be_in_viewport(ratio=1)
        expect(row(page, "Allergies")).to_contain_text("May be incomplete")
        expect(row(page, "Medicines")).to_have_text(re.compile("^Not read"))

    def test_nothing_recorded_names_what_was_searched(self):
        page = self.open_with_details(recent_calls={"list": [], "gaps": []})
        expect(row(page, "Past calls")).to_contain_text("No other call is recorded")
        expect(row(page, "Medicines")).to_contain_text("administrations or dispenses are recorded here")

    def test_a_second_waiting_ambulance_is_a_warning(self):
        encounter = self.encounter()["encounter"]
        self.call("Mill Lane", "C2", encounter)
        self.post(f"{encounter}/$requestAmbulance", service=self.service, priority="C2", need="ambulence")
        page = self.open()
        self.open_call(page, "ambulence")
        expect(row(page, "Warnings").locator(".doubt", has_text="a second ambulance is now queued")).to_be_visible()

    def test_only_a_colleagues_note_alerts_and_neither_hides_the_reminder_nor_outlives_its_call(self):
        self.call("Canal Walk")
        encounter = self.encounter()["encounter"]
        task = self.call("Mill Lane", "C2", encounter)
        self.send("A1", task, "on-scene")
        page = self.open()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Amend", note="my own", complaint="Fall")
        expect(page.locator("#units")).to_contain_text("Fall✎ my own")
        self.assertEqual(page.locator("#alert.raised").count(), 0)
        self.post(f"{encounter}/$amendEncounter", note="from a colleague")
        expect(page.locator("#alert.raised")).to_contain_text("from a colleague")
        expect(page.get_by_text("Category 1 calls waiting: 1")).to_be_in_viewport(ratio=1)
        for status in ("on-scene", "clear"):
            self.post(f"{task}/$updateUnitStatus", unit=f"{self.service}/A1", status=status)
        expect(page.locator("#alert.raised")).to_have_count(0)

    def test_own_changes_to_a_claimed_call_raise_no_alert(self):
        self.call("Mill Lane", "C2")
        page = self.open()
        page.get_by_role("button", name="Claim C2").click()
        expect(page.locator("#tasks input")).to_be_visible()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Amend", location="Canal Walk", danger="a dog")
        expect(page.locator("#notice")).to_contain_text("is amended")
        self.answer(page, "Category", priority="C3", reason="better")
        expect(page.locator("#tasks")).to_contain_text(re.compile("C3Canal Walk.*UNSAFE"))
        self.assertEqual(page.locator("#arrivals").text_content(), "")

    def test_an_open_call_hides_no_list(self):
        self.send("A1", self.call("Station Road", "C2"))
        self.call("Mill Lane", "C2")
        self.callback(self.encounter("Fever")["encounter"])
        self.encounter("Rash")
        page = self.open()
        for width in (1366, 1024):
            page.set_viewport_size({"width": width, "height": 768})
            for call in ("Mill Lane", "callback"):
                self.open_call(page, call)
                # A list keeps its height while the pointer is on a row, even a height from before the window shrank.
                page.mouse.move(0, 0)
                for name in ("callbacks", "tasks", "units", "others"):
                    expect(page.locator(f"#{name} tr")).to_be_in_viewport(ratio=0.99)

    def test_a_callback_shows_its_failed_attempts_and_is_printed_with_its_address(self):
        encounter = self.encounter("Fever")["encounter"]
        self.post(f"{encounter}/$amendEncounter", location={"resourceType": "Location", "description": "2 Ash Road"})
        task = self.callback(encounter)
        self.callback(self.encounter("Rash")["encounter"])
        due = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=30)).isoformat(timespec="seconds")
        for _ in range(2):
            lease = self.post(f"{task}/$claimCallback", holder="a nurse")["lease"]
            self.post(f"{task}/$putBackCallback", lease=lease, due=due, reason="no answer")
        page = self.open()
        expect(page.locator("#callbacks tr", has_text="Fever").get_by_text("2 failed attempts")).to_be_visible()
        page.evaluate("dispatchEvent(new Event('beforeprint'))")
        expect(page.locator("#paper tr", has_text="Fever")).to_contain_text(re.compile("2 Ash Road.*2 failed attempts"))
        expect(page.locator("#paper tr", has_text="Rash")).to_contain_text("none recorded")
