"""An outside validator accepts the OpenAPI document, and every example in it runs."""

import copy
import json
import uuid

import openapi_schema_validator
import openapi_spec_validator
import requests
from cluster import ClusterTest

FHIR = "application/fhir+json"


class OpenAPI(ClusterTest):
    def setUp(self):
        self.document = requests.get(f"http://{self.nodes['england-1']['serve']}/fhir/R4/openapi.json").json()
        self.examples = {
            item["post"]["operationId"]: (path, item["post"])
            for path, item in self.document["paths"].items()
            if "example" in item.get("post", {}).get("requestBody", {}).get("content", {}).get(FHIR, {})
        }
        self.unrun = set(self.examples)
        self.lease = None

    def check(self, value, content):
        openapi_schema_validator.OAS30Validator({**content[FHIR]["schema"], "components": self.document["components"]}).validate(value)

    def run_example(self, name, on="", *others, **changes):
        """Sends an example with real ids and the last lease, and returns the references of its answer."""
        path, route = self.examples[name]
        text = json.dumps(route["requestBody"]["content"][FHIR]["example"])
        for reference in others:
            text = text.replace(f'"{reference.split("/")[0]}/ID"', f'"{reference}"')
        body = json.loads(text)
        for parameter in body.get("parameter", []):
            member = next(key for key in parameter if key != "name")
            parameter[member] = {"lease": self.lease, **changes}.get(parameter["name"], parameter[member])
        self.check(body, route["requestBody"]["content"])
        url = self.document["servers"][0]["url"] + path.replace("{id}", on.split("/")[-1])
        answer = requests.post(url, json=body, headers={"X-Request-ID": str(uuid.uuid4())})
        self.assertIn(answer.status_code, (200, 201), f"{name}: {answer.text}")
        self.check(answer.json(), next(iter(route["responses"].values()))["content"])
        if not changes:
            self.unrun.discard(name)
        results = answer.json().get("parameter", [])
        self.lease = next((one["valueInteger"] for one in results if one["name"] == "lease"), self.lease)
        references = [one["valueReference"]["reference"] for one in results if "valueReference" in one]
        return {reference.split("/")[0]: reference for reference in reversed(references)}

    def test_the_document_is_valid(self):
        openapi_spec_validator.validate(copy.deepcopy(self.document))
        self.assertIn("amber", self.document["components"]["schemas"]["priority-scotland"]["enum"])

    def test_an_error_fits_its_schema(self):
        answer = requests.get(self.document["servers"][0]["url"] + "/Patient/none")
        self.check(answer.json(), self.document["components"]["responses"]["Failure"]["content"])

    def test_every_example_runs(self):
        run = self.run_example
        patient = run("registerPatient")["Patient"]
        run("amendPatient", patient)
        run("match")
        run("correctNumber", patient)
        for kind in ("Patient", "Encounter", "Observation", "Condition", "Procedure", "AllergyIntolerance"):
            run(f"create{kind}", "", patient)
        run("endAllergy", run("recordAllergy", patient)["AllergyIntolerance"])
        duplicate = run("openEncounter")
        run("mergePatients", duplicate["Patient"], patient)
        run("markEnteredInError", duplicate["Encounter"])

        call = run("takeCall")["Encounter"]
        run("linkPatient", call, patient)
        for name in ("finishLink", "amendEncounter", "recordTriage", "setDisposition", "moveEncounter", "transferCare"):
            run(name, call)
        task = run("requestAmbulance", call)["Task"]
        for name in ("upgradePriority", "downgradePriority", "claimTask", "releaseTask", "claimTask", "allocateUnit", "updateUnitStatus", "withdrawUnitStatus", "rejectTask"):
            run(name, task)
        run("standDown", run("mutualAid", task)["Task"])
        callback = run("requestCallback", call)["Task"]
        for name in ("moveCallback", "claimCallback", "putBackCallback", "claimCallback", "completeCallback"):
            run(name, callback)
        run("cancelCallback", run("requestCallback", call)["Task"])

        slot = run("publishSlots")["Slot"]
        later = run("publishSlots", times={"start": "2099-01-11T09:30:00Z", "end": "2099-01-11T09:45:00Z"})["Slot"]
        moved = run("rebookAppointment", run("bookAppointment", slot, call)["Appointment"], later)["Appointment"]
        run("cancelAppointment", moved)
        run("withdrawSlot", later)
        run("markAttendance", run("bookAppointment", slot, call)["Appointment"])

        dispensed = run("recordDispense", run("issuePrescription", call)["MedicationRequest"])
        run("voidDispense", dispensed["MedicationDispense"])
        run("recordSupply", "", call)
        run("correctEncounter", call)
        for name, number in (("cancelItem", "12345678901"), ("cancelPrescription", "12345678902")):
            run(name, run("issuePrescription", call, form="paper", number=number)["MedicationRequest"])
        message = run("closeEncounter", call)["Communication"]
        for name in ("claimMessage", "putBackMessage", "claimMessage", "acknowledgeMessage"):
            run(name, message)
        run("cancelEncounter", run("reopenEncounter", call)["Encounter"])
        outbox = requests.get(self.document["servers"][0]["url"] + "/Communication?outbox=england/eps").json()
        run("giveUpMessage", outbox["entry"][0]["resource"]["id"])
        self.assertEqual(self.unrun, set())
