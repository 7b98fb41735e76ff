import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Operations beside a damaged row")
struct NeighbourTests {
  private let region = Region()

  private func damage(_ prefix: String, in nation: Nation = .england, with value: String = "x") throws {
    let rows = region.keyspace(nation).rows.filter { $0.key.bytes.starts(with: prefix.utf8) }
    try #require(!rows.isEmpty)
    for row in rows { region.put(row.key, value.utf8, in: nation) }
  }

  @Test(
    "A damaged row of recent calls holds up no call, and a rebuild finds its calls again",
    arguments: [(Nation.england, false), (.wales, false), (.england, true)])
  func recentCalls(nation: Nation, isFull: Bool) async throws {
    let patient = try #require(
      R4.Patient(json: [
        "resourceType": "Patient", "name": [["given": ["Ada"], "family": "Okafor"]], "birthDate": "1961-04-02",
        "gender": "female",
      ]))
    func call(in nation: Nation, minute: Int64) async throws -> RepeatCaller {
      let opening = OpenEncounter(
        at: try #require(Service(nation, "X26")), for: .new(patient), R4.Encounter(.virtual))
      let request = Request(by: Region.agent, at: Region.morning.adding(seconds: 60 * minute), deadline: .seconds(600))
      return try await region.freshStore.perform(opening, as: request).result.repeatCaller
    }
    _ = try await call(in: nation, minute: 0)
    let filler = String(repeating: "x", count: Limits.valueBytesMax - 100)
    let fullRow = #"{"horizon":0,"entries":[["other",\#(Region.morning.milliseconds),"\#(filler)"]]}"#
    try damage("ix/rcd/", in: nation, with: isFull ? fullRow : "x")
    #expect(try await call(in: .england, minute: 1).unheard == [nation])
    #expect(try await call(in: .england, minute: 2).unheard == [nation])
    _ = try await region.store.rebuildIndexes()
    let last = try await call(in: .england, minute: 3)
    #expect(last.unheard.isEmpty && last.earlier.count == 3)
  }

  @Test(
    "A task is made more urgent and completed although its place or its request is damaged",
    arguments: ["r/Location/", "r/ServiceRequest/"])
  func task(prefix: String) async throws {
    let task = try await region.waitingTask("C3")
    let call = try #require(try await region.store.read(R4.Task.self, task).resource.encounter)
    try damage(prefix)
    let store = region.freshStore
    let worse = RequestAmbulance(
      for: call, from: Region.ambulance, try #require(Priority(.england, "C1")), at: R4.Location("the pier"))
    #expect(try await store.perform(worse, as: region.request).warnings.contains { $0.code == .damaged })
    #expect(try await store.dispatchQueue(of: Region.ambulance).map(\.rank) == [0])
    #expect(try await store.places(of: [task], in: .england) == [task: "the pier"])

    try damage("r/Encounter/")
    let desk = region.freshStore
    let unit = try #require(Unit("A1", of: Region.ambulance))
    let claim = try await desk.perform(ClaimTask(task, holder: "desk"), as: region.request).result
    try await desk.perform(AllocateUnit(unit, to: task, lease: claim.lease), as: region.request)
    for status in [UnitStatus.onScene, .clear] {
      try await desk.perform(UpdateUnitStatus(unit, on: task, status), as: region.request)
    }
    #expect(try await desk.task(of: unit) == nil)
  }

  @Test("An encounter that is entered in error warns of an order that cannot be read")
  func damagedOrder() async throws {
    let call = try await region.openCall()
    let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    let issue = IssuePrescription(for: call, number: "P1", .paper, [item], to: "FH542")
    try await region.store.perform(issue, as: region.request)
    try damage("r/MedicationRequest/")
    let marked = try await region.freshStore.perform(MarkEnteredInError(call, reason: "a test"), as: region.request)
    #expect(marked.warnings.map(\.code) == [.notWithdrawn])
  }

  @Test("A prescription warns that a damaged patient's record was not checked")
  func unchecked() async throws {
    let call = try await region.openCall()
    try damage("r/Patient/")
    let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    let issue = IssuePrescription(for: call, number: "P1", .paper, [item], to: "FH542")
    let warnings = try await region.freshStore.perform(issue, as: region.request).warnings
    #expect(warnings.count { $0.code == .unchecked } == 2)
  }
}
