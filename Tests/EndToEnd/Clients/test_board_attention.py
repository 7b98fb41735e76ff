"""What the board makes prominent, what it keeps quiet, and what it must not lose."""

import datetime
import re

from desk import DeskTest, row
from playwright.sync_api import expect

PURPLE = "rgb(106, 27, 138)"
UNCHECKED = {"missing": "unchecked"}


def in_minutes(minutes):
    return (datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=minutes)).isoformat(timespec="seconds")


class Attention(DeskTest):
    def call_with_allergy(self, place, substance, **patient):
        opened = self.encounter(**patient)
        self.post(f"{opened['patient']}/$recordAllergy", allergy={"resourceType": "AllergyIntolerance", "code": {"text": substance}})
        self.call(place, "C2", opened["encounter"])
        return opened

    def open_with_own_details(self, page, place):
        """Opens a call and returns its details. The page reads that dictionary from then on, so the test can change it."""
        with page.expect_response("**/board/call?*") as answer:
            self.open_call(page, place)
        details = answer.value.json()
        page.route("**/board/call?*", lambda route: route.fulfill(json=details))
        return details

    def test_a_correct_call_without_a_number_has_no_amber(self):
        self.call("Quarry Road")  # A service's first task gets a warning.
        page = self.open()
        for place in ("Mill Lane", "Canal Walk"):
            self.take(page, "C2", place=place, given="Test", family="Quiet", born="31/12/1950")
            expect(row(page, "Remarks")).to_contain_text("a new one was made")
            expect(row(page, "Allergies")).to_contain_text("recorded here")
            expect(page.locator("#call .doubt, #notice.warned")).to_have_count(0)
            self.assertNotIn("Patient/", page.locator("body").inner_text())
        expect(row(page, "Records")).to_contain_text("Test Quiet")

    def test_each_level_looks_different_and_an_unknown_one_needs_action(self):
        self.call("Mill Lane")
        page = self.open()
        details = self.open_with_own_details(page, "Mill Lane")
        levels = ["action", "information", None, "of-a-later-release", "danger"]
        details["warnings"] = {"list": [{"at": 1, "code": "new-record", "level": level, "text": f"about {level}"} for level in levels]}
        expect(row(page, "Warnings").locator("p")).to_have_class(["bad", "doubt", "doubt", "doubt"])
        expect(row(page, "Remarks")).to_have_text(re.compile("about information$"))

    def test_a_danger_is_marked_in_the_notice_and_in_the_stored_warnings(self):
        encounter = self.encounter()["encounter"]
        self.call("Mill Lane", "C2", encounter)
        self.quartet("encounter", "amend", encounter, "--danger", "a loose dog")
        page = self.open()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Send a unit", callsign="a1")
        expect(page.locator("#notice.warned")).to_contain_text("DANGER: the scene is unsafe")
        page = self.open()
        self.open_call(page, "Mill Lane")
        expect(row(page, "Warnings").locator(".bad")).to_contain_text("the scene is unsafe")

    def test_the_warning_of_an_implicit_claim_is_shown(self):
        self.call("Mill Lane")
        page = self.open()

        def add_warning(route):
            answer = route.fetch().json()
            answer["parameter"].append({"name": "warning", "valueCoding": {"code": "task-changed", "display": "it has a new address"}})
            route.fulfill(json=answer)

        page.route("**/$claimTask", add_warning)
        self.open_call(page, "Mill Lane")
        self.answer(page, "Send a unit", callsign="a1")
        expect(page.locator("#notice.warned")).to_contain_text("it has a new address")
        expect(row(page, "Warnings")).to_contain_text("it has a new address")

    def test_the_safety_summary_is_in_sight_before_a_unit_is_sent(self):
        number = [{"system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"}]
        earlier = self.call_with_allergy("Mill Lane", "Latex", identifier=number)["encounter"]
        self.quartet("encounter", "amend", earlier, "--danger", "a loose dog")
        item = {"resourceType": "MedicationRequest", "medicationCodeableConcept": {"text": "Codeine 30mg"}}
        self.post(f"{earlier}/$issuePrescription", number="999ABCDEF", form="paper", items=item)
        page = self.open()
        self.take(page, "C2", place="Canal Walk", number="9434765919")
        expect(row(page, "Allergies").locator(".bad", has_text="Latex")).to_be_in_viewport()
        expect(row(page, "Past calls").locator(".bad", has_text="a loose dog")).to_be_in_viewport()
        expect(row(page, "Not read")).to_contain_text(re.compile("medicines.*lack permission to read"))
        page = self.open(self.token("records")[1])
        self.open_call(page, "Canal Walk")
        expect(row(page, "Medicines")).to_contain_text("Codeine 30mg")

    def test_no_known_allergy_differs_from_nothing_recorded(self):
        self.call_with_allergy("Mill Lane", "NKDA")
        self.call("Canal Walk")
        page = self.open()
        self.open_call(page, "Mill Lane")
        expect(row(page, "Allergies")).to_contain_text(re.compile("no known allergy.*NKDA", re.IGNORECASE))
        self.open_call(page, "Canal Walk")
        expect(row(page, "Allergies")).not_to_contain_text("no known allergy", ignore_case=True)

    def test_a_restricted_patients_allergies_are_shown(self):
        restricted = {"security": [{"system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"}]}
        self.call_with_allergy("Mill Lane", "Latex", name=[{"family": "Secret"}], meta=restricted)
        page = self.open()
        self.open_call(page, "Mill Lane")
        expect(row(page, "Allergies")).to_contain_text("⚠ Latex")
        self.assertNotIn("Secret", page.content())

    def test_a_waiting_category_1_call_is_loud_and_each_state_has_one_primary_action(self):
        self.call("Mill Lane")
        page = self.open()
        expect(page.locator("#tasks tr")).to_have_css("background-color", PURPLE)
        expect(page.locator("#reminder")).to_have_css("color", PURPLE)
        self.open_call(page, "Mill Lane")
        primary = page.locator("#call .main")
        amend = page.get_by_role("button", name="Amend")
        place = amend.bounding_box()
        expect(primary).to_have_text(["Claim"])
        primary.click()
        expect(primary).to_have_text(["Send a unit"])
        self.answer(page, "Send a unit", callsign="a1")
        expect(primary).to_have_text(["Mark mobile"])
        expect(page.locator(".urgent")).to_have_count(0)
        self.assertEqual(amend.bounding_box(), place)
        self.answer(page, "Stand down", reason="a hoax")
        expect(primary).to_have_text(["Queue again"])
        page.get_by_role("button", name="Hide").click()
        expect(page.locator("#call")).to_be_hidden()

    def test_an_open_panel_leaves_places_and_waits_in_sight(self):
        self.service = self.service.replace("england", "scotland")
        self.send("A1", self.call("Canal Walk", "amber"))
        self.call("Mill Lane", "amber")
        page = self.open()
        self.open_call(page, "Mill Lane")
        expect(page.locator("#units").get_by_text("Canal Walk")).to_be_in_viewport()
        expect(page.locator("#tasks").get_by_text("waited")).to_be_in_viewport()

    def test_a_row_shows_the_latest_note(self):
        encounter = self.encounter("A long complaint. " * 10)["encounter"]
        self.call("Mill Lane", "C3", encounter)
        page = self.open()
        for note in ("key with the neighbour", "now <b>drowsy</b> and grey"):
            self.post(f"{encounter}/$amendEncounter", note=note)
            expect(page.locator("#tasks .latest")).to_have_text(f"✎ {note}")
        self.assertTrue(page.locator("#tasks .latest").evaluate("note => note.scrollWidth <= note.clientWidth"))

    def test_the_desk_that_sent_a_call_on_can_find_and_correct_it(self):
        page = self.open(self.token("call-handling")[1])
        page.keyboard.press("F2")
        page.get_by_label("Ambulances come from").fill(f"{self.service}A")
        self.take(page, "C3", place="5 Kiln Road")
        page.keyboard.press("Escape")
        page.keyboard.press("F3")
        page.keyboard.type("kiln\n")
        expect(page.locator("#call .main")).to_have_text(["Amend"])
        self.answer(page, "Amend", location="7 Kiln Road")
        expect(row(page, "Place")).to_have_text("7 Kiln Road")
        self.answer(page, "Category", priority="C1", reason="worse")
        expect(page.locator("#call-title")).to_contain_text("C1")
        self.answer(page, "Patient", family="Potter")
        page.get_by_label("Put these details on the record").check()
        page.locator("#question-confirm").click()
        expect(row(page, "Patient")).to_contain_text("Potter")

    def test_backup_is_offered_and_a_second_one_needs_confirming(self):
        self.send("R1", self.call("Mill Lane", "C2"), "on-scene")
        page = self.open()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Second unit", callsign="a2")
        self.answer(page, "Divert A2", reason="another call")
        expect(page.locator("#question-effect")).to_contain_text("No replacement is queued for A2")
        page.locator("#question select").select_option("C2")
        page.locator("#question-confirm").click()
        expect(page.locator("#tasks tr")).to_contain_text([re.compile("Mill Lane.*backup")])
        expect(row(page, "Also")).to_contain_text("Ambulance")
        self.answer(page, "Backup", priority="C2")
        page.get_by_label("Another ambulance is already requested").check()
        page.locator("#question-confirm").click()
        expect(page.locator("#tasks .need")).to_have_text(["backup", "backup 2"])

    def test_two_desks_that_ask_for_backup_together_queue_one(self):
        encounter = self.encounter()["encounter"]
        self.send("R1", self.call("Mill Lane", "C2", encounter), "on-scene")
        # A waiting callback is not an ambulance, so it needs no confirming.
        self.post(f"{encounter}/$requestCallback", provider=self.service, priority="callback-1h")
        page = self.open()
        self.open_call(page, "Mill Lane")
        page.get_by_role("button", name="Backup").click()
        self.post(f"{encounter}/$requestAmbulance", service=self.service, priority="C2", need="backup")
        page.locator("#question select").select_option("C2")
        page.locator("#question-confirm").click()
        expect(page.locator("#notice.warned")).to_contain_text("Nothing new was queued")
        expect(page.locator("#tasks tr")).to_have_count(1)

    def test_a_callback_that_is_due_again_is_late_by_its_original_deadline(self):
        def callback(complaint, due):
            path = f"{self.encounter(complaint)['encounter']}/$requestCallback"
            return self.post(path, provider=self.service, priority="callback-1h", due=in_minutes(due))["task"]

        def put_back(task, due):
            lease = self.post(f"{task}/$claimCallback", holder="a nurse")["lease"]
            self.post(f"{task}/$putBackCallback", lease=lease, due=in_minutes(due), reason="no answer")

        oldest = callback("Fever", -125)
        callback("Rash", -30)
        page = self.open()
        rows = page.locator("#callbacks tr")
        put_back(oldest, 10)
        expect(rows).to_contain_text(["Rash", re.compile(r"Fever.*retry at \d\d:\d\d")])
        put_back(oldest, 0)
        expect(rows).to_contain_text([re.compile(r"Fever.*2\sh \d\smin late"), "Rash"])

    def test_an_outage_keeps_what_was_shown_unless_the_patient_is_hidden_or_replaced(self):
        self.call_with_allergy("Mill Lane", "Latex", name=[{"family": "Shown"}])
        page = self.open()
        details = self.open_with_own_details(page, "Mill Lane")
        whole = dict(details)
        for change in ({"patient": {"missing": "restricted"}}, {"call": {**whole["call"], "patient": "another"}}):
            details.update(whole)
            expect(row(page, "Allergies")).to_contain_text(re.compile("^⚠ Latex"))
            details.update(patient=UNCHECKED, allergies={"active": [], "unchecked": ["Wales does not answer."]})
            expect(row(page, "Patient")).to_contain_text(re.compile("As it was .* ago:Shown.*May be incomplete"))
            expect(row(page, "Allergies")).to_contain_text(re.compile("As it was .* ago:⚠ Latex"))
            expect(row(page, "Not read")).to_contain_text(re.compile("patient.*Wales does not answer"))
            details.update(change)
            expect(page.locator("#call-facts")).not_to_contain_text(re.compile("Shown|Latex"))

    def test_unreadable_details_are_kept_until_the_lists_name_another_patient(self):
        opened = self.call_with_allergy("Mill Lane", "Latex", name=[{"family": "Shown"}])
        page = self.open()
        self.open_call(page, "Mill Lane")
        page.route("**/board/call?*", lambda route: route.abort())
        expect(page.locator("#call-facts")).to_contain_text(re.compile("These details are .* old.*Shown.*Latex"))
        self.post(f"{opened['encounter']}/$linkPatient", patient=self.encounter(name=[{"family": "Other"}])["patient"], reason="a mistake")
        expect(page.locator("#call-facts")).not_to_contain_text(re.compile("Shown|Latex"))
