import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

/// Tests that resources in the formats of other systems appear in the lists that staff work from.
@Suite("Everything open stands in its list")
struct ListingTests {
  private let ward = Ward()

  private func store(_ resources: JSONValue..., replaces: Bool = false) async throws {
    try await ward.run(StoreResources(at: .england, resources, replaces: replaces))
  }

  private func encounter(_ id: String, _ start: String?, service: String = "X26") -> JSONValue {
    .object(present: [
      "resourceType": "Encounter", "id": .string(id), "status": "in-progress", "class": ["code": "VR"],
      "subject": ["reference": "Patient/p"], "period": start.map { ["start": .string($0)] },
      "serviceProvider": .organisation(service),
    ])
  }

  private func delete(_ keys: [Key]) {
    ward.keyspace(.england).damage(keys.map { .delete(KeyRange(only: $0), wantsPrevious: false) })
  }

  private func untold() -> [Key] {
    ward.keyspace(.england).rows.filter { $0.value?.bytes == IndexEntry.untold.serialized() }.map(\.key)
  }

  private func open() async throws -> [String] {
    try await ward.store.openEncounters(at: Ward.service111).map(\.encounter.text)
  }

  // MARK: Encounters

  @Test("Encounters with a partial start stand behind the exact ones of the same time, those without one last")
  func partialStarts() async throws {
    try await store(
      encounter("none", nil), encounter("year", "2025"), encounter("month", "2025-12"), encounter("day", "2025-12-31"),
      encounter("exact", "2025-12-31T10:00:00Z"), encounter("next", "2026-01-01T00:00:00Z"),
      encounter("old", "1969-05-01T10:00:00Z"))
    let open = try await ward.store.openEncounters(at: Ward.service111)
    #expect(open.map(\.encounter.text) == ["old", "exact", "day", "month", "year", "next", "none"])
    #expect(open.map(\.isStartKnown) == [false, true, false, false, false, true, false])
    #expect(
      open.map(\.partialStart) == ["1969-05-01T10:00:00Z", nil, "2025-12-31", "2025-12", "2025", nil, nil])
    #expect(open[2].start == instant("2025-12-31T00:00:00Z"))
    let history = try await ward.store.encounters(of: try #require(ResourceID("p")))
    #expect(history.map(\.encounter.text) == ["next", "exact", "day", "month", "year", "old", "none"])
    #expect(history.allSatisfy { $0.status == .inProgress })
    #expect(try await ward.store.check().isClean)
  }

  @Test("A service is found by its code in any letter case, with blanks, and under the system as BaRS writes it")
  func serviceCodes() async throws {
    var other = encounter("b", "2026-01-02T10:00:00Z")
    other.setMember(
      "serviceProvider",
      to: ["identifier": ["system": "https://fhir.nhs.uk/id/ods-organization-code", "value": "X26"]])
    try await store(encounter("a", "2026-01-01T10:00:00Z", service: " x26 "), other)
    #expect(try await open() == ["a", "b"])
    #expect(Service(.england, "x26") == Ward.service111)
    #expect(try await ward.store.check().isClean)
  }

