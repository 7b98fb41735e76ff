"""The clients fhirpy and fhirclient work through a call, and every answer passes fhirclient's strict models."""

import importlib
import unittest.mock
import uuid

import fhirpy
import requests
from cluster import ClusterTest
from fhirclient import server
from fhirclient.models import encounter, observation, patient, task
from harness import HANG_LIMIT

NHS = "https://fhir.nhs.uk/Id/nhs-number"
OUTCOME = {"system": "https://fhir.nhs.uk/CodeSystem/pathways-dx-codes", "code": "Dx012"}
EMERGENCY = {"system": "http://terminology.hl7.org/CodeSystem/v3-ActCode", "code": "EMER"}


def check(resource):
    """Raises unless the resource, and each one in it, is valid."""
    kind = resource["resourceType"]
    getattr(importlib.import_module(f"fhirclient.models.{kind.lower()}"), kind)(resource, strict=True)


class Clients(ClusterTest):
    def setUp(self):
        self.base = f"http://{self.nodes['england-1']['serve']}/fhir/R4"
        self.answers = []
        send = requests.Session.send

        def recording(session, request, **options):
            answer = send(session, request, **options | {"timeout": HANG_LIMIT})
            self.answers.append(answer)
            return answer

        self.enterContext(unittest.mock.patch.object(requests.Session, "send", recording))

    def tearDown(self):
        self.assertGreater(len(self.answers), 10)
        for answer in self.answers:
            if answer.status_code != 304:
                check(answer.json())

    def work(self, post, subject):
        """Takes a call from its opening to its end. Returns its encounter and its task."""

        def run(path, **values):
            parameters = [{"name": name, member: value} for name, (member, value) in values.items()]
            answer = post(path, {"resourceType": "Parameters", "parameter": parameters}, {"X-Request-ID": str(uuid.uuid4())})
            return {one.pop("name"): one.popitem()[1] for one in answer["parameter"]}

        service, unit = ("valueString", "england/RX6"), ("valueString", "england/RX6/A1")
        opening = ("resource", {"resourceType": "Encounter", "class": EMERGENCY})
        call = run("Encounter/$openEncounter", service=service, patient=("valueReference", {"reference": subject}), encounter=opening)
        call = call["encounter"]["reference"]
        answers = {"resourceType": "QuestionnaireResponse", "status": "completed", "item": [{"linkId": "1", "text": "Awake?"}]}
        run(f"{call}/$recordTriage", response=("resource", answers))
        run(f"{call}/$setDisposition", disposition=("valueCoding", OUTCOME), priority=("valueCode", "C2"))
        place = ("resource", {"resourceType": "Location", "description": "by the bandstand"})
        job = run(f"{call}/$requestAmbulance", service=service, priority=("valueCode", "C2"), location=place)["task"]["reference"]
        lease = run(f"{job}/$claimTask", holder=("valueString", "desk 1"))["lease"]
        run(f"{job}/$allocateUnit", unit=unit, lease=("valueInteger", lease))
        for status in ["mobile", "on-scene", "clear"]:
            run(f"{job}/$updateUnitStatus", unit=unit, status=("valueCode", status))
        run(f"{call}/$closeEncounter", outcome=("valueCoding", OUTCOME), sendTo=("valueString", "A83008"))
        return call, job

    def test_fhirpy(self):
        client = fhirpy.SyncFHIRClient(self.base)
        ada = client.resource("Patient", identifier=[{"system": NHS, "value": "9434765919"}], name=[{"family": "Okafor"}])
        ada.save()
        ada["gender"] = "female"
        ada.save()
        self.assertEqual(ada["meta"]["versionId"], "2")
        self.assertEqual(client.resources("Patient").search(identifier=f"{NHS}|9434765919").get().id, ada.id)

        def post(path, body, headers):
            return fhirpy.SyncFHIRClient(self.base, extra_headers=headers).execute(path, data=body)

        call, job = self.work(post, ada.reference)
        for _ in range(3):
            client.resource("Observation", status="final", code={"text": "pulse"}, subject=ada, encounter={"reference": call}).save()
        findings = client.resources("Observation").search(encounter=call)
        self.assertEqual((len(findings.limit(2).fetch_all()), findings.count()), (3, 3))
        self.assertEqual(client.reference(reference=job).to_resource()["status"], "completed")
        self.assertGreater(len(ada.execute("$everything", method="get")["entry"]), 8)
        with self.assertRaises(fhirpy.base.exceptions.OperationOutcome):
            client.resources("Patient").search(name="Okafor").fetch()

    def test_fhirclient(self):
        store = server.FHIRServer(None, self.base + "/")
        for resource in store.capabilityStatement.rest[0].resource:
            for operation in resource.operation or []:
                if operation.definition.startswith(self.base):
                    store.request_json(operation.definition)
        huw = patient.Patient(patient.Patient({"name": [{"family": "Rees"}]}).create(store))

        def post(path, body, headers):
            return store.session.post(f"{self.base}/{path}", json=body, headers=headers).json()

        call, job = self.work(post, f"Patient/{huw.id}")
        pulse = {"status": "preliminary", "code": {"text": "pulse"}, "subject": {"reference": f"Patient/{huw.id}"}}
        pulse = observation.Observation(observation.Observation(pulse).create(store))
        pulse.status = "final"
        self.assertEqual(pulse.update(store)["meta"]["versionId"], "2")
        self.assertEqual(task.Task.read_from(job, store).status, "completed")
        found = list(encounter.Encounter.where({"patient": huw.id}).perform_resources_iter(store))
        self.assertEqual([f"Encounter/{one.id}" for one in found], [call])
        self.assertGreater(store.request_json(f"{job}/_history")["total"], 5)
        store.request_json(f"{call}/$everything")
        self.quartet("encounters", "check")
