"""A dispatcher's work on the board."""

import concurrent.futures
import datetime
import json
import re
import zoneinfo

from axe_playwright_python.sync_playwright import Axe
from desk import EMERGENCY, DeskTest
from playwright.sync_api import expect

NUMBER = [{"system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765919"}]


class Board(DeskTest):
    def test_markup_stays_text_and_patients_stay_in_memory(self):
        page = self.open()
        markup = "<img src=x onerror=alert(1)><b>Mill Lane</b>"
        addresses = []
        page.on("request", lambda request: addresses.append(request.url))
        opened = self.encounter(markup, name=[{"text": markup}], telecom=[{"value": markup}])
        self.post(f"{opened['patient']}/$recordAllergy", allergy={"resourceType": "AllergyIntolerance", "code": {"text": markup}})
        self.call(markup, encounter=opened["encounter"])
        self.expect_within(1, "a call shows", page, "#tasks", markup)
        page.get_by_role("button", name="Claim C1").click()
        self.open_call(page, "Mill Lane")
        self.assertEqual(page.locator("#call-facts").inner_text().count(markup), 5)
        self.answer(page, "Amend", note=markup, danger=markup)
        expect(page.locator("#call-facts p", has_text=markup)).to_have_count(7)
        page.get_by_role("button", name="Stand down").click()
        page.evaluate("dispatchEvent(new Event('beforeprint'))")
        self.assertEqual(page.locator("img, b").count(), 0)
        kept = page.evaluate("async () => [{...sessionStorage}, {...localStorage}, document.cookie, document.title, location.href, await caches.keys(), await indexedDB.databases()]")
        self.assertNotIn("Mill", json.dumps([kept, addresses]))
        self.assertIn("Category 1", page.title())

    def test_what_is_missing_never_looks_like_none(self):
        restricted = {"security": [{"system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"}]}
        self.call("Canal Walk", encounter=self.encounter(name=[{"family": "Secret"}], meta=restricted)["encounter"])
        self.call("Station Road")
        page = self.open()
        self.open_call(page, "Canal Walk")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Canal Walk.*Hidden, because the record is restricted"))
        self.assertNotIn("Secret", page.content())
        self.open_call(page, "Station Road")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Allergies[^⚠]*recorded here[^⚠]*The patient has no number"))

    def test_no_row_moves_under_the_pointer_or_the_focus(self):
        tasks = [self.call(place, "C2") for place in ("First Street", "Second Street", "Third Street")]
        page = self.open()
        second = page.get_by_role("button", name=re.compile("^Claim .*Second"))
        for hold in (second.hover, second.focus):
            page.mouse.move(0, 0)
            expect(page.locator("#tasks .gone, #tasks .misplaced")).to_have_count(0)
            hold()
            before = second.bounding_box()
            self.post(f"{tasks[0]}/$standDown", reason="a hoax")
            tasks[0] = self.call(f"Urgent {hold.__name__}")
            expect(page.locator("#tasks .gone")).to_have_count(1)
            expect(page.locator("#tasks .misplaced")).to_contain_text(f"Urgent {hold.__name__}")
            self.assertEqual(second.bounding_box(), before)

    def test_a_question_follows_its_call(self):
        task = self.call("Mill Lane", "C3")
        self.send("A1", task, "on-scene")
        page = self.open()
        page.get_by_role("button", name="A1 is clear").dblclick()
        self.post(f"{task}/$upgradePriority", priority="C2", reason="worse")
        expect(page.locator("#question-call")).to_contain_text("C2")
        self.post(f"{task}/$rejectTask", reason="broken down", unit=f"{self.service}/A1")
        expect(page.locator("#question-confirm")).to_be_disabled()
        self.assertEqual(self.get(task)["status"], "requested")

    def test_a_claim_survives_a_refresh_is_renewed_and_is_told_when_lost(self):
        task = self.call("Mill Lane")
        page = self.open()
        page.get_by_role("button", name="Claim C1").click()
        expect(page.locator("#tasks input")).to_be_focused()
        page.reload()
        page.locator("#tasks input").fill("a1")
        holder = next(part["valueString"] for part in self.get(task)["extension"][0]["extension"] if part["url"] == "holder")
        # Shorten the claim, as if more than a minute had passed, so that the page renews it.
        shortened = self.post(f"{task}/$claimTask", holder=holder, seconds=30)["lease"]
        renewed = page.wait_for_event("response", lambda response: "claimTask" in response.url).json()
        self.assertIn({"name": "lease", "valueInteger": shortened + 1}, renewed["parameter"])
        expect(page.locator("#tasks input")).to_have_value("a1")
        self.post(f"{task}/$releaseTask", lease=shortened + 1)
        self.post(f"{task}/$claimTask", holder="desk 9")
        expect(page.locator("#alert-text")).to_contain_text("Your claim is lost: desk 9 has C1")

    def test_one_of_two_tabs_wins(self):
        token = self.token("dispatch")[1]
        pages = [self.open(token), self.open(token)]
        self.call("Orchard Close")
        buttons = [page.get_by_role("button", name="Claim C1").element_handle() for page in pages]
        for button in buttons:
            button.focus()
        # An element handle can still be clicked after the other tab's claim has removed its button from the page.
        for button in buttons:
            button.evaluate("button => button.click()")
        for page in pages:
            expect(page.locator("#notice")).not_to_be_empty()
        winner, loser = sorted(pages, key=lambda page: "Refused" in page.locator("#notice").inner_text())
        expect(loser.locator("#notice")).to_contain_text("Refused")
        expect(winner.get_by_label("Callsign for C1")).to_be_focused()
        winner.keyboard.type("a7\n")
        expect(loser.locator("#units")).to_contain_text("A7")

    def test_every_action_on_a_call(self):
        task, other = self.call("Mill Lane", "C3"), self.call("Canal Walk", "C3")
        page = self.open()
        facts = page.locator("#call-facts")
        self.open_call(page, "Mill Lane")
        for old, new in [("C3", "C1"), ("C1", "C2")]:
            self.answer(page, "Category", priority=new, reason="rang again")
            expect(facts).to_contain_text(f"Changed from {old} to {new}: rang again")
            expect(page.locator("#call-title")).to_contain_text(new)
        self.answer(page, "Send a unit", callsign="a1")
        self.answer(page, "Second unit", callsign="r 2")
        expect(facts).to_contain_text("R2 was sent as support")
        self.answer(page, "Divert R2", reason="another call")
        expect(page.locator("#question-title")).to_have_text("Queue backup")
        page.keyboard.press("Escape")
        expect(facts).to_contain_text("R2 left: another call")
        expect(page.locator("#units tr")).to_have_count(1)
        self.answer(page, "Divert A1", reason="broken down")
        expect(facts).to_contain_text("A1 was taken off: broken down")
        self.answer(page, "Mutual aid", to="wales/RT4", reason="nearer")
        expect(page.locator("#question-title")).to_have_text("Is wales/RT4 right?")
        page.locator("#question-confirm").click()
        expect(facts).to_contain_text("Handed over as")
        successor = re.search("Handed over as (.{8})", facts.inner_text())[1]
        expect(page.locator("#notice")).to_contain_text(f"Its reference there is {successor}")
        self.assertNotIn("Claimed by hand-over", facts.inner_text())
        self.open_call(page, "Canal Walk")
        self.answer(page, "Stand down", reason="a hoax")
        expect(facts).to_contain_text("Stood down: a hoax")
        self.assertEqual([self.get(one)["status"] for one in (task, other)], ["cancelled", "cancelled"])
        self.assertEqual(self.get("Task?dispatch-queue=wales/RT4")["total"], 1)

    def test_a_clinician_works_a_callback(self):
        encounter = self.encounter("Fever", telecom=[{"system": "phone", "value": "07700 900123"}])["encounter"]
        task = self.post(f"{encounter}/$requestCallback", provider=self.service, priority="callback-1h")["task"]
        page = self.open(self.token("call-handling")[1])
        page.get_by_role("button", name="Claim callback").click()
        expect(page.locator("#call-facts")).to_contain_text("07700 900123")
        page.locator("#call-actions").get_by_role("button", name="Release").click()
        expect(page.locator("#notice")).to_contain_text("Anybody may now claim")
        self.assertNotIn("failed-attempts", str(self.get(task)))
        page.locator("#call-actions").get_by_role("button", name="Claim").click()
        self.answer(page, "Put back", minutes="10", reason="no answer")
        page.locator("#call-actions").get_by_role("button", name="Claim").click()
        self.answer(page, "Complete", outcome="advice given")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Completed: advice given.*Put back in the queue: no answer"))
        expect(page.locator("#notice")).to_contain_text("✓ Completed")
        self.assertEqual(self.get(task)["status"], "completed")
        self.assertNotEqual(self.get(encounter)["status"], "finished")

    def test_a_paper_record_keeps_its_time_and_finds_allergies(self):
        known = self.encounter(identifier=NUMBER, name=[{"family": "Patient", "given": ["Test"]}], birthDate="1950-12-31")
        self.post(f"{known['patient']}/$recordAllergy", allergy={"resourceType": "AllergyIntolerance", "code": {"text": "Penicillin"}})
        time = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=2)).astimezone(zoneinfo.ZoneInfo("Europe/London")).replace(second=0, microsecond=0)
        page = self.open()
        page.keyboard.press("F2")
        page.locator("[name=priority]").select_option("C2")
        typed = {"place": "Mill Lane", "complaint": "Fall", "given": "Test", "family": "Patient", "born": "31.12.1950", "time": time.strftime("%H:%M")}
        for name, value in {**typed, "number": "943 476 5918"}.items():
            page.locator(f"[name={name}]").fill(value)
        page.keyboard.press("Enter")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("You have it.*Possibly allergic.*Penicillin.*number is not valid"))
        page.get_by_role("button", name="It is Test Patient").click()
        expect(page.locator("#call-facts")).to_contain_text(re.compile("You have it.*Number 9434765919Allergies⚠ Penicillin"))
        (entry,) = self.get(f"Task?dispatch-queue={self.service}")["entry"]
        self.assertEqual(datetime.datetime.fromisoformat(entry["resource"]["executionPeriod"]["start"]), time)

    def test_changes_for_a_crew_on_its_way_are_announced(self):
        encounter = self.encounter()["encounter"]
        task = self.call("Mill Lane", "C2", encounter)
        self.send("A1", task, "mobile")
        page = self.open()
        for change, title, text in [
            (lambda: self.call("Canal Walk", "C2", encounter), "New address", "New address for A1: C2 .* at Canal Walk"),
            (lambda: self.post(f"{task}/$upgradePriority", priority="C1", reason="worse"), "Category 1", "Upgraded: C1"),
        ]:
            change()
            expect(page.locator("#alert-text")).to_contain_text(re.compile(text))
            self.assertEqual(page.title(), f"(1) {title} – Quartet dispatch board")
            page.get_by_role("button", name="Seen").click()
        self.post(f"{task}/$standDown", reason="a hoax")
        expect(page).to_have_title("(2) Stand-down, Call left open – Quartet dispatch board")
        expect(page.locator("#alert-text")).to_contain_text(re.compile("Tell A1 not to go on: .* is stood down"))

    def test_an_old_paper_date_is_asked_about(self):
        page = self.open()
        page.keyboard.press("F2")
        page.locator("[name=priority]").select_option("C2")
        for name, value in {"place": "Mill Lane", "complaint": "Fall", "time": "9:30", "day": "1/7/2025"}.items():
            page.locator(f"[name={name}]").fill(value)
        page.keyboard.press("Enter")
        expect(page.locator("#question-title")).to_contain_text("days ago")
        page.locator("#question-confirm").click()
        expect(page.locator("#call-facts")).to_contain_text("You have it")
        (entry,) = self.get(f"Task?dispatch-queue={self.service}")["entry"]
        start = datetime.datetime.fromisoformat(entry["resource"]["executionPeriod"]["start"])
        self.assertEqual(start, datetime.datetime(2025, 7, 1, 8, 30, tzinfo=datetime.UTC))

    def test_an_action_whose_answer_was_lost_is_carried_out_again_later(self):
        task = self.call("Mill Lane")
        self.send("A1", task)
        page = self.open()
        self.open_call(page, "Mill Lane")

        def lose_answer(route):
            route.fetch()
            # Advance the page's clock past the 30 s after which it stops retrying.
            page.evaluate("() => { const now = performance.now.bind(performance); performance.now = () => now() + 31000; }")
            route.abort()

        page.route("**/$rejectTask", lose_answer, times=1)
        self.answer(page, "Divert A1", reason="broken down")
        expect(page.locator("#notice")).to_contain_text("no answer came")
        self.send("A1", task)
        expect(page.locator("#call-facts")).to_contain_text(re.compile("A1 is allocated.*A1 was sent.*A1 was taken off"))
        self.answer(page, "Divert A1", reason="broken down")
        expect(page.locator("#notice")).to_contain_text("✓ A1 is free")
        self.assertEqual(self.get(task)["status"], "requested")

    def test_a_call_that_is_sent_again_keeps_its_time_and_is_claimed(self):
        page = self.open()

        def lose_request(route):
            page.evaluate("() => { const now = performance.now.bind(performance); performance.now = () => now() + 31000; }")
            route.abort()

        page.route("**/$takeCall", lose_request, times=1)
        page.keyboard.press("F2")
        page.locator("[name=priority]").select_option("C2")
        for name, value in {"place": "Mill Lane", "complaint": "Fall"}.items():
            page.locator(f"[name={name}]").fill(value)
        page.keyboard.press("Enter")
        expect(page.locator("#new-problem")).to_contain_text("No answer came")
        before_resending = datetime.datetime.now(datetime.UTC)
        page.get_by_role("button", name="Send it again").click()
        expect(page.locator("#call-facts")).to_contain_text("You have it")
        (entry,) = self.get(f"Task?dispatch-queue={self.service}")["entry"]
        self.assertLess(datetime.datetime.fromisoformat(entry["resource"]["executionPeriod"]["start"]), before_resending)

    def test_alerts_outlast_a_new_sign_in(self):
        name, token = self.token("dispatch")
        task = self.call("Mill Lane", "C2")
        self.send("A1", task, "mobile")
        page = self.open(token)
        self.post(f"{task}/$standDown", reason="a hoax")
        expect(page.locator("#alert-text")).to_contain_text("Tell A1 not to go on")
        self.quartet("token", "revoke", name)
        expect(page.locator("#sign-in-reason")).to_contain_text("revoked")
        self.assertNotIn("Mill Lane", page.content())
        self.call("Canal Walk")
        page.get_by_label("Your token").fill(self.token("dispatch")[1])
        page.keyboard.press("Enter")
        expect(page.locator("#alert-text")).to_contain_text(re.compile("New: C1.*Next: Stand-down"))

    def test_a_desk_that_may_not_send_gives_the_call_back(self):
        task = self.call("Mill Lane")
        page = self.open(self.token("call-handling")[1])
        self.open_call(page, "Mill Lane")
        self.answer(page, "Send a unit", callsign="a1")
        expect(page.locator("#notice")).to_contain_text("Refused")
        self.assertEqual(self.get(task)["status"], "requested")
        page.route("**/board/call?*", lambda route: route.fulfill(status=403, body="{}"))
        expect(page.locator("#call-facts")).to_contain_text("Patient⚠ Your role may not read this")

    def test_the_mark_of_a_cut_is_no_new_address(self):
        encounter = self.encounter()["encounter"]
        self.send("A1", self.call("Mill Lane", "C2", encounter))
        page = self.open()
        expect(page.locator("#units")).to_contain_text("Mill Lane")
        # The page gets these addresses when a network partition begins, heals and begins again.
        for place in ("last known: Mill Lane", "Mill Lane", "last known: Mill Lane"):
            self.call(place, "C2", encounter)
            expect(page.locator("#units tr", has_text="last known")).to_have_count(place.count("last known"))
            expect(page.locator("#alert.raised")).to_have_count(0)
        self.call("Canal Walk", "C2", encounter)
        expect(page.locator("#alert-text")).to_contain_text("New address for A1")

    def test_what_a_desk_has_begun_follows_the_other_desks(self):
        encounter = self.encounter()["encounter"]
        task = self.call("Mill Lane", "C2", encounter)
        page = self.open()
        page.keyboard.press("F2")
        page.keyboard.type("11 Draft Lane")
        for key in ("Escape", "F2", "1"):
            page.keyboard.press(key)
        expect(page.locator("[name=place]")).to_have_value("11 Draft Lane")
        page.keyboard.press("Escape")
        page.get_by_role("button", name="Claim C2").click()
        expect(page.locator("#tasks input")).to_be_visible()
        self.call("Canal Walk", "C2", encounter)
        expect(page.locator("#alert-text")).to_contain_text("New address for your call")
        page.get_by_role("button", name="Seen").click()
        page.locator("#tasks").get_by_role("button", name="Release").click()
        expect(page.locator("#notice")).to_contain_text("✓ Anybody may now claim")
        self.open_call(page, "Canal Walk")
        page.get_by_role("button", name="Stand down").click()
        self.send("A1", task)
        expect(page.locator("#question-confirm")).to_be_disabled()
        self.post(f"{task}/$rejectTask", reason="broken down", unit=f"{self.service}/A1")
        expect(page.locator("#alert-text")).to_contain_text("Tell A1 not to go on")
        self.send("A1", task)
        expect(page.locator("#alert-text")).to_contain_text("A1 has since been sent to C2")

    def test_a_duplicate_is_hinted_at_and_joined(self):
        kept = self.call("17 Mill Lane, Mockton", "C3")
        self.send("A1", kept, "mobile")
        page = self.open()
        page.keyboard.press("F2")
        page.keyboard.type("outside 17 mill ln")
        expect(page.locator("#new-hint")).to_contain_text("Already open: C3")
        self.take(page, "C2", danger="a loose dog")
        operations = []
        page.on("request", lambda request: request.method == "POST" and operations.append(request.url.split("$")[1]))
        self.answer(page, "Duplicate", kept=kept[5:])
        expect(page.locator("#notice")).to_contain_text("is joined to")
        self.assertEqual(operations, ["cancelEncounter"])
        expect(page.locator("#alert-text")).to_contain_text("Danger for A1: a loose dog")
        expect(page.locator("#units")).to_contain_text(re.compile("C2 · 17 Mill.*mobile\\d+.s.*UNSAFE"))
        self.assertEqual(self.get(f"Encounter?open-at={self.service}")["total"], 1)

    def test_a_duplicates_patient_is_offered_and_the_crew_is_told(self):
        known = self.encounter(name=[{"family": "Joined", "given": ["Test"]}], address=[{"postalCode": "ZZ99 3VZ"}])
        self.post(f"{known['patient']}/$recordAllergy", allergy={"resourceType": "AllergyIntolerance", "code": {"text": "Latex"}})
        kept = self.call("Mill Lane", "C2")
        self.send("A1", kept, "mobile")
        self.quartet("encounter", "cancel", known["encounter"], "--reason", "one incident", "--duplicate-of", self.get(kept)["encounter"]["reference"])
        page = self.open()
        self.open_call(page, "Mill Lane")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Possibly allergic.*Latex.*Test Joined, home ZZ99 3VZ"))
        page.get_by_role("button", name="It is Test Joined").click()
        expect(page.locator("#alert-text")).to_contain_text("New patient record for A1")

    def test_a_call_that_cannot_be_joined_keeps_its_place(self):
        encounter = self.encounter()["encounter"]
        task, kept = self.call("Mill Lane", "C2", encounter), self.call("Canal Walk", "C2")
        self.send("A1", self.post(f"{encounter}/$requestAmbulance", service=self.service, priority="C2", need="backup")["task"])
        page = self.open()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Duplicate", kept=kept[5:])
        expect(page.locator("#notice")).to_contain_text("Refused")
        self.assertEqual(self.get(task)["meta"]["versionId"], "1")
        # Joining a call of another nation takes several steps, and the task is stood down before the join is refused.
        details = {"newPatient": {"resourceType": "Patient"}, "encounter": {"resourceType": "Encounter", "class": EMERGENCY}}
        welsh = self.call("Offa's Dyke", "C2", self.post("Encounter/$openEncounter", service="wales/ZW1", **details)["encounter"])
        expect(page.get_by_text("Offa's Dyke").first).to_be_visible()
        self.answer(page, "Duplicate", kept=welsh[5:])
        expect(page.locator("#notice")).to_contain_text("waits again as")
        first = self.get(f"Task?dispatch-queue={self.service}")["entry"][0]["resource"]
        self.assertEqual(first["executionPeriod"], self.get(task)["executionPeriod"])

    def test_a_duplicate_is_joined_to_a_call_of_another_nation(self):
        details = {"newPatient": {"resourceType": "Patient"}, "encounter": {"resourceType": "Encounter", "class": EMERGENCY}}
        welsh = self.post("Encounter/$openEncounter", service="wales/ZW1", **details)["encounter"]
        kept = self.call("Canal Walk", "C2")
        self.call("Mill Lane", "C2", welsh)
        page = self.open()
        self.open_call(page, "Mill Lane")
        with page.expect_request("**/$standDown"):
            self.answer(page, "Duplicate", kept=kept[5:])
        expect(page.locator("#notice")).to_contain_text("is joined to")

    def test_a_callback_is_taken_and_gets_an_ambulance(self):
        page = self.open(self.token("call-handling")[1])
        self.take(page, "callback-20m", place="3 Oak Street", phone="07700 900456")
        expect(page.locator("#call-facts")).to_contain_text("3 Oak Street")
        self.answer(page, "Ambulance", priority="C2", to=self.service)
        expect(page.locator("#tasks")).to_contain_text("3 Oak Street")
        expect(page.locator("#callbacks")).to_be_visible()
        # A row can appear before its number has been read, so print until both rows have it.
        page.wait_for_function("""() => dispatchEvent(new Event('beforeprint'))
            && [...document.querySelectorAll('#paper td')].filter((cell) => cell.textContent === '07700 900456').length === 2""")

    def test_a_desk_of_clinicians_raises_a_callback_and_names_its_ambulance_service(self):
        page = self.open(self.token("call-handling")[1])
        self.take(page, "callback-4h", place="9 Elm Close", phone="07700 900457")
        expect(page.locator("#call-facts")).to_contain_text("9 Elm Close")
        self.answer(page, "Sooner", priority="callback-20m")
        page.locator("#search").fill("+44 7700 900457")
        expect(page.locator("#callbacks")).to_contain_text("in 20m")
        page.keyboard.press("F2")
        page.get_by_label("Ambulances come from").fill(f"{self.service}A")
        for count, place in enumerate(("6 Birch Way", "8 Cedar Street"), 1):
            self.take(page, "C1", place=place)
            expect(page.locator("#call-facts")).to_contain_text(place)
            self.assertEqual(self.get(f"Task?dispatch-queue={self.service}A")["total"], count)

    def test_a_third_call_uses_the_record_and_is_an_alert(self):
        page = self.open()
        for place in ("First Street", "Second Street", "Third Street"):
            self.take(page, "C3", place=place, number="999 000 0026")
            expect(page.locator("#call-facts")).to_contain_text(place)
        expect(page.locator("#call-facts")).to_contain_text("Alerts⚠ Repeat caller")
        self.assertEqual(self.get("Patient?identifier=9990000026")["total"], 1)

    def test_signing_out_releases_a_claim_and_the_command_knows_the_reference(self):
        task = self.call("Mill Lane")
        page = self.open()
        shown = self.quartet("encounter", "show", page.locator("#tasks .reference").inner_text().lower())
        self.assertEqual(f"Encounter/{shown['encounter']['id']}", self.get(task)["encounter"]["reference"])
        page.get_by_role("button", name="Claim C1").click()
        expect(page.locator("#tasks input")).to_be_visible()
        page.get_by_role("button", name="Sign out").click()
        expect(page.get_by_label("Your token")).to_be_visible()
        self.assertEqual(self.get(task)["status"], "requested")

    def test_a_danger_is_not_ended_unseen_and_a_stand_down_can_be_taken_back(self):
        task = self.call("Mill Lane")
        encounter = self.get(task)["encounter"]["reference"]
        self.quartet("encounter", "amend", encounter, "--danger", "a dog")
        page = self.open()
        page.locator("#tasks .reference").click()
        page.get_by_role("button", name="Amend").click()
        page.get_by_label("The scene is safe now").check()
        self.quartet("encounter", "amend", encounter, "--danger", "a knife")
        page.get_by_role("button", name="Save").click()
        expect(page.locator("#question-effect")).to_contain_text("a knife")
        page.get_by_role("button", name="Back").click()
        page.locator("#call-actions").get_by_role("button", name="Stand down").click()
        page.get_by_label("Reason").fill("the wrong call")
        page.locator("#question-confirm").click()
        expect(page.locator("#notice")).to_contain_text("Stood down")
        page.keyboard.press("Escape")
        page.locator("#search").fill("mill lane")
        page.locator("#departed").get_by_role("button").click()
        page.locator("#search").fill("")
        expect(page.locator("#call-facts")).to_contain_text("Stood down: the wrong call")
        page.get_by_role("button", name="Queue again").click()
        page.locator("#question select").select_option("C2")
        page.locator("#question-confirm").click()
        expect(page.locator("#tasks")).to_contain_text(re.compile("C2Mill Lane.*UNSAFE"))

    def test_a_busy_night_fits_a_laptop(self):
        for number in range(20):
            task = self.call(f"Flat 12, {220 + number} Placeholder Avenue, Mockton-on-Sea, ZZ99 1ZZ", "C2")
            if number > 15:
                self.send(f"A{number}", task, "mobile")
        page = self.open()
        page.keyboard.press("F3")
        page.keyboard.type("223 placeholder")
        expect(page.locator("#tasks tr")).to_have_count(1)
        page.keyboard.press("Enter")
        expect(page.locator("#call-facts")).to_contain_text("223 Placeholder")
        for row in (page.locator("#tasks tr").nth(11), page.locator("#units tr").last):
            expect(row).to_be_in_viewport(ratio=1)
        self.assertTrue(page.evaluate("[...document.querySelectorAll('#tasks .place span')].every((one) => one.scrollWidth <= one.clientWidth)"))
        self.assertEqual(page.evaluate("document.documentElement.scrollHeight"), 768)

    def test_a_mistyped_service_does_not_look_quiet(self):
        expect(self.open().locator("#tasks-note")).to_contain_text(f"No call of {self.service} is on record")

    def test_a_revoked_token_ends_the_stream(self):
        name, token = self.token("dispatch")
        self.call("Station Road")
        page = self.open(token)
        self.open_call(page, "Station Road")
        self.quartet("token", "revoke", name)
        expect(page.locator("#sign-in-reason")).to_contain_text("revoked")
        self.assertNotIn("Station Road", page.content())

    def test_axe_finds_nothing_serious(self):
        for number in range(20):
            task = self.call(f"{number} Mill Lane", f"C{number % 4 + 1}")
            if number % 2:
                self.send(f"A{number}", task, "on-scene")
        token = self.token("dispatch", "call-handling")[1]
        for size in [(1920, 1080), (1366, 768), (1024, 768)]:
            page = self.open(token, size=size)
            for step in [
                lambda: page.get_by_role("button", name="Claim C1").first.click(), lambda: self.open_call(page, "0 Mill Lane"),
                lambda: page.get_by_role("button", name="Amend").click(),
                lambda: [page.keyboard.press("Escape"), page.get_by_role("button", name="Patient").click()],
                lambda: [page.keyboard.press("Enter"), expect(page.locator("#question-title")).to_contain_text("Who is")],
                lambda: [page.keyboard.press("Escape"), self.open_call(page, "1 Mill Lane")],
                lambda: page.get_by_role("button", name="Stand down").click(), lambda: [page.keyboard.press(key) for key in ("Escape", "F2")],
                lambda: [page.get_by_role("button", name="Cluster").click(), expect(page.locator(".node").first).to_be_visible()],
            ]:
                step()
                found = [one for one in Axe().run(page).response["violations"] if one["impact"] in ("serious", "critical")]
                self.assertEqual([(one["id"], one["nodes"][0]["html"]) for one in found], [])
            page.close()