  @Test("The check names what an older program stored; a rebuild, a change or another import lists it")
  func storedBefore() async throws {
    let mends: [(ListingTests) async throws -> Void] = [
      { _ = try await $0.ward.store.rebuildIndexes() },
      { try await $0.ward.run(MoveEncounter(try #require(ResourceID("a", at: .england)), .leave)) },
      { try await $0.store($0.encounter("a", "2026-01")) },
    ]
    for mend in mends {
      let tests = ListingTests()
      try await tests.store(tests.encounter("a", "2026-01"))
      let keys = tests.untold()
      #expect(keys.count == 2)
      tests.delete(keys)
      #expect(try await tests.open() == [])
      let faults = try await tests.ward.store.check().faults.filter { !$0.isNote }
      #expect(faults.map(\.about) == [["Encounter/a"], ["Encounter/a"]])
      try await mend(tests)
      #expect(try await tests.open() == ["a"])
      #expect(try await tests.ward.store.check().isClean)
    }
  }

  @Test("An encounter that an older program has closed is not listed, although its row is there")
  func closedByOlderProgram() async throws {
    try await store(encounter("a", "2026-01"), encounter("b", "2026-01"))
    let rows = ward.keyspace(.england).rows.filter { untold().contains($0.key) }
    try await ward.run(CancelEncounter(try #require(ResourceID("a", at: .england)), reason: "hung up"))
    ward.keyspace(.england).damage(rows.map { .put(key: $0.key, value: $0.value ?? Value([]), wantsPrevious: false) })
    #expect(try await open() == ["b"])
    let history = try await ward.store.encounters(of: try #require(ResourceID("p")))
    #expect(history.map(\.status) == [.cancelled, .inProgress])
  }

  // MARK: Tasks

  private func task(
    _ id: String, _ priority: JSONValue? = ["coding": [.coding(Vocabulary.ambulancePriority, "C1")]],
    service: String = "RX6", with members: JSONValue = ["executionPeriod": ["start": "2026-01-10T08:00:00Z"]]
  ) -> JSONValue {
    func input(_ name: String, _ member: String, _ value: JSONValue) -> JSONValue {
      .object([JSONMember("type", .concept(Vocabulary.taskInput, name)), JSONMember(member, value)])
    }
    var json: JSONValue = [
      "resourceType": "Task", "id": .string(id), "status": "requested", "intent": "order",
      "code": .concept(Vocabulary.taskKind, "dispatch"),
    ]
    var inputs = [input("service", "valueIdentifier", .identifier(Vocabulary.odsCode, service))]
    if let priority { inputs.append(input("priority", "valueCodeableConcept", priority)) }
    json.setMember("input", to: .array(inputs))
    for member in members.members ?? [] { json.setMember(member.name, to: member.value) }
    return json
  }

  @Test("An ambulance without a rank, a start or a code in upper case is in the queue, also for older programs")
  func ambulances() async throws {
    let since: JSONValue = ["authoredOn": "2026-01-10T09:00:00Z"]
    try await store(
      task("rank"), task("lower", ["coding": [.coding(Vocabulary.ambulancePriority, "c2")]], service: "rx6"),
      task("start", with: since), task("fhir", nil, with: ["priority": "asap", "authoredOn": "2026-01-10T09:00:00Z"]))
    let queue = try await ward.store.dispatchQueue(of: Ward.ambulance)
    #expect(queue.map(\.task.text) == ["rank", "start", "lower", "fhir"])
    #expect(queue.map(\.rank) == [0, 0, 2, 3])
    #expect(queue[1].clockStart == instant("2026-01-10T09:00:00Z"))
    #expect(queue.allSatisfy { $0.isRankKnown && $0.isStartKnown })
    // The derived values must be stored in the resource. Older releases compute index rows only from explicit values,
    // and their lists read only those rows.
    #expect(untold().isEmpty)
    let body = try #require(ward.keyspace(.england).rows.first { $0.key == Keys.body("Task", queue[2].task) }?.json)
    #expect(body["input"]?[0]?["valueIdentifier"]?["value"] == "RX6")
    #expect(body["input"]?[1]?["valueCodeableConcept"]?.code(in: Vocabulary.rank) == "2")
    try await ward.dispatch(unit("a1"), to: queue[2].task)
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).count == 3)
    #expect(try await ward.store.task(of: unit("A1")) == queue[2].task)
    #expect(try await ward.store.check().isClean)
  }

  @Test("An ambulance of unknown urgency comes last, one that waits since an unknown time last of its rank")
  func unknownAmbulances() async throws {
    try await store(
      task("u", nil), task("t", with: .object([])), task("d", with: ["executionPeriod": ["start": "2026-01-10"]]),
      task("k"))
    let queue = try await ward.store.dispatchQueue(of: Ward.ambulance)
    #expect(queue.map(\.task.text) == ["k", "d", "t", "u"])
    #expect(queue.map(\.isRankKnown) == [true, true, true, false])
    #expect(queue.map(\.isStartKnown) == [true, false, false, true])
    let last = try #require(queue.last).task
    try await ward.run(UpgradePriority(of: last, to: priority(.england, "C1"), reason: "worse"))
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.task.text) == ["k", "u", "d", "t"])
    try await ward.dispatch(unit("A1"), to: queue[2].task)
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.task.text) == ["k", "u", "d"])
    #expect(try await ward.store.check().isClean)
  }

