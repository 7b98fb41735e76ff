import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetEncounters

@Suite("A desk decides on the rows that it remembers")
struct WaitTests {
  private let ward = Ward()

  private func desk() -> EncounterStore<MemoryKeyspace> { EncounterStore(clock: { Ward.now }, keyspace: ward.keyspace) }

  /// Runs the operation, and returns its requests to England's keyspace: `r` for each read, and `w` for each write.
  private func asked(_ work: some EncounterOperation, at desk: EncounterStore<MemoryKeyspace>) async throws -> String {
    _ = try await desk.clusterTime(of: .england)
    let calls = Mutex("")
    ward.keyspace(.england).intercept { call in
      calls.withLock { $0 += { if case .write = call { "w" } else { "r" } }() }
      return .normal
    }
    defer { ward.keyspace(.england).intercept(nil) }
    try await desk.perform(work, as: ward.request())
    return calls.withLock { $0 }
  }

  private func ambulance(_ encounter: ResourceID) -> RequestAmbulance {
    RequestAmbulance(
      for: encounter, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("by the bandstand"))
  }

  @Test("It waits once for what it has just touched, and twice otherwise")
  func waits() async throws {
    // A service's first two tasks also check that it exists.
    _ = try await ward.openIncident()
    let (_, task) = try await ward.openIncident()
    // The read looks for an ended task whose wait the new one keeps.
    #expect(try await asked(ambulance(ward.openCall().encounter.id), at: ward.store) == "rw")
    let dispatcher = desk()
    #expect(try await asked(ClaimTask(task, holder: "desk 1"), at: dispatcher) == "rw")
    #expect(try await asked(AllocateUnit(unit("A1"), to: task, lease: 1), at: dispatcher) == "w")
    #expect(try await asked(UpdateUnitStatus(unit("A1"), on: task, .mobile), at: dispatcher) == "w")
    try await dispatcher.perform(UpdateUnitStatus(unit("A1"), on: task, .onScene), as: ward.request())
    #expect(try await asked(UpdateUnitStatus(unit("A1"), on: task, .clear), at: dispatcher) == "rw")
    #expect(try await asked(CancelEncounter(ward.openCall().encounter.id, reason: "hung up"), at: desk()) == "rwr")
    let call = try await ward.openCall().encounter.id
    let disposing = SetDisposition(call, Ward.triage, priority: priority(.england, "C2"))
    #expect(try await asked(disposing, at: ward.store) == "w")
    #expect(try await asked(disposing, at: desk()) == "rw")
    let answers = R4.QuestionnaireResponse([]).with([
      "subject": try #require(try await ward.encounter(call).json["subject"])
    ])
    #expect(try await asked(RecordTriage(call, answers), at: desk()) == "rw")
    _ = try await ward.store.context.allowingEachRead(.seconds(600)).sealIndexKeys()
    _ = try await ward.store.findPatients(number("9434765870"))
    let patient = R4.Patient(number("9434765919"), isVerified: true)
    let opening = OpenEncounter(at: Ward.service111, for: .new(patient), R4.Encounter(.virtual))
    #expect(try await asked(opening, at: ward.store) == "rrw")
    #expect(
      try await asked(TakeCall(at: Ward.service111, about: R4.Patient(unknown: nil), opening.encounter), at: ward.store)
        == "w")
  }

  @Test("Rows that another desk has changed give neither a wrong success nor a wrong refusal")
  func outOfDate() async throws {
    let (_, task) = try await ward.openIncident()
    let other = desk()
    try await other.perform(ClaimTask(task, holder: "desk 2"), as: ward.request())
    #expect(try await ward.refusal(of: ClaimTask(task, holder: "desk 1")).outcome == .notApplied)
    #expect(try await ward.task(task).lease?.number == 1)
    try await other.perform(ReleaseTask(task, lease: 1), as: ward.request())
    #expect(try await asked(ClaimTask(task, holder: "desk 1"), at: ward.store) == "rw")
  }

  @Test("A row that was taken for absent is found")
  func wrongGuess() async throws {
    let encounter = try await ward.openCall().encounter.id
    let task = try #require(try await desk().perform(ambulance(encounter), as: ward.request()).result.task)
    let second = try await ward.run(ambulance(encounter))
    #expect(second.wasMerged && second.task == task)
    let other = desk()
    let claim = try await other.perform(ClaimTask(task, holder: "desk 2"), as: ward.request()).result
    try await other.perform(AllocateUnit(unit("A-1"), to: task, lease: claim.lease), as: ward.request())
    let next = try await ward.openIncident().task
    let lease = try await ward.run(ClaimTask(next, holder: "desk 1")).lease
    #expect(try await ward.refusal(of: AllocateUnit(unit("A1"), to: next, lease: lease)).rule == 1)
  }

  @Test("Ids of one minute begin alike, but for those that older programs compute")
  func ids() async throws {
    func open(_ subject: OpenEncounter.Subject, _ id: Identifier) async throws -> Opened {
      let opening = OpenEncounter(at: Ward.service111, for: subject, R4.Encounter(.virtual))
      return try await ward.store.perform(opening, as: ward.request(id: id)).result
    }
    let request = Identifier.random(inMinute: 1)
    let first = try await open(.new(R4.Patient(unknown: nil)), request)
    #expect(first.patient == ResourceID(home: .england, request: request, role: "patient"))
    #expect(first.encounter.id == ResourceID(home: .england, request: request, role: "encounter"))
    let later = try await open(.patient(first.patient), .random(inMinute: 1)).encounter.id
    #expect(later.text.hasPrefix("e-aaaab") && later.isMadeHere)
    let chosen = Identifier(high: 1, low: 2)
    #expect(
      try await open(.patient(first.patient), chosen).encounter.id
        == ResourceID(home: .england, request: chosen, role: "encounter"))
    #expect(Identifier.random().minute != nil)
  }
}
