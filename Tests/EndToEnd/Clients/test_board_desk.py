"""A night without the supplier's own system: the clinician's desk, the pharmacy, paper times, letters, the report."""

import csv
import datetime
import os
import pathlib
import re
import tempfile
import zoneinfo

from desk import EMERGENCY, DeskTest, row
from harness import eventually
from playwright.sync_api import expect

ODS = "https://fhir.nhs.uk/Id/ods-organization-code"


def ago(minutes):
    now = datetime.datetime.now(zoneinfo.ZoneInfo("Europe/London"))
    return (now - datetime.timedelta(minutes=minutes)).replace(second=0, microsecond=0)


def paper_time(moment):
    return {"time": f"{moment:%H:%M}", "day": f"{moment:%d/%m/%Y}"}


class Desk(DeskTest):
    def fill(self, page, button, expected, **fields):
        """Presses a button, fills in its dialog and confirms it, all by keyboard."""
        if button:
            page.get_by_role("button", name=button, exact=True).last.press("Enter")
        expect(page.locator("#question")).to_be_visible()
        for name, value in fields.items():
            field = page.locator(f"#question [name={name}]")
            if value is True:
                field.press("Space")
            elif field.evaluate("field => field.matches('select')"):
                field.press_sequentially(value)
            else:
                field.fill(value)
        self.picture(page, page.locator("#question-title").inner_text().replace("/", " "))
        page.locator("#question-confirm").press("Enter")
        expect(page.locator("#notice, #question-title").filter(has_text=expected).first).to_be_visible()

    def cancel(self, page, entry, expected):
        page.get_by_role("button", name="Cancel one").press("Enter")
        page.locator("#question").get_by_label(entry).press("Space")
        self.fill(page, None, expected, reason="a slip")

    def picture(self, page, name):
        """Saves screenshots in the folder that QUARTET_PICTURES names, if it is set."""
        if folder := os.environ.get("QUARTET_PICTURES"):
            for width, height in [(1920, 1080), (1366, 768)]:
                page.set_viewport_size({"width": width, "height": height})
                page.screenshot(path=f"{folder}/{name}-{width}.png")

    def mirror(self, start):
        """Sends a call as a supplier's system does, and returns its stored name."""
        code = self.service.split("/")[1]
        patient, visit = {"reference": f"Patient/{code}"}, {"reference": f"Encounter/{code}"}
        resources = {
            "Patient": {"name": [{"family": "Testpatient"}], "address": [{"use": "home", "line": ["18 Home Road"]}]},
            "Location": {"description": "Flat 2, Test Court", "telecom": [{"system": "phone", "value": "07700900123"}]},
            "Encounter": {
                "status": "arrived",
                "class": EMERGENCY,
                "subject": patient,
                "period": {"start": start.isoformat()},
                "reasonCode": [{"text": "<b>fever</b>"}],
                "location": [{"location": {"reference": f"Location/{code}"}}],
                "serviceProvider": {"identifier": {"system": ODS, "value": code}},
            },
            "ServiceRequest": {
                "status": "active",
                "intent": "order",
                "priority": "urgent",
                "code": {"text": "home visit"},
                "subject": patient,
                "encounter": visit,
            },
            "DocumentReference": {
                "status": "current",
                "subject": patient,
                "content": [{"attachment": {"title": "Special patient note"}}],
            },
        }
        for kind, fields in resources.items():
            answer = self.request("PUT", f"{kind}/{code}", json={"resourceType": kind, "id": code, **fields})
            self.assertEqual(answer.status_code, 201, answer.text)
        return f"Encounter/{self.get(visit['reference'])['id']}"

    def download_report(self, page):
        self.fill(page, "Report", "Calls of", **paper_time(ago(600)))
        self.picture(page, "figures")
        with page.expect_download() as download:
            page.locator("#question-confirm").press("Enter")
        with open(download.value.path()) as file:
            return list(csv.DictReader(file))

    def test_a_mirrored_call_is_worked_to_its_letter_while_its_supplier_dies(self):
        start = ago(90)
        call = self.mirror(start)
        clinic = ["--nation", "england", "--dos-service", "2000777", "--name", "Clinic"]
        self.quartet("appointment", "publish", *clinic, "--from", ago(-180).isoformat())
        page = self.open(self.token("call-handling", "prescribing", "booking")[1])
        pharmacy = self.new_context().new_page()
        pharmacy.goto(f"{self.server_of('A')}/board")
        pharmacy.get_by_label("Your token").fill(self.token("prescribing")[1])
        pharmacy.keyboard.press("Enter")
        expect(pharmacy.get_by_role("button", name="Pharmacy")).to_be_visible()

        expect(page.locator("#others")).to_contain_text("open request")
        page.locator("#others button").press("Enter")
        for name, text in [("Place", "Test Court"), ("Home", "18 Home Road"), ("Ring", "07700900123")]:
            expect(row(page, name)).to_contain_text(text)
        expect(row(page, "Also")).to_contain_text("home visit, urgent")
        expect(row(page, "Documents")).to_contain_text("1 document")
        self.fill(page, "Visit or other", "is in the queue", label="home visit", priority="Within 2 h")
        page.locator("#call-actions").get_by_role("button", name="Claim").press("Enter")
        expect(row(page, "Now")).to_contain_text(re.compile(r"waited 1.h 3\d.min. You have it"))
        self.fill(page, "Allergy", "allergy is recorded", substance="penicillin")
        expect(row(page, "Allergies")).to_contain_text("penicillin")

        def lose_answer(route):
            route.fetch()
            self.kill("A")
            route.abort()

        page.route("**/$issuePrescription", lose_answer, times=1)
        page.get_by_role("button", name="Prescribe").press("Enter")
        expect(page.locator("#question")).to_contain_text("Allergy: penicillin")
        item = {"medicine": "Testmycin 250mg", "dosage": "one twice a day", "quantity": "14 tablets"}
        self.fill(page, None, "✓ Prescription F123", hasSeen=True, number="F123", prescriber="the duty doctor", **item)
        self.assertEqual(self.get(f"MedicationRequest?encounter={call}")["total"], 1)

        self.fill(pharmacy, "Pharmacy", "Prescription F123", number="f123")
        expect(pharmacy.locator("#question")).to_contain_text(re.compile("Testpatient.*penicillin.*14 tablets"))
        pharmacy.get_by_label("If some is still owed").fill("4")
        self.fill(pharmacy, None, "✓ The dispense of 1 item", pharmacy="FH542")
        self.fill(pharmacy, "Pharmacy", "Prescription F123", number="F123")
        expect(pharmacy.locator("#question")).to_contain_text("Handed over already: 4 tablets")
        self.picture(pharmacy, "part")
        pharmacy.get_by_label("Testmycin").press("Space")
        self.fill(pharmacy, None, "✓ The dispense of 1 item")
        for is_mistake in (True, False):
            self.fill(page, "Book", "Book at england/2000777", id="2000777")
            page.locator("#question select").press("End")
            self.fill(page, None, "is booked")
            expect(row(page, "Also")).to_contain_text("Appointment: booked")
            if is_mistake:
                self.cancel(page, "Appointment: booked", "✓ The booking")
                expect(row(page, "Also")).to_contain_text("Appointment: cancelled")
        self.picture(page, "panel")
        self.fill(page, "Complete", "✓ Completed", outcome="seen at home", ends=True, result="Medicine")
        expect(row(page, "Practice")).to_contain_text("No message")
        self.fill(page, "Tell the practice", "is queued for Z00101", practice="z00101")

        folder = self.enterContext(tempfile.TemporaryDirectory())
        [path] = self.quartet("outbox", "letters", self.service, "--to", folder)["files"]
        letter = self.new_context().new_page()
        letter.goto(pathlib.Path(path).as_uri())
        self.picture(letter, "letter")
        texts = ["To Z00101", "<b>fever</b>", "penicillin", "Testmycin 250mg, completed", "booked", "seen at home"]
        for text in texts:
            expect(letter.locator("body")).to_contain_text(text)
        expect(row(page, "Practice")).to_contain_text("Z00101")
        self.cancel(page, "Allergy: penicillin", "✓ The allergy")
        [correction] = self.quartet("outbox", "letters", self.service, "--to", folder)["files"]
        letter.goto(pathlib.Path(correction).as_uri())
        expect(letter.locator("body")).to_contain_text(f"replaces letter {pathlib.Path(path).stem}")
        expect(letter.locator("body")).not_to_contain_text("penicillin")
        [line] = self.download_report(page)
        expected = {"call": call.split("/")[1], "label": "home visit", "practice_message": "sent"}
        self.assertEqual({name: line[name] for name in expected}, expected)
        end = datetime.datetime.fromisoformat(self.get(f"Task/{line['task']}")["lastModified"])
        self.assertAlmostEqual(int(line["response_seconds"]), (end - start).total_seconds(), delta=1)

    def test_a_paper_job_of_a_busy_unit_is_entered_and_put_right(self):
        self.send("A1", self.call("Canal Walk", "C2"))
        page = self.open()
        start = ago(300)
        self.take(page, "C2", place="Mill Lane", **paper_time(start))
        expect(row(page, "Times")).to_contain_text("The call began")
        expect(page.get_by_role("button", name="Prescribe")).to_have_count(0)

        def after(minutes):
            return paper_time(start + datetime.timedelta(minutes=minutes))

        self.fill(page, "Correct the call's time", "began at", reason="mistyped", **after(60))
        expect(row(page, "Times")).to_contain_text(after(60)["time"])
        expect(page.get_by_role("button", name="Correct the call's time")).to_be_focused()
        for status, minutes in [("sent", 65), ("on", 70), ("conveying", 80), ("clear", 99)]:
            self.fill(page, "Enter a time", f"✓ A1 was {status}", callsign="a1", status=status, **after(minutes))
        self.fill(page, "Withdraw a status", "✓ A1 was not conveying", status="conveying")
        eventually("the job has ended", lambda: "Completed" in row(page, "Now").inner_text())
        self.picture(page, "times")
        job, tonight = self.download_report(page)
        self.assertEqual((job["response_seconds"], job["conveying"], job["task_status"]), ("600", "", "completed"))
        self.assertEqual((tonight["units"], tonight["clear"]), ("A1", ""))
