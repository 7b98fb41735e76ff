"""Calls that have ended, were joined or went to another service, and what they leave on the board."""

import re

from desk import DeskTest, row
from playwright.sync_api import expect

RED = "rgb(179, 18, 10)"
REFERENCE = re.compile(r"[A-Z]{3}-\d{4}")


class FollowUp(DeskTest):
    def take_for(self, page, service, **fields):
        page.keyboard.press("F2")
        page.get_by_label("Ambulances come from").fill(service)
        self.take(page, "C2", **fields)

    def test_following_a_hint_leaves_nothing_for_the_next_caller(self):
        self.call("17 Mill Lane", "C2")
        page = self.open()
        page.keyboard.press("F2")
        page.keyboard.type("17 Mill Lane")
        family = page.get_by_label("Family name")
        family.fill("Earlier")
        page.locator("#new-hint").get_by_role("button", name="Open").click()
        page.keyboard.press("F2")
        expect(family).to_have_value("")
        page.get_by_role("button", name="Restore").click()
        expect(family).to_have_value("Earlier")
        page.locator("#new-hint").get_by_role("button", name="Open").click()
        self.take(page, "C2", place="Canal Walk")
        expect(row(page, "Patient")).to_contain_text("Name not known")

    def test_an_ended_callback_is_queued_again_or_gets_an_ambulance(self):
        page = self.open(self.token("call-handling")[1])
        self.take(page, "callback-1h", place="2 Ash Road", phone="07700 900044")
        self.answer(page, "Stand down", reason="a slip", ends=True)
        expect(page.locator("#notice")).to_contain_text("✓ Stood down")
        expect(page.locator("#call .main")).to_have_text(["Queue again"])
        self.answer(page, "Queue again", priority="callback-20m")
        expect(page.locator("#callbacks")).to_contain_text(re.compile("in 20m.*07700 900044"))
        page.locator("#call-actions").get_by_role("button", name="Claim").click()
        self.answer(page, "Complete", outcome="advice given", ends=True)
        expect(page.locator("#notice")).to_contain_text("✓ Completed")
        self.answer(page, "Ambulance", priority="C2", to=self.service)
        expect(page.locator("#tasks")).to_contain_text("2 Ash Road")

    def test_the_form_hints_at_a_call_that_another_service_has(self):
        page = self.open()
        fields = {"place": "8 Elm Road", "phone": "07700 900044"}
        self.take_for(page, f"{self.service}A", **fields)
        page.keyboard.press("F2")
        for name, value in fields.items():
            page.locator(f"[name={name}]").fill(value)
            expect(page.locator("#new-hint")).to_contain_text(f"Sent to {self.service}A")
            page.locator(f"[name={name}]").clear()
            expect(page.locator("#new-hint")).to_be_empty()

    def test_the_owner_ends_a_call_that_another_service_has_cleared(self):
        page = self.open(self.token("call-handling")[1])
        self.service += "A"
        self.take_for(page, self.service, place="Lone Street")
        encounter, task = row(page, "Id").inner_text().split()[:2]
        expect(page.get_by_role("button", name="End call")).to_have_count(0)
        self.send("A1", task, "on-scene", "clear")
        expect(page.locator("#call .main")).to_have_text(["End call"])
        self.answer(page, "End call")
        expect(page.locator("#call .main")).to_have_text(["Queue again"])
        self.assertEqual(self.get(encounter)["status"], "finished")

    def join(self):
        """Returns a page that shows a joined duplicate, and the kept call's reference."""
        kept = self.call("Mill Lane", "C2")
        page = self.open()
        reference = page.locator("#tasks .reference").inner_text()
        self.take(page, "C2", place="Canal Walk", phone="07700 900045")
        self.answer(page, "Duplicate", kept=kept[5:])
        expect(page.locator("#notice")).to_contain_text("is joined to")
        return page, reference

    def test_a_joined_duplicate_leads_to_the_kept_call(self):
        page, kept = self.join()
        expect(row(page, "Now")).to_have_text(f"It was joined to call {kept}.")
        page.keyboard.press("F2")
        page.get_by_label("Number to ring").fill("07700 900045")
        page.locator("#new-hint p", has_text="Canal Walk").get_by_role("button").click()
        expect(page.locator("#call .main")).to_have_text(["Kept call"])
        page.locator("#call .main").click()
        expect(page.locator("#call-title")).to_contain_text(kept)

    def test_a_warning_names_its_call(self):
        page, kept = self.join()
        self.answer(page, "Queue again", priority="C2")
        expect(row(page, "Now")).to_contain_text("It has waited")
        expect(row(page, "Warnings")).to_contain_text(f"(call {kept})")

    def test_a_warning_counts_its_records_and_keeps_their_ids(self):
        self.call("Mill Lane")
        page = self.open()

        def add_warning(route):
            answer = route.fetch().json()
            display = "check these (AllergyIntolerance/a, Flag/b, Flag/c)"
            answer["parameter"].append({"name": "warning", "valueCoding": {"code": "not-moved", "display": display}})
            route.fulfill(json=answer)

        page.route("**/$claimTask", add_warning)
        self.open_call(page, "Mill Lane")
        page.locator("#call .main").click()
        expect(row(page, "Warnings")).to_contain_text("check these (1 allergy, 2 alerts)")
        expect(row(page, "Id")).to_contain_text("AllergyIntolerance/a")

    def test_the_search_finds_the_reference_that_the_board_gave(self):
        page = self.open()
        for service, place in [(f"{self.service}A", "5 Mill Lane"), ("wales/ZW2", "6 Border Road")]:
            self.take(page, "callback-1h", place=place, phone="07700 900046")
            expect(row(page, "Place")).to_have_text(place)
            self.answer(page, "Ambulance", priority="C2", to=service)
            expect(page.locator("#notice")).to_contain_text("is asked for an ambulance")
            reference = REFERENCE.search(page.locator("#notice").inner_text())[0]
            for search in (reference, place):
                page.locator("#search").fill(search)
                expect(page.locator("#departed button")).to_have_text([reference])
            page.keyboard.press("Escape")

    def test_a_task_that_only_passes_through_is_neither_announced_nor_found(self):
        page = self.open()
        # A handover is too brief to catch reliably, so the page is given its views directly.
        script = """async (views) => {
          const { departedCalls, state, takeView } = await import("./board/state.js");
          const { notice } = await import("./board/alerts.js");
          for (const tasks of views) {
            const before = state.calls;
            takeView({ ...state.view, tasks });
            notice(before, state.calls);
          }
          return departedCalls("Border").length;
        }"""
        waiting = {"task": "e-1", "priority": "C1", "rank": 0, "place": "Border Road"}
        passing = {**waiting, "handed_over": True}
        self.assertEqual(page.evaluate(script, [[passing], [passing], []]), 0)
        expect(page.locator("#arrivals")).to_be_empty()
        # After a failed handover, the task stays with this dispatcher, so it must be announced.
        self.assertEqual(page.evaluate(script, [[passing], [waiting], [passing], []]), 1)
        expect(page.locator("#arrivals")).to_contain_text("New: C1")

    def test_the_calls_to_keep_show_their_units(self):
        self.send("A1", self.call("Mill Lane", "C2"), "on-scene", "conveying")
        self.call("Canal Walk", "C2")
        page = self.open()
        self.open_call(page, "Canal Walk")
        page.get_by_role("button", name="Duplicate").click()
        expect(page.locator("#question select")).to_contain_text("A1 (conveying)")

    def test_a_warning_about_a_crew_ends_when_it_is_diverted(self):
        self.send("A1", self.call("Mill Lane", "C2"))
        page = self.open()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Amend", location="Canal Walk")
        expect(row(page, "Warnings")).to_contain_text("its crew is told of this change")
        self.answer(page, "Divert A1", reason="another call")
        expect(row(page, "So far")).to_contain_text("A1 was taken off")
        expect(page.locator("#call-facts")).not_to_contain_text("its crew is told of this change")

    def test_a_red_call_is_red(self):
        self.service = self.service.replace("england", "wales")
        page = self.open()
        self.call("Mill Lane", "red")
        for selector in ("#tasks tr", "#counts .category", "#alert"):
            expect(page.locator(selector)).to_have_css("background-color", RED)

    def test_an_open_panel_leaves_a_units_danger_in_sight(self):
        encounter = self.encounter()["encounter"]
        self.send("A1", self.call("Mill Lane", "C2", encounter))
        self.quartet("encounter", "amend", encounter, "--danger", "a dog")
        page = self.open(size=(1440, 900))
        self.open_call(page, "Mill Lane")
        expect(page.locator("#units").get_by_text("UNSAFE")).to_be_in_viewport(ratio=0.99)