  @Test("An ambulance that an older program stored without a rank is listed after a rebuild, and can be claimed before")
  func ambulanceStoredBefore() async throws {
    try await store(task("a"))
    let id = try #require(ResourceID("a", at: .england))
    let sent = task("a")
    let before = ward.keyspace(.england).rows
    let index = IndexEntries(home: .england, secrets: ward.store.context.secrets)
    // Recreate what an older release would have stored: the task exactly as sent, without any queue rows.
    delete(before.map(\.key).filter { $0.bytes.starts(with: Array("q/".utf8)) })
    ward.keyspace(.england).damage([
      .put(key: Keys.body("Task", id), value: Value(sent.serialized()), wantsPrevious: false)
    ])
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).isEmpty)
    #expect(try await ward.store.check().faults.contains { $0.rule == 4 && $0.about == ["Task/a"] })
    _ = try await ward.store.rebuildIndexes()
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.task) == [id])
    #expect(index.of("Task", id, sent).contains { $0.isUntold })
    delete(untold())
    try await ward.run(ClaimTask(id, holder: "desk 1"))
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.lease?.holder) == ["desk 1"])
    #expect(untold().isEmpty)
  }

  @Test("An open task that no queue can hold is named by the check")
  func withoutService() async throws {
    var json = task("a")
    json.setMember("input", to: nil)
    try await store(json)
    #expect(try await ward.store.check().faults.filter { !$0.isNote }.map(\.about) == [["Task/a"]])
  }

  // MARK: Prescriptions

  @Test("Prescriptions without a time, or with a date alone, are in the pharmacy's list")
  func prescriptions() async throws {
    func item(_ id: String, _ authored: String?, _ pharmacy: String = "FA565") -> JSONValue {
      .object(present: [
        "resourceType": "MedicationRequest", "id": .string(id), "status": "active", "intent": "order",
        "authoredOn": authored.map { .string($0) }, "dispenseRequest": ["performer": .organisation(pharmacy)],
      ])
    }
    try await store(
      item("none", nil), item("day", "2026-01-10"), item("exact", "2026-01-10T08:00:00Z"),
      item("lower", "2026-01-09T08:00:00Z", "fa565"))
    let found = try await ward.store.prescriptions(forPharmacy: "fa565", issuedIn: .england)
    #expect(found.map(\.item.text) == ["exact", "day", "lower", "none"])
    #expect(found.map(\.isIssueKnown) == [true, false, true, false])
    #expect(found.map(\.partialIssue) == [nil, "2026-01-10", nil, nil])
    try await ward.run(RecordDispense(found[3].item, by: "fa565"))
    let given = try await ward.store.prescriptions(forPharmacy: "FA565", issuedIn: .england)
    #expect(given.map(\.status) == [.active, .active, .active, .completed])
    #expect(try await ward.store.check().isClean)
  }

  // MARK: Slots

  private func slots(of service: String) async throws -> [String] {
    try await ward.store.slots(
      ofService: service, at: .england, from: Ward.morning, before: Ward.morning.hours(24)
    ).map(\.slot.text)
  }

  private func slot(_ id: String, _ schedule: String, status: String = "free") -> JSONValue {
    [
      "resourceType": "Slot", "id": .string(id), "status": .string(status),
      "schedule": ["reference": .string("Schedule/\(schedule)")], "start": "2026-01-10T10:00:00.000+00:00",
      "end": "2026-01-10T10:15:00.000+00:00",
    ]
  }

  private func schedule(_ id: String, _ actor: JSONValue) -> JSONValue {
    ["resourceType": "Schedule", "id": .string(id), "actor": [["reference": "Practitioner/x"], actor]]
  }

  @Test("Slots are found by the service that their schedule names, directly or through its record")
  func slotsOfOthers() async throws {
    try await store(
      [
        "resourceType": "HealthcareService", "id": "hs-1",
        "identifier": [["system": "http://fhir.nhs.uk/Id/dos-service-id", "value": "111111111"]],
      ],
      [
        "resourceType": "HealthcareService", "id": "hs-2",
        "identifier": [["system": "https://system.supplier.co.uk/Services", "value": "100"]],
      ],
      schedule("s1", ["reference": "HealthcareService/hs-1"]))
    try await store(
      schedule("s2", ["reference": "HealthcareService/hs-2"]),
      schedule("s3", ["identifier": .identifier(Vocabulary.dosServiceID, "2000001")]), slot("c", "s3"))
    try await store(slot("a", "s1"), slot("b", "s2"))
    #expect(try await slots(of: "111111111") == ["a"])
    #expect(try await slots(of: "hs-2") == ["b"])
    #expect(try await slots(of: "2000001") == ["c"])
    #expect(try await slots(of: "100") == [])
    let before = ward.keyspace(.england).rows.filter { $0.key.bytes.starts(with: Array("r/".utf8)) }
    try await store(slot("a", "s1"), slot("b", "s2"), slot("c", "s3"))
    #expect(ward.keyspace(.england).rows.filter { $0.key.bytes.starts(with: Array("r/".utf8)) } == before)
    let call = try await ward.openCall().encounter.id
    try await ward.run(BookAppointment(try #require(ResourceID("a", at: .england)), for: call))
    #expect(try await slots(of: "111111111") == [])
    #expect(try await ward.store.check().isClean)
  }

  @Test("A free slot that an older program stored is named by the check, and listed when it is stored again")
  func slotsStoredBefore() async throws {
    try await store(slot("a", "s"))
    #expect(try await ward.store.check().faults.contains { $0.isNote && $0.about == ["Slot/a"] })
    try await store(schedule("s", ["identifier": .identifier(Vocabulary.dosServiceID, "2000001")]))
    try await store(slot("a", "s"))
    #expect(try await slots(of: "2000001") == ["a"])
    #expect(try await ward.store.check().isClean)
  }
}