class FullBoard(DeskTest):
    def test_a_thousand_calls_are_counted_and_printed(self):
        with concurrent.futures.ThreadPoolExecutor(8) as desks:
            list(desks.map(lambda number: self.call(f"{number} Mill Lane", f"C{number % 2 + 2}"), range(1000)))
        page = self.open()
        expect(page.locator("#counts strong")).to_have_text(["500", "500"])
        expect(page.locator("#tasks")).not_to_contain_text(re.compile("not read yet|not known"))
        for number in range(3):
            self.call(f"Urgent {number}")
            self.measure("a call shows among 1,000", page, "#tasks", f"Urgent {number}")
        page.evaluate("dispatchEvent(new Event('beforeprint'))")
        expect(page.locator("#paper tbody tr")).to_have_count(1003)


class GuardedBoard(DeskTest):
    options = [*DeskTest.options, "--encrypt"]

    def test_a_restricted_call_asks_for_a_reason(self):
        restricted = {"security": [{"system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"}]}
        opened = self.encounter(name=[{"family": "Secret"}], meta=restricted)
        self.call("Canal Walk", encounter=opened["encounter"])
        page = self.open()
        page.get_by_role("button", name=re.compile("^Open .*Canal Walk")).first.click()
        page.get_by_role("button", name="Give a reason to see it").click()
        self.assertNotIn("Secret", page.content())
        page.locator("#question").get_by_label("Reason").fill("crew at the café")
        page.locator("#question-confirm").click()
        expect(page.locator("#call-facts")).to_contain_text("Secret")
        accesses = self.quartet("patient", "accesses", opened["patient"])["accesses"]
        self.assertIn("crew at the café", [access["break_glass"] for access in accesses])
