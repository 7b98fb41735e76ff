import QuartetBase
@testable import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

/// What reaches from one nation's keyspace into another's.
@Suite("Between nations")
struct BorderTests {
  private static let wales = service(.wales, "7A1AU")

  @Test("What another nation's service has taken over is neither asked for again nor forgotten when the encounter ends")
  func workElsewhere() async throws {
    let ward = Ward()
    let (encounter, task) = try await ward.openIncident("C1")
    let taken = try await ward.store.mutualAid(
      MutualAid(task, to: Self.wales, reason: "nearer"), as: ward.request()).result.id
    func ask(_ need: String = "ambulance") -> RequestAmbulance {
      RequestAmbulance(
        for: encounter, from: Ward.ambulance, priority(.england, "C1"), at: R4.Location("by the bandstand"), need: need)
    }
    let close = CloseEncounter(
      encounter, outcome: Coding(system: "http://snomed.info/sct", code: "182992009"), message: .send(to: ["A83008"]))
    func requireHeld(by holder: ResourceID) async throws {
      let second = try await ward.run(ask())
      #expect(second.wasMerged && second.task == holder)
      let early = try await ward.refusal(of: close)
      #expect(early.rule == 6)
      #expect(early.about == ["Task/\(holder)"])
    }
    try await requireHeld(by: taken)
    // Another need is another matter.
    let other = try #require(try await ward.run(ask("specialist-team")).task)
    try await ward.run(StandDown(other, reason: "not needed"))
    // It is found where it went on to, and comes back as a task like any other.
    let scottish = service(.scotland, "SA999")
    let further = try await ward.store.mutualAid(
      MutualAid(taken, to: scottish, reason: "nearer still"), as: ward.request()).result.id
    try await requireHeld(by: further)
    let back = try await ward.store.mutualAid(
      MutualAid(further, to: Ward.ambulance, reason: "free again"), as: ward.request()).result.id
    #expect(try await ward.run(ask()).task == back)
    #expect(try await ward.refusal(of: close).about == ["Task/\(back)"])
    #expect(try await ward.store.check().faults.isEmpty)
    try await ward.run(StandDown(back, reason: "recovered"))
    let again = try await ward.run(ask())
    #expect(!again.wasMerged)
    try await ward.run(StandDown(try #require(again.task), reason: "recovered"))
    try await ward.run(close)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  private static func person(_ id: String, _ name: String) -> JSONValue {
    ["resourceType": "Patient", "id": .string(id), "active": true, "name": [["family": .string(name)]]]
  }

  private static func call(_ id: String, of patient: String) -> JSONValue {
    [
      "resourceType": "Encounter", "id": .string(id), "status": "in-progress", "class": ["code": "VR"],
      "subject": ["reference": .string("Patient/\(patient)")], "period": ["start": "2026-01-10T08:00:00Z"],
    ]
  }

  @Test("Two nations have imported different people under one id: each encounter is its own nation's patient's")
  func namesakes() async throws {
    let ward = Ward()
    try await ward.run(StoreResources(at: .england, [Self.person("p1", "English"), Self.call("c1", of: "p1")]))
    try await ward.run(StoreResources(at: .wales, [Self.person("p1", "Welsh"), Self.call("c2", of: "p1")]))
    let welsh = try #require(ResourceID("p1", at: .wales))
    let everything = try await ward.store.everything(of: #require(ResourceID("c2")))
    #expect(everything.first { $0.type == "Patient" }?.nation == .wales)
    #expect(try await ward.store.encounters(of: welsh).map(\.encounter.text) == ["c2"])
    let unclear = try #require(ResourceID("p1"))
    await #expect(throws: EncounterError.self) { try await ward.store.encounters(of: unclear) }
    await #expect(throws: EncounterError.self) { try await ward.store.read(R4.Patient.self, unclear) }
    // A reference from England would mean the English one.
    let refusal = try await ward.refusal(
      of: OpenEncounter(at: Ward.service111, for: .patient(welsh), R4.Encounter(.virtual)))
    #expect(refusal.code == .conflict)
    #expect(refusal.about == ["Patient/p1"])
  }

  @Test("Nor are encounters of one id, or what goes over a border with one, taken for each other")
  func namesakesOfEncounters() async throws {
    let ward = Ward()
    func note(_ id: String) -> JSONValue {
      [
        "resourceType": "Observation", "id": .string(id), "status": "final", "code": ["text": "x"],
        "encounter": ["reference": "Encounter/c1"],
      ]
    }
    for (nation, name) in [(Nation.england, "English"), (.wales, "Welsh")] {
      try await ward.run(
        StoreResources(at: nation, [Self.person("p1", name), Self.call("c1", of: "p1"), note("o-\(nation)")]))
    }
    let encounter = try #require(ResourceID("c1", at: .england))
    let everything = try await ward.store.everything(of: encounter)
    #expect(everything.filter { $0.type == "Observation" }.map(\.id.text) == ["o-england"])
    // There the ids would mean the Welsh patient and encounter.
    let task = try #require(
      try await ward.run(
        RequestAmbulance(for: encounter, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("here"))).task)
    await #expect(throws: EncounterError.self) {
      try await ward.store.mutualAid(MutualAid(task, to: Self.wales, reason: "nearer"), as: ward.request())
    }
    #expect(try await ward.task(task).status?.isOpen == true)
    let slots = [try await ward.publishSlots(1)[0], try await ward.publishSlots(1, at: .wales)[0]]
    let booked = try await ward.run(BookAppointment(slots[0], for: encounter)).id
    await #expect(throws: EncounterError.self) {
      try await ward.store.rebook(RebookAppointment(booked, to: slots[1], reason: "nearer"), as: ward.request())
    }
    #expect(try await ward.store.read(R4.Appointment.self, booked).resource.status == .booked)
  }

  @Test("A patient who was imported elsewhere keeps no ambulance from being sent over while that nation is silent")
  func silentHome() async throws {
    let ward = Ward()
    try await ward.run(StoreResources(at: .scotland, [Self.person("p9", "Scottish")]))
    let encounter = try await ward.openCall(of: .patient(#require(ResourceID("p9")))).encounter.id
    let task = try #require(
      try await ward.run(
        RequestAmbulance(for: encounter, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("here"))).task)
    ward.keyspace(.scotland).intercept { _ in .refused }
    _ = try await ward.store.mutualAid(MutualAid(task, to: Self.wales, reason: "nearer"), as: ward.request())
    #expect(try await ward.store.dispatchQueue(of: Self.wales).count == 1)
  }

  @Test("A patient who was imported elsewhere is found by an id that does not tell where")
  func importedElsewhere() async throws {
    let ward = Ward()
    try await ward.run(StoreResources(at: .wales, [Self.person("p2", "Llanfiction")]))
    let opened = try await ward.openCall(of: .patient(#require(ResourceID("p2"))))
    let plan = R4.Schedule(dosService: "2000099999", "Walk-in centre")
    let published = try await ward.run(
      PublishSlots(at: .england, of: .new(plan), [SlotTimes(Ward.morning, Ward.morning.minutes(10))]))
    try await ward.run(BookAppointment(published.resources[1].id, for: opened.encounter.id))
    #expect(try await ward.store.check().faults.isEmpty)
    // While no other nation answers, nobody can say that there is no such patient.
    for nation in [Nation.scotland, .wales, .northernIreland] { ward.keyspace(nation).intercept { _ in .refused } }
    let refusal = try await ward.refusal(
      of: OpenEncounter(at: Ward.service111, for: .patient(#require(ResourceID("p3"))), R4.Encounter(.virtual)))
    #expect(refusal.code == .unavailable)
  }

  @Test("A keyspace that does not answer keeps nobody from being found in the others, and that is told")
  func silentNation() async throws {
    let ward = Ward()
    let ada = number("943 476 5919")
    let id = try await ward.run(RegisterPatient(at: .england, R4.Patient(ada, isVerified: true))).id
    ward.keyspace(.wales).intercept { _ in .refused }
    let found = try await ward.store.findPatients(ada)
    #expect(found.patients.map(\.patient) == [id])
    #expect(found.silent == [.wales])
    await #expect(throws: EncounterError.self) { try await ward.store.findPatients(number("9434765870")) }
  }

  @Test("When a hand-over cannot go on for now, its caller is not told that nothing was done")
  func halfWay() async throws {
    let ward = Ward()
    let (_, task) = try await ward.openIncident("C1")
    let request = ward.request()
    let aid = MutualAid(task, to: Self.wales, reason: "nearer")
    ward.keyspace(.wales).intercept { call in if case .write = call { .refused } else { .normal } }
    do {
      _ = try await ward.store.mutualAid(aid, as: request)
      Issue.record("a task was handed over by a keyspace that takes no writes")
    } catch {
      #expect(error.outcome == .unknown)
      #expect(error.code == .unavailable)
    }
    ward.keyspace(.wales).intercept(nil)
    _ = try await ward.store.mutualAid(aid, as: request)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("An ambulance is asked for in the words of the nation's own service")
  func ownPriorities() async throws {
    let ward = Ward()
    let id = try await ward.openCall().encounter.id
    for wrong in [priority(.wales, "purple"), Priority(.selfCare)] {
      let refusal = try await ward.refusal(
        of: RequestAmbulance(for: id, from: Ward.ambulance, wrong, at: R4.Location("by the bandstand")))
      #expect(refusal.path == "priority")
    }
  }

  @Test("The check finds an open task of another nation's ended encounter, and two nations' tasks for one need")
  func checkedWork() async throws {
    let ward = Ward()
    let (encounter, task) = try await ward.openIncident("C1")
    let taken = try await ward.store.mutualAid(
      MutualAid(task, to: Self.wales, reason: "nearer"), as: ward.request()).result.id
    // As if nothing had been handed over.
    let row = try #require(ward.keyspace(.england).rows.first { $0.key == Keys.openWork(encounter) })
    func forget() {
      ward.keyspace(.england).damage([.delete(KeyRange(only: row.key), wantsPrevious: false)])
    }
    func faults() async throws -> [CheckFault] {
      try await ward.store.check().faults.filter { !$0.isNote && $0.about.first == "Task/\(taken)" }
    }
    forget()
    let second = try #require(
      try await ward.run(
        RequestAmbulance(for: encounter, from: Ward.ambulance, priority(.england, "C1"), at: R4.Location("here"))).task)
    #expect(try await faults().map(\.rule) == [4])
    try await ward.run(StandDown(second, reason: "one is enough"))
    #expect(try await faults().isEmpty)
    forget()
    try await ward.run(CancelEncounter(encounter, reason: "hung up"))
    #expect(try await faults().map(\.rule) == [6])
    try await ward.run(StandDown(taken, reason: "hung up"))
    #expect(try await faults().isEmpty)
  }

  @Test("Of one number there is one active record, also where two came with the same id for two nations")
  func oneIDTwice() async throws {
    let ward = Ward()
    var patient = R4.Patient(number("9434765919"), isVerified: true).json
    patient.setMember("id", to: "p1")
    try await ward.run(StoreResources(at: .wales, [patient]))
    for nation in [Nation.england, .scotland] {
      let refusal = try await ward.refusal(of: StoreResources(at: nation, [patient]))
      #expect(refusal.code == .duplicate)
      #expect(refusal.rule == 10)
    }
    #expect(try await ward.store.check().faults.isEmpty)

    let row = try #require(
      ward.keyspace(.england).rows.first { $0.key.bytes.starts(with: Array("un/pid/".utf8)) })
    var claim = try #require(ClaimRow(row.value?.bytes ?? []))
    claim.home = .england
    ward.keyspace(.england).damage([.put(key: row.key, value: Value(claim.bytes), wantsPrevious: false)])
    #expect(try await ward.store.check().faults.filter { !$0.isNote }.map(\.rule) == [10])
  }
}
