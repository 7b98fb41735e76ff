import QuartetBase
import QuartetIdentifiers
import QuartetJSON
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

@Suite("What is urgent is followed through")
struct UrgencyTests {
  private let ward = Ward()

  private func disposing(_ call: ResourceID, _ code: String) -> SetDisposition {
    SetDisposition(call, Ward.triage, priority: Priority(.england, code) ?? Priority(Priority.Urgency(rawValue: code)!))
  }

  private func asking(_ call: ResourceID, _ service: Service, _ code: String, at place: String) -> RequestAmbulance {
    RequestAmbulance(
      for: call, from: service, Priority(service.nation, code) ?? priority(.england, code), at: R4.Location(place))
  }

  /// Returns the priority and location of each task, as the queue shows them.
  private func queue(_ service: Service) async throws -> [String] {
    let items = try await ward.store.dispatchQueue(of: service)
    let places = try await ward.store.places(of: items.map(\.task), in: service.nation)
    return items.map { "\($0.priorityCode) \(places[$0.task] ?? "")" }
  }

  @Test("A higher triage raises the waiting task and the callback, and a lower one changes nothing")
  func triage() async throws {
    let (call, task) = try await ward.openIncident("C4")
    let callback = try #require(
      try await ward.run(RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin4Hours))).task)
    let sooner = try await ward.perform(disposing(call, "callback-20m"))
    #expect(sooner.result.raisedTasks.map(\.id) == [callback] && sooner.codes == [.notRaised])
    #expect(try await ward.task(callback).deadline == Ward.morning.minutes(20))
    let other = EncounterStore(clock: { Ward.now }, keyspace: ward.keyspace)
    let raised = try await other.perform(disposing(call, "C1"), as: ward.request())
    #expect(Set(raised.result.raisedTasks.map(\.id)) == [task, callback] && raised.codes == [])
    #expect(try await ward.run(disposing(call, "C3")).raisedTasks == [])
    #expect(try await queue(Ward.ambulance) == ["C1 by the bandstand"])
    #expect(try await ward.store.check().faults == [])
  }

  @Test("A role that may not raise the callback saves the triage, raises the ambulance, and is warned")
  func withoutRight() async throws {
    let (call, task) = try await ward.openIncident("C3")
    try await ward.run(RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin4Hours)))
    let caller = Caller(try #require(Principal("a/service/desk")))
    let rules = AccessRules(grants: ["a/service/desk": ["dispatch"]])
    let desk = EncounterStore(secrets: ward.store.context.secrets) {
      CallersKeyspace(store: ward.keyspace($0), caller: caller, rules: rules, noteRefusal: { _ in })
    }
    #expect(try await desk.perform(disposing(call, "C1"), as: ward.request()).codes == [.notRaised])
    #expect(try await [ward.encounter(call).rank, ward.task(task).rank] == [0, 0])
  }

  @Test("One request asks another nation, and a repeat names the same task", arguments: ["red", "C1"])
  func overBorder(code: String) async throws {
    let request = asking(try await ward.openCall().encounter.id, Ward.welsh, code, at: "the bridge")
    let id = Identifier.random()
    let asked = try await ward.perform(request, id: id)
    #expect(asked.codes == [] && asked.result.task?.home == .wales)
    #expect(try await ward.perform(request, id: id).result == asked.result)
    #expect(try await queue(Ward.welsh) == ["\(code) the bridge"])
    #expect(try await ward.store.queues(in: .england) == [])
    #expect(try await ward.store.check().faults == [])
  }

  @Test("If that nation is silent, the answer says so, and the task waits at home")
  func silentNation() async throws {
    let request = asking(try await ward.openCall().encounter.id, Ward.welsh, "red", at: "the bridge")
    let id = Identifier.random()
    ward.silence(.wales)
    let asked = try await ward.perform(request, id: id)
    #expect(asked.codes == [.notHandedOver] && asked.warnings[0].message.contains("england/X26"))
    #expect(try await queue(Ward.service111) == ["red the bridge"])
    ward.keyspace(.wales).intercept(nil)
    #expect(try await ward.perform(request, id: id).codes == [])
    #expect(try await [queue(Ward.service111), queue(Ward.welsh)] == [[], ["red the bridge"]])
  }

  @Test("A new place and a higher priority follow a task over two borders")
  func following() async throws {
    let (call, first) = try await ward.openIncident("C4")
    let scottish = service(.scotland, "SN924")
    let second = try await ward.store.mutualAid(MutualAid(first, to: Ward.welsh, reason: "nearer"), as: ward.request())
    let third = try await ward.store.mutualAid(
      MutualAid(second.result.id, to: scottish, reason: "free"), as: ward.request())
    let moved = try await ward.perform(asking(call, Ward.ambulance, "C3", at: "the pier"))
    #expect(moved.result.task == third.result.id && moved.result.wasMerged && moved.codes == [.handedOver])
    #expect(try await queue(scottish) == ["C3 the pier"])
    #expect(
      try await ward.run(UpgradePriority(of: first, to: priority(.england, "C2"), reason: "worse")).id
        == third.result.id)
    #expect(try await queue(scottish) == ["C2 the pier"])
    #expect(try await ward.perform(disposing(call, "C1")).codes == [])
    #expect(try await ward.run(disposing(call, "C3")).raisedTasks == [])
    #expect(
      try await ward.perform(UpgradePriority(of: first, to: priority(.england, "C5"), reason: "x")).codes == [
        .handedOver
      ])
    #expect(try await queue(scottish) == ["C1 the pier"])
    #expect(try await ward.store.check().faults == [])
  }

  @Test("What does not reach the other nation is warned of, and a late repeat puts no older place back")
  func notPassedOn() async throws {
    let call = try await ward.openCall().encounter.id
    try await ward.run(asking(call, Ward.welsh, "green", at: "the bridge"))
    let (moving, request) = (asking(call, Ward.welsh, "orange", at: "the pier"), ward.request())
    let cutOff = ward.desk(withoutMajority: .wales)
    #expect(try await cutOff.perform(moving, as: request).codes == [.notPassedOn, .orderStands])
    #expect(try await cutOff.perform(disposing(call, "C1"), as: ward.request()).codes == [.notPassedOn])
    try await ward.run(asking(call, Ward.welsh, "green", at: "the park"))
    #expect(try await ward.store.perform(moving, as: request).codes == [])
    #expect(try await queue(Ward.welsh) == ["C1 the park"])
  }

  @Test(
    "Ending a repeat caller's encounter warns unless a clinician has dealt with it",
    arguments: ["nobody", "cancel", "callback", "attend"])
  func repeatCaller(way: String) async throws {
    let patient = try await ward.register()
    for _ in 0..<2 { _ = try await ward.call(of: patient) }
    let call = try await ward.call(of: patient)
    try await ward.run(disposing(call, "self-care"))
    if way == "attend" {
      try await ward.run(MoveEncounter(call, .attend))
    } else if way != "nobody" {
      let task = try #require(
        try await ward.run(RequestCallback(for: call, by: Ward.service111, Priority(.routine))).task)
      let lease = try await ward.run(ClaimCallback(task, holder: "nurse")).lease
      if way == "callback" { try await ward.run(CompleteCallback(task, lease: lease, outcome: "advised")) }
      if way == "cancel" { try await ward.run(CancelCallback(task, reason: "busy")) }
    }
    let codes =
      way == "cancel"
      ? try await ward.perform(CancelEncounter(call, reason: "hung up")).codes
      : try await ward.perform(CloseEncounter(call, outcome: Ward.triage, message: .suppressed(reason: "none"))).codes
    #expect(codes == (["nobody", "cancel"].contains(way) ? [.noClinician] : []))
  }

  @Test("A place is worded with every part that it has, and each part once")
  func places() {
    let address: JSONValue = ["line": ["Flat 4", "17 Mill Lane"], "city": "Testham", "postalCode": "ZZ99 1ZZ"]
    func text(_ members: JSONValue) -> String? { R4.Location(json: .resource("Location"))?.with(members).text }
    #expect(text(["address": address]) == "Flat 4, 17 Mill Lane, Testham, ZZ99 1ZZ")
    #expect(text(["name": "Oak Care Home", "description": "Room 12"]) == "Oak Care Home, Room 12")
    #expect(text(["position": ["latitude": 52, "longitude": -3]]) == "latitude 52, longitude -3")
    #expect(
      text(["description": "flat 4, 17 Mill Lane", "address": address]) == "flat 4, 17 Mill Lane, Testham, ZZ99 1ZZ")
    #expect(
      text(["description": .string(String(repeating: "x", count: 9_000)), "address": address])?.hasSuffix(
        "…, Flat 4, 17 Mill Lane, Testham, ZZ99 1ZZ") == true)
    let grid: JSONValue = ["url": "urn:place", "extension": [["url": "UPRN", "valueString": "8755622"]]]
    #expect(text(["extension": [grid]]) == "UPRN 8755622")
    let lines: JSONValue = [.string(String(repeating: "x", count: 900)), "17 Mill Lane"]
    #expect(text(["address": ["line": lines]])?.hasSuffix("…, 17 Mill Lane") == true)
    #expect(text([:]) == nil)
  }

  @Test(
    "A unit is one unit with and without leading zeros",
    arguments: [("A1", "A01"), ("A-001", "A1"), ("07B", "7-B"), ("RRV1A2", "RRV01A2"), ("D01-1", "D1-1")])
  func leadingZeros(first: String, second: String) async throws {
    try await ward.dispatch(unit(first), to: ward.openIncident().task)
    let task = try await ward.openIncident().task
    let lease = try await ward.run(ClaimTask(task, holder: "desk")).lease
    #expect(try await ward.refusal(of: AllocateUnit(unit(second), to: task, lease: lease)).rule == 1)
    try await ward.run(AllocateUnit(unit("A10"), to: task, lease: lease))
  }

  @Test("A request below the triage warns, and so does cancelling the more urgent of two calls")
  func belowTriage() async throws {
    let call = try await ward.openCall().encounter.id
    try await ward.run(disposing(call, "C1"))
    for _ in 0..<2 {
      #expect(try await ward.perform(asking(call, Ward.ambulance, "C3", at: "the pier")).codes == [.belowTriage])
    }
    #expect(try await ward.perform(asking(call, Ward.ambulance, "C1", at: "the pier")).codes == [])
    let (duplicate, kept) = (try await ward.openCall().encounter.id, try await ward.openIncident("C3").encounter)
    try await ward.run(disposing(duplicate, "callback-20m"))
    let calling = try await ward.perform(RequestCallback(for: duplicate, by: Ward.service111, Priority(.routine)))
    #expect(calling.codes == [.belowTriage])
    try await ward.run(CancelCallback(#require(calling.result.task), reason: "one incident"))
    #expect(
      try await ward.perform(CancelEncounter(duplicate, reason: "one incident", duplicateOf: kept)).codes == [
        .belowTriage, .belowTriage,
      ])
  }

  @Test(
    "A request to another nation that dies half way is completed by others, unless a desk has moved the task",
    arguments: [false, true])
  func brokenOff(isMoved: Bool) async throws {
    let (work, request) = (
      asking(try await ward.openCall().encounter.id, Ward.welsh, "red", at: "the bridge"), ward.request()
    )
    _ = try await ward.dying(after: 1) { _ = try await $0.perform(work, as: request) }
    let task = try #require(try await ward.store.dispatchQueue(of: Ward.service111).first).task
    if isMoved {
      _ = try await ward.store.mutualAid(MutualAid(task, to: Ward.ambulance, reason: "silent"), as: ward.request())
      #expect(try await ward.store.perform(work, as: request).codes == [.notHandedOver])
    }
    try await ward.settleAll(at: Ward.morning.minutes(2))
    #expect(try await [queue(Ward.ambulance).count, queue(Ward.welsh).count] == (isMoved ? [1, 0] : [0, 1]))
    #expect(try await ward.store.check().faults == [])
  }
}
