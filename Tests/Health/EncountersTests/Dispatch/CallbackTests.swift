import QuartetBase
import Testing

@testable import QuartetEncounters

@Suite("A callback's claim, and the priorities that need no callback")
struct CallbackTests {
  private let ward = Ward()

  private func triagedCall(_ code: String) async throws -> ResourceID {
    let call = try await ward.openCall().encounter.id
    try await ward.run(SetDisposition(call, Ward.triage, priority: priority(.england, code)))
    return call
  }

  private func requestCallback(for call: ResourceID) async throws -> ResourceID {
    try #require(
      try await ward.run(RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin1Hour))).task)
  }

  @Test("A released callback keeps its place and deadline, has no failed attempt, and can be claimed by another")
  func release() async throws {
    let callback = try await requestCallback(for: triagedCall("callback-1h"))
    let before = try #require(try await ward.store.callbackQueue(of: Ward.service111).first)
    let claim = try await ward.run(ClaimCallback(callback, holder: "nurse 1"))
    #expect(try await ward.refusal(of: ReleaseTask(callback, lease: claim.lease + 1)).code == .leaseLost)
    try await ward.run(ReleaseTask(callback, lease: claim.lease))
    var after = try #require(try await ward.store.callbackQueue(of: Ward.service111).first)
    #expect(after.isFree(at: Ward.now))
    after.lease = nil
    #expect(after == before)
    #expect(try await ward.run(ClaimCallback(callback, holder: "nurse 2")).lease == claim.lease + 1)
    #expect(try await ward.store.check().faults == [])
  }

  @Test("A claim counts as help only if it was not released", arguments: [false, true])
  func releasedClaim(isReleased: Bool) async throws {
    let call = try await triagedCall("callback-1h")
    let callback = try await requestCallback(for: call)
    let claim = try await ward.run(ClaimCallback(callback, holder: "nurse"))
    if isReleased { try await ward.run(ReleaseTask(callback, lease: claim.lease)) }
    try await ward.run(CancelCallback(callback, reason: "by mistake"))
    #expect(try await ward.perform(CancelEncounter(call, reason: "done")).codes == (isReleased ? [.noCallback] : []))
  }

  @Test("Only a callback's priority raises no-callback", arguments: Priority.withoutAmbulance.map(\.code))
  func endWithoutCallback(code: String) async throws {
    let ended = try await ward.perform(CancelEncounter(triagedCall(code), reason: "done"))
    #expect(ended.codes == (code.hasPrefix("callback") ? [.noCallback] : []))
  }

  @Test("The priorities without an Urgency have a rank and a target in every nation", arguments: Nation.allCases)
  func newPriorities(nation: Nation) {
    let priorities = ["emergency-department-1h", "primary-care-2h"].map { Priority(nation, $0) }
    #expect(priorities.map { $0?.rank } == [4, 5] && priorities.map { $0?.targetSeconds } == [3_600, 7_200])
  }
}
