import QuartetBase
import QuartetJSON
import Testing

@testable import QuartetEncounters

@Suite("Work keeps its place")
struct KeptPlaceTests {
  private let ward = Ward()

  private func asking(_ call: ResourceID, _ place: R4.Location, _ code: String = "C2") -> RequestAmbulance {
    RequestAmbulance(for: call, from: Ward.ambulance, priority(.england, code), at: place)
  }

  private func place(of task: ResourceID) async throws -> String? {
    try await ward.store.places(of: [task], in: .england, timeout: .seconds(600))[task]
  }

  @Test("A rejection that names neither a unit nor a claim is refused")
  func unnamedRejection() async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: task)
    #expect(try await ward.refusal(of: RejectTask(task, reason: "broke down", unit: nil)).path == "unit")
  }

  @Test("A task leaves a mistyped queue for a real one, but never a real queue for a mistyped one")
  func mistypedService() async throws {
    let (first, call) = (try await ward.openIncident(), try await ward.openCall().encounter.id)
    var mistyped = asking(first.encounter, .unstated)
    mistyped.service = service(.england, "RX66")
    #expect(try await ward.perform(mistyped).codes == [.inAnotherQueue])

    _ = try await ward.openIncident()
    (mistyped.encounter, mistyped.location) = (call, R4.Location("by the pond"))
    let task = try #require(try await ward.run(mistyped).task)
    #expect(try await ward.perform(asking(call, .unstated, "C1")).codes == [])
    #expect(try await ward.store.dispatchQueue(of: Ward.ambulance).first?.task == task)
  }

  @Test(
    "An earlier address in any spelling never replaces the amended one",
    arguments: [
      R4.Location("17  mill lane"), R4.Location("17 Mill Lane", postcode: "M1 1AE"), R4.Location("17 MILL LANE, m11ae"),
    ],
    [true, false])
  func earlierAddress(repeated: R4.Location, hadTask: Bool) async throws {
    let (call, old) = (try await ward.openCall().encounter.id, R4.Location("17 Mill Lane"))
    if hadTask {
      try await ward.run(asking(call, old))
    } else {
      try await ward.run(AmendEncounter(call, location: old))
    }
    try await ward.run(AmendEncounter(call, location: R4.Location("71 Mill Lane")))
    let done = try await ward.perform(asking(call, repeated))
    #expect(try await place(of: #require(done.result.task)) == "71 Mill Lane" && done.codes == [.addressKept])
  }

  @Test("Another address is shown with the amended one until an amendment confirms either")
  func otherAddress() async throws {
    let (call, task) = try await ward.openIncident()
    try await ward.run(AmendEncounter(call, location: R4.Location("71 Mill Lane")))
    for street in ["9 Far Road", "2 Near Road"] {
      #expect(try await ward.perform(asking(call, R4.Location(street))).codes == [.addressChanged])
      #expect(try await place(of: task) == "\(street), amended-address 71 Mill Lane")
    }
    try await ward.run(AmendEncounter(call, location: R4.Location("2 Near Road")))
    #expect(try await place(of: task) == "2 Near Road")
  }

  @Test("A call can have any number of ambulances, and each change reaches them all")
  func manyTasks() async throws {
    let (call, first) = try await ward.openIncident("C4")
    var tasks = [first]
    for casualty in 1..<40 {
      var request = asking(call, .unstated, "C4")
      request.need = "casualty-\(casualty)"
      tasks.append(try #require(try await ward.run(request).task))
    }
    func expect(_ work: some EncounterOperation, _ text: String, _ code: String) async throws {
      #expect(try await !ward.perform(work).codes.contains(.notUpdated))
      let queue = try await ward.store.dispatchQueue(of: Ward.ambulance)
      let places = try await ward.store.places(of: tasks, in: .england, timeout: .seconds(600))
      #expect(queue.map(\.rank) == tasks.map { _ in priority(.england, code).rank })
      #expect(places.count == tasks.count && places.values.allSatisfy { $0.contains(text) })
    }
    try await expect(AmendEncounter(call, location: R4.Location("junction 42")), "junction 42", "C4")
    try await expect(SetDisposition(call, Ward.triage, priority: priority(.england, "C3")), "junction 42", "C3")
    try await expect(asking(call, R4.Location("junction 43")), "junction 43", "C2")
    try await expect(UpgradePriority(of: first, to: priority(.england, "C1"), reason: "worse"), "junction 43", "C1")
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Labelled work keeps its priority, and a callback can be lowered")
  func labelledWork() async throws {
    let (call, ambulance) = try await ward.openIncident("C3")
    var request = RequestCallback(for: call, by: Ward.service111, Priority(.callbackWithin1Hour))
    let callback = try #require(try await ward.run(request).task)
    request.label = "falls team"
    let referral = try #require(try await ward.run(request).task)
    let before = try await ward.task(referral)
    try await ward.run(UpgradePriority(of: ambulance, to: priority(.england, "C2"), reason: "worse"))
    let triaged = try await ward.perform(SetDisposition(call, Ward.triage, priority: priority(.england, "C1")))
    #expect(try await ward.task(referral) == before && triaged.named(by: .notRaised) == ["Task/\(referral)"])

    #expect(try await ward.task(callback).rank == 0)
    try await ward.run(DowngradePriority(of: callback, to: Priority(.callbackWithin1Hour), reason: "crew is there"))
    #expect(try await ward.task(callback).deadline == Ward.morning.hours(1))
    #expect(try await ward.store.check().faults.isEmpty)
  }
}
