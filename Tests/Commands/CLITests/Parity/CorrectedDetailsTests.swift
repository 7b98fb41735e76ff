import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A patient's details stay right when a call or a feed is corrected")
struct CorrectedDetailsTests {
  private let shelf = Shelf()
  private let ada: JSONValue
  private let feed: FHIRCaller

  init() throws {
    ada = try Sample.patient("9434765919")
    feed = try FHIRCaller.with(role: "records", named: "feed", on: shelf.store.context)
  }

  @discardableResult
  private func run<Work: EncounterOperation>(_ work: Work) async throws -> Performed<Work.Result> {
    try await shelf.store.perform(work, as: Request(by: EncounterLab.agent, at: .now, deadline: .seconds(600)))
  }

  private func register(_ json: JSONValue, in nation: Nation = .england) async throws -> ResourceID {
    try await run(RegisterPatient(at: nation, R4.Patient(json: json)!)).result.id
  }

  private func take(_ json: JSONValue) async throws -> Performed<Opened> {
    try await run(TakeCall(at: EncounterLab.services[0], about: R4.Patient(json: json)!, R4.Encounter(.virtual)))
  }

  private func record(_ id: ResourceID) async throws -> R4.Patient {
    try await shelf.store.read(R4.Patient.self, id).resource
  }

  private func phone(_ number: String, use: JSONValue = "mobile") -> JSONValue {
    [["system": "phone", "value": .string(number), "use": use]]
  }

  @Test("A call about the wrong patient takes its number back, and names its death", arguments: [false, true])
  func wrongPatient(isLinked: Bool) async throws {
    let (wrong, right) = (
      try await register(ada), try await register(Sample.patient("9434765870", family: "Bell", born: "1950-01-01"))
    )
    let call = try await take(ada.with("deceasedBoolean", true).with("telecom", phone("07700 900001"))).result.encounter
      .id
    let warnings =
      isLinked
      ? try await run(LinkPatient(encounter: call, patient: right, reason: "wrong patient")).warnings
      : try await run(MarkEnteredInError(call, reason: "wrong patient")).warnings
    #expect(warnings.contains { $0.code == .alertChanged && $0.about == ["Patient/\(wrong)"] })
    #expect(try await record(wrong).json.phones == [])
    #expect(try await record(right).json.phones == (isLinked ? ["07700 900001"] : []))
    #expect(try await record(right).alerts == (isLinked ? [.deceased] : []))
  }

  @Test("A link gives the patient what the call stated", arguments: [Nation.england, .wales])
  func link(home: Nation) async throws {
    let patient = try await register(ada, in: home)
    let said = ada.with("identifier", nil).with("deceasedBoolean", true).with("telecom", phone("07700 900002"))
    let call = try await take(said).result.encounter.id
    try await run(LinkPatient(encounter: call, patient: patient))
    #expect(try await shelf.store.safetySummary(of: call).alerts == [.deceased])
    #expect(try await record(patient).json.phones == ["07700 900002"])
    #expect(try await shelf.store.check().faults == [])
  }

  @Test("A caller can go back to an earlier number, and a twin's death is not theirs")
  func returning() async throws {
    let patient = try await register(ada.with("telecom", phone("01632 960001")))
    _ = try await register(
      Sample.patient("9434765870").with("name", [["family": "Okafor", "given": ["Eve"]]]).with("deceasedBoolean", true))
    for number in ["07700 900003", "01632 960001"] {
      #expect(try await take(ada.with("telecom", phone(number))).warnings.allSatisfy { $0.code != .deceased })
    }
    #expect(try await record(patient).json.phones == ["01632 960001", "07700 900003"])
  }

  @Test("A feed's old history goes behind, it can end a number, and it is told that its death stays")
  func secondFeed() async throws {
    let patient = try await register(ada.with("telecom", phone("01632 960001")))
    let own = ada.with("id", "p").with("telecom", phone("07700 900004")).with("deceasedBoolean", true)
    _ = try await feed.send("PUT", "Patient/p", own.with("meta", ["lastUpdated": "2020-01-01T00:00:00Z"]))
    #expect(try await record(patient).json.phones == ["01632 960001", "07700 900004"])
    let later = own.with("telecom", phone("07700 900004", use: "old")).with("deceasedBoolean", false)
    #expect(try await feed.send("PUT", "Patient/p", later).headers["x-warning"] == "alert-changed")
    #expect(try await record(patient).json.phones == ["01632 960001"])
  }

  @Test("A feed that still has a number which was corrected goes on reaching the record")
  func correctedNumber() async throws {
    let patient = try #require(
      ResourceID(try await feed.send("PUT", "Patient/p", ada.with("id", "p")).json?["id"]?.string ?? ""))
    try await run(CorrectNumber(of: patient, to: PatientNumber("9434765870"), isVerified: true))
    let answer = try await feed.send("PUT", "Patient/p", ada.with("id", "p").with("telecom", phone("07700 900005")))
    #expect(answer.status == 200 && answer.headers["x-warning"]?.contains("contradiction") == true, "\(answer.text)")
    #expect(try await record(patient).numbers.map(\.number.digits) == ["9434765870"])
    #expect(try await record(patient).json.phones == ["07700 900005"])
  }
}
