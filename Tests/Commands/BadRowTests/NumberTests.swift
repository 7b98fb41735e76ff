import QuartetBase
import QuartetJSON
import QuartetModel
import Testing

@testable import QuartetEncounters

@Suite("Numbers in rows that no operation writes")
struct NumberTests {
  private let region = Region()

  @Test(
    "A task with a false version is listed, refused as damaged, and found by the checker",
    arguments: ["18446744073709551615", "9223372036854775807", "9999999999"])
  func version(number: String) async throws {
    let task = try await region.waitingTask()
    try region.edit(region.row("v/Task/", task), #""version":1,"#, to: #""version":\#(number),"#)
    let error = await #expect(throws: EncounterError.self) {
      try await region.freshStore.perform(ClaimTask(task, holder: "desk"), as: region.request)
    }
    #expect(error?.code == .damaged && error?.about == ["Task/\(task)"])
    #expect(await region.get("Task/\(task)/_history").text.contains("damaged"))
    #expect(try await region.store.dispatchQueue(of: Region.ambulance).map(\.task) == [task])
    #expect(try await region.store.check().faults.contains { $0.about.contains("Task/\(task)") })
  }

  @Test("The checker does not walk through the billions of versions that a head claims")
  func manyVersions() async throws {
    let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    let issue = IssuePrescription(for: try await region.openCall(), number: "P1", .paper, [item], to: "FH542")
    let id = try await region.store.perform(issue, as: region.request).result.resources[0].id
    try region.edit(region.row("v/MedicationRequest/", id), #""version":1,"#, to: #""version":4000000000,"#)
    #expect(try await region.store.check().faults.contains { $0.rule == 5 })
  }

  @Test("A task whose claim has the highest number can be claimed and handed over", arguments: [false, true])
  func lease(isHandedOver: Bool) async throws {
    let task = try await region.waitingTask()
    let claim = try await region.store.perform(ClaimTask(task, holder: "desk"), as: region.request).result
    try await region.store.perform(ReleaseTask(task, lease: claim.lease), as: region.request)
    try region.edit(region.row("r/Task/", task), #""valuePositiveInt":1}"#, to: #""valuePositiveInt":\#(UInt64.max)}"#)
    let store = region.freshStore
    if isHandedOver {
      let aid = MutualAid(task, to: try #require(Service(.wales, "RT4")), reason: "nearer")
      #expect(try await store.mutualAid(aid, as: region.request).result.id.home == .wales)
    } else {
      let next = try await store.perform(ClaimTask(task, holder: "desk"), as: region.request).result
      let unit = try #require(Unit("A1", of: Region.ambulance))
      try await store.perform(AllocateUnit(unit, to: task, lease: next.lease), as: region.request)
    }
  }

  @Test("A callback that is due in thousands of years is refused")
  func farDeadline() async throws {
    let due = Instant("9999-01-01T00:00:00Z")
    let call = try await region.openCall()
    let asking = RequestCallback(for: call, by: Region.ambulance, Priority(.routine), due: due)
    let error = await #expect(throws: EncounterError.self) {
      try await region.store.perform(asking, as: region.request)
    }
    #expect(error?.path == "due")
  }

  @Test("A key with the lowest number in the place of a time is named")
  func lowestTime() async throws {
    let key = "ix/rx/FH542/\(Int64.min)/x"
    region.put(Key(key), #"{"status":"active"}"#.utf8)
    #expect(try await region.command("prescription", "list", "FH542").errors.contains(key))
  }
}
