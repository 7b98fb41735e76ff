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

@Suite("Waiting work keeps its place")
struct WaitingWorkTests {
  private let ward = Ward()

  private func ask(for call: ResourceID, at place: R4.Location = .unstated, need: String = "ambulance") async throws
    -> Performed<Arranged>
  {
    try await ward.perform(
      RequestAmbulance(for: call, from: Ward.ambulance, priority(.england, "C2"), at: place, need: need))
  }

  @Test("A callback that is under way or done does not silently absorb a later need")
  func laterNeed() async throws {
    let call = try await ward.openCall().encounter.id
    let asking = RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin4Hours))
    let task = try #require(try await ward.run(asking).task)
    #expect(try await ward.perform(asking).codes == [])
    let lease = try await ward.run(ClaimCallback(task, holder: "nurse")).lease
    #expect(try await ward.perform(asking).codes == [.alreadyAssigned])
    try await ward.run(CompleteCallback(task, lease: lease, outcome: "advice"))
    try await ward.run(SetDisposition(call, Ward.triage, priority: Priority(.callbackWithin20Minutes)))
    #expect(try await ward.perform(CancelEncounter(call, reason: "done")).codes == [.noCallback])
  }

  @Test("A callback returns to its place once it is due again, in a short list and in a feed too")
  func putBack() async throws {
    var tasks: [ResourceID] = []
    for minute in Int64(0)..<3 {
      let asking = RequestCallback(
        for: try await ward.openCall().encounter.id, by: Ward.service111, Priority(.callbackWithin20Minutes))
      tasks.append(try #require(try await ward.run(asking, at: Ward.morning.minutes(minute)).task))
    }
    for hour in Int64(1)...2 {
      let time = Ward.morning.hours(hour)
      let lease = try await ward.run(ClaimCallback(tasks[0], holder: "nurse"), at: time).lease
      try await ward.run(PutBackCallback(tasks[0], lease: lease, due: time.minutes(10), reason: "no answer"), at: time)
    }
    let due = Ward.morning.minutes(130)
    let early = EncounterStore(clock: { due.adding(seconds: -1) }, keyspace: ward.keyspace)
    #expect(try await early.callbackQueue(of: Ward.service111).map(\.task) == [tasks[1], tasks[2], tasks[0]])
    let first = try #require(try await ward.store.callbackQueue(of: Ward.service111, limit: 1).first)
    #expect(first.task == tasks[0] && first.deadline == due && first.originalDeadline == Ward.morning.minutes(20))
    var feed = ward.store.callbackFeed(of: Ward.service111).makeAsyncIterator()
    #expect(try await feed.next()?.items.map(\.task) == tasks)
  }

  @Test("A request that queues nothing says so, and so does the loss of a supporting unit")
  func backup() async throws {
    let (call, task) = try await ward.openIncident()
    #expect(try await ask(for: call).codes == [])
    try await ward.dispatch(unit("CAR1"), to: task)
    #expect(try await ask(for: call).codes == [.alreadyAssigned])
    for callsign in ["A1", "A2"] {
      try await ward.run(AllocateUnit(unit(callsign), to: task, as: .support, lease: nil))
    }
    #expect(try await ward.perform(RejectTask(task, reason: "diverted", unit: unit("A1"))).codes == [.notRequeued])
    #expect(try await ward.perform(UpdateUnitStatus(unit("A2"), on: task, .clear)).codes == [.notRequeued])
    let backup = try await ask(for: call, need: "backup").result.task
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.task) == [backup])
  }

  @Test("A request does not bring back a corrected address, and warns if it replaces the amended one")
  func amendedAddress() async throws {
    let (call, task) = try await ward.openIncident()
    try await ward.run(AmendEncounter(call, location: R4.Location("by the gate")))
    #expect(try await ask(for: call, at: R4.Location("by the bandstand")).codes == [.addressKept])
    #expect(try await ward.store.places(of: [task], in: .england)[task] == "by the gate")
    #expect(try await ask(for: call, at: R4.Location("by the gate")).codes == [])
    #expect(try await ask(for: call, at: R4.Location("by the lake")).codes == [.addressChanged])
    #expect(try await ward.store.places(of: [task], in: .england)[task] == "by the lake, amended-address by the gate")
    #expect(try await ask(for: call, at: R4.Location("by the bandstand")).codes == [.addressKept])
    #expect(try await ask(for: call, at: R4.Location("by the gate")).codes == [.addressChanged])
    #expect(try await ward.store.places(of: [task], in: .england)[task] == "by the lake, amended-address by the gate")
  }

  @Test(
    "Every way to end a call warns of help that was never requested",
    arguments: ["close", "cancel", "duplicate", "error", "reopen"], [true, false])
  func endings(way: String, isAmbulance: Bool) async throws {
    for isRequested in [false, true] {
      var call = try await ward.openCall().encounter.id
      let urgency = isAmbulance ? priority(.england, "C2") : Priority(.callbackWithin20Minutes)
      try await ward.run(SetDisposition(call, Ward.triage, priority: urgency))
      if isRequested { try await ward.run(StandDown(#require(try await ask(for: call).result.task), reason: "better")) }
      if way == "reopen" {
        try await ward.run(CancelEncounter(call, reason: "hung up"))
        call = try await ward.run(ReopenEncounter(call, status: .inProgress)).encounter.id
      }
      let kept = way == "duplicate" ? try await ward.openCall().encounter.id : nil
      let codes =
        switch way {
        case "cancel", "duplicate":
          try await ward.perform(CancelEncounter(call, reason: "why", duplicateOf: kept)).codes
        case "error": try await ward.perform(MarkEnteredInError(call, reason: "why")).codes
        default:
          try await ward.perform(CloseEncounter(call, outcome: Ward.triage, message: .send(to: ["A83008"]))).codes
        }
      #expect(codes.contains(isAmbulance ? .noAmbulance : .noCallback) != isRequested)
    }
  }
}
