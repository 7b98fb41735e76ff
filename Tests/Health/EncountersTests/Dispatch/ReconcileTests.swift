import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

@Suite("Work that spans transactions completes from stored state")
struct ReconcileTests {
  private let ward = Ward()
  private let call: ResourceID
  private let task: ResourceID

  init() async throws {
    let incident = try await ward.openIncident("C3")
    call = incident.encounter
    task = try await ward.store.mutualAid(
      MutualAid(incident.task, to: Ward.welsh, reason: "nearer"), as: ward.request()
    )
    .result.id
  }

  private var upgrade: SetDisposition { SetDisposition(call, Ward.triage, priority: priority(.england, "C1")) }

  /// Commits in England, while Wales is unreachable.
  private func interrupted(_ work: some EncounterOperation, id: Identifier = .random()) async throws {
    ward.silence(.wales)
    defer { ward.keyspace(.wales).intercept(nil) }
    try await ward.perform(work, id: id)
  }

  private func reconcile(with store: EncounterStore<some KeyValueStore>) async -> Int {
    var reconciler = TaskReconciler(store.context, in: .wales, as: Ward.agent)
    return await reconciler.run(timeout: .seconds(600)).repaired
  }

  private func place() async throws -> String? {
    try await ward.store.places(of: [task], in: .wales, timeout: .seconds(600))[task]
  }

  private func notes(rule: Int) async throws -> Int { try await ward.store.check().faults.count { $0.rule == rule } }

  @Test("The most urgent pending upgrade is applied once, also with a unit on the task, and a later downgrade stands")
  func downgradeStands() async throws {
    try await ward.dispatch(unit("A1", of: Ward.welsh), to: task)
    try await interrupted(upgrade)
    let source = Identifier.random()
    try await interrupted(SetDisposition(call, Ward.triage, priority: priority(.england, "C2")), id: source)
    #expect(try await notes(rule: 19) > 0)
    #expect(await reconcile(with: ward.store) == 1)
    #expect(try await ward.task(task).priorityCode == "C1")
    #expect(
      try await ward.store.context.within(.seconds(600)).records(thatWrote: "Task", task).last?.correlation == source)
    try await ward.run(DowngradePriority(of: task, to: priority(.wales, "green"), reason: "reviewed"))
    let rows = ward.keyspaces.map(\.rows)
    #expect(await reconcile(with: ward.store) == 0 && ward.keyspaces.map(\.rows) == rows)
    #expect(try await ward.perform(AmendEncounter(call, note: "rang again")).codes == [.tellCrew])
    #expect(try await ward.task(task).priorityCode == "green")
    #expect(try await notes(rule: 19) == 0)
  }

  @Test("An allocation first gets the call's changes, or afterwards if it expects a version", arguments: [false, true])
  func atPointOfUse(expectsVersion: Bool) async throws {
    let claim = try await ward.run(ClaimTask(task, holder: "desk 1"))
    try await interrupted(AmendEncounter(call, location: R4.Location("2 Second Street"), scene: .danger("knife")))
    let sent = try await ward.store.perform(
      AllocateUnit(unit("A1", of: Ward.welsh), to: task, lease: claim.lease),
      as: ward.request(expecting: expectsVersion ? claim.item.version : nil))
    #expect(sent.codes == (expectsVersion ? [.taskChanged] : [.unsafeScene, .taskChanged]))
    #expect(try await place() == "UNSAFE SCENE (knife): 2 Second Street")
  }

  @Test("A stand-down does not pass over a stored change", arguments: [false, true])
  func standDown(expectsVersion: Bool) async throws {
    let claim = try await ward.run(ClaimTask(task, holder: "desk 1"))
    try await interrupted(SetDisposition(call, Ward.triage, priority: priority(.england, "C1")))
    let request = ward.request(expecting: expectsVersion ? claim.item.version : nil)
    let ended = try? await ward.store.perform(StandDown(task, reason: "no longer needed"), as: request)
    #expect(ended?.codes == (expectsVersion ? nil : [.taskChanged]))
    #expect(try await ward.task(task).status?.isOpen == expectsVersion)
  }

  @Test("Nothing is copied from a stale read, and the claim goes ahead with a warning")
  func staleCall() async throws {
    try await ward.run(AmendEncounter(call, location: R4.Location("2 Second Street"), scene: .safe))
    let desk = ward.desk(withoutMajority: .england)
    try await ward.run(AmendEncounter(call, scene: .danger("knife")))
    #expect(await reconcile(with: desk) == 0)
    #expect(try await desk.perform(ClaimTask(task, holder: "desk 1"), as: ward.request()).codes == [.unchecked])
    #expect(try await place() == "UNSAFE SCENE (knife): 2 Second Street")
  }

  @Test("A server that read an older state does not overwrite a newer one")
  func concurrentServers() async throws {
    try await interrupted(AmendEncounter(call, scene: .danger("dog")))
    ward.keyspace(.wales).intercept { [ward, call] asked in
      guard case .write = asked else { return .normal }
      ward.keyspace(.wales).intercept(nil)
      _ = try? await ward.run(AmendEncounter(call, scene: .danger("knife")))
      return .normal
    }
    _ = await reconcile(with: ward.store)
    #expect(try await ward.task(task).danger?.text == "dog; knife")
  }

  @Test("An amendment that changes nothing delivers an earlier one")
  func repeatedAmendment() async throws {
    try await interrupted(AmendEncounter(call, scene: .danger("dog")))
    #expect(try await ward.perform(AmendEncounter(call, scene: .danger("dog"))).codes == [])
    #expect(try await ward.task(task).danger?.text == "dog")
  }

  @Test("One transaction stands a duplicate down and joins it, unless the patient would be left without a task")
  func joinInOneNation() async throws {
    let kept = try await ward.openIncident("C3")
    let second = try await ward.openIncident("C1")
    try await ward.run(AmendEncounter(second.encounter, complaint: "stabbed", scene: .danger("knife")))
    var joining = CancelEncounter(second.encounter, reason: "same", duplicateOf: try await ward.openCall().encounter.id)
    joining.standsDown = true
    #expect(try await ward.refusal(of: joining).code == .conflict)
    joining.duplicateOf = kept.encounter
    let backup = try await ward.run(
      RequestAmbulance(
        for: second.encounter, from: Ward.ambulance, priority(.england, "C1"), at: R4.Location("by the bandstand"),
        need: "backup"))
    #expect(try await ward.refusal(of: joining).code == .conflict)
    let ended = try await ward.perform(StandDown(#require(backup.task), reason: "one will do"))
    #expect(ended.named(by: .taskStands) == ["Task/\(second.task)"])
    let records = ward.rows("rq/").count
    try await ward.perform(joining, role: "dispatch")
    #expect(ward.rows("rq/").count == records + 1)
    #expect(
      try await ward.store.dispatchQueue(of: Ward.ambulance).map { "\($0.task) \($0.priorityCode)" } == [
        "\(kept.task) C1"
      ])
    #expect(try await ward.task(kept.task).danger?.text == "knife")
    let joined = try await ward.encounter(kept.encounter)
    #expect(joined.notes.count == 1 && joined.duplicatePatients.count == 1)
    try await ward.perform(ReopenEncounter(second.encounter), role: "dispatch")
    let separated = try await ward.encounter(kept.encounter)
    #expect(separated.notes.count == 2 && separated.duplicatePatients.isEmpty)
    #expect(try await ward.store.check().isClean)
  }

  @Test("Joining a call whose units have left the scene warns")
  func joinAfterDeparture() async throws {
    let kept = try await ward.openIncident()
    try await ward.dispatch(unit("A1"), to: kept.task)
    for status in [UnitStatus.mobile, .onScene, .conveying] {
      try await ward.run(UpdateUnitStatus(unit("A1"), on: kept.task, status))
      var joining = CancelEncounter(
        try await ward.openIncident().encounter, reason: "same", duplicateOf: kept.encounter)
      joining.standsDown = true
      #expect(try await ward.perform(joining).codes.contains(.belowTriage) == (status == .conveying))
    }
  }

  @Test("A task that returns to its call's nation gets what it missed")
  func returned() async throws {
    try await interrupted(AmendEncounter(call, scene: .danger("dog")))
    let back = try await ward.store.mutualAid(MutualAid(task, to: Ward.ambulance, reason: "busy"), as: ward.request())
    try await ward.run(ClaimTask(back.result.id, holder: "desk 1"))
    #expect(try await ward.task(back.result.id).danger?.text == "dog")
    try await ward.run(AmendEncounter(call, location: R4.Location("2 Second Street")))
    #expect(try await notes(rule: 19) == 0)
  }

  @Test("A new request resumes a join across nations, and only once")
  func joinAcrossNations() async throws {
    let second = try await ward.openCall(at: Ward.welsh).encounter.id
    try await ward.run(AmendEncounter(second, complaint: "stabbed", scene: .danger("knife")))
    let joining = CancelEncounter(second, reason: "same", duplicateOf: call)
    _ = try await ward.dying(after: 1) { try await $0.perform(joining, as: ward.request()) }
    #expect(try await notes(rule: 19) == 1)
    try await ward.run(joining)
    #expect(try await ward.task(task).danger?.text == "knife")
    try await ward.run(AmendEncounter(call, scene: .safe))
    try await ward.run(joining)
    let kept = try await ward.encounter(call)
    #expect(kept.notes.count == 1 && kept.scene == .safe)
    #expect(try await notes(rule: 19) == 0)
  }

  @Test("The prescription of a call in error is not sent, and a call handler's marking queues its cancellation")
  func withdrawnPrescription() async throws {
    let call = try await ward.openCall().encounter.id
    let token = try PrescriptionNumber(first: 1, organisation: "A83008", last: 1).text
    let message = try await ward.run(IssuePrescription(for: call, number: token, .electronic, [Ward.item], to: "FA001"))
      .resources[1].id
    _ = try await ward.dying(after: 1) {
      try await $0.perform(MarkEnteredInError(call, reason: "wrong"), as: ward.request())
    }
    #expect(try await ward.refusal(of: ClaimMessage(message, holder: "sender")).rule == 17)
    for _ in 1...2 {
      _ = try await ward.desk(role: "call-handling").context.withdrawParts(of: call, as: ward.request())
    }
    let waiting = try await ward.store.outbox(.prescriptions, of: .england, before: Ward.now)
    try #require(waiting.count == 1)
    let cancellation = try await ward.body(ward.run(ClaimMessage(waiting[0].message, holder: "sender")).item)
    #expect(R4.Communication(json: cancellation)?.topic == .cancel)
    #expect(cancellation["recipient"]?[0]?.organisationCode == "FA001")
  }
}
