import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A sender's new version of its visit keeps what operations have set")
struct OperatedVisitTests {
  private let lab: SupplierLab
  private var ward: FHIRCaller { lab.ward }
  private let now = Instant.now
  private let triage: JSONValue = ["disposition": Sample.outcome, "priority": "primary-care-6h"]

  init() async throws {
    lab = try SupplierLab()
    _ = try await lab.ward.put(Own.patient)
  }

  private func ago(_ minutes: Int) -> JSONValue { .string("\(now.adding(seconds: Int64(-60 * minutes)))") }

  private func visit(_ id: String, _ serial: Int) -> JSONValue {
    Own.visit.with("id", .string(id)).with("identifier", nil).with("period", ["start": ago(100 + serial)])
      .with("serviceProvider", ["identifier": ["system": .string(Vocabulary.odsCode), "value": "RX6"]])
      .with("reasonCode", [["text": .string("sent \(serial)")]]).with("type", [["text": .string("type \(serial)")]])
      .with("participant", [["individual": ["display": .string("sent \(serial)")]]])
  }

  @Test("After any series of operations and versions, each field has its owner's value, and a warning names the others")
  func owners() async throws {
    let operations: [(name: String, arguments: JSONValue, owns: [String])] = [
      ("setDisposition", triage, ["status", "priority"]), ("amendEncounter", ["note": "a note"], []),
      ("amendEncounter", ["complaint": "amended"], ["reasonCode"]),
      ("transferCare", ["service": "england/X26", "reason": "nearer"], ["serviceProvider"]),
      ("correctEncounter", ["clinician": "corrected", "reason": "why"], ["participant"]),
      ("correctEncounter", ["start": ago(90), "reason": "why"], ["period"]),
    ]
    let fields = ["status", "priority", "reasonCode", "serviceProvider", "participant", "period", "type"]
    for seed: UInt64 in 1...8 {
      var (random, owned) = (SplitMix64(seed: seed), Set<String>())
      let id = "v\(seed)"
      _ = try await ward.put(visit(id, 0))
      for serial in 1...10 {
        if random.oneIn(2) {
          let operation = operations[random.below(operations.count)]
          try await ward.does("Encounter/\(id)/$\(operation.name)", operation.arguments)
          owned.formUnion(operation.owns)
          continue
        }
        let (before, sent) = (try await ward.get("Encounter/\(id)"), visit(id, serial))
        var answer: String?
        if random.oneIn(4) {
          #expect(try await lab.load([sent], replacing: true) == [])
        } else {
          answer = try await ward.transaction([Own.entry(sent)]).text
        }
        let after = try await ward.get("Encounter/\(id)")
        for field in fields {
          #expect(after[field] == (owned.contains(field) ? before : sent)[field], "seed \(seed), \(field)")
          guard let answer else { continue }
          #expect(answer.contains("'Encounter.\(field)") == (owned.contains(field) && sent[field] != nil), "\(field)")
        }
        let kept = before.elements("extension").filter { $0["url"]?.string?.contains("/sent-") != true }
        #expect(Set(after.elements("extension")).isSuperset(of: kept))
      }
    }
    #expect(try await lab.faults() == [])
  }

  @Test("A version that would end a triaged visit is refused alone, and does not block a transaction")
  func ending() async throws {
    _ = try await ward.put(visit("v1", 0))
    try await ward.does("Encounter/v1/$setDisposition", triage)
    let finished = visit("v1", 1).with("status", "finished")
    #expect(try await ward.put(finished) == "409 not-owner")
    let answer = try await ward.transaction([Own.entry(finished), Own.entry(Own.allergy())])
    #expect(answer.status == 200 && answer.text.contains("'Encounter.status' was not stored"))
    #expect(try await ward.get("Encounter/v1")["status"] == "triaged")
  }

  @Test(
    "The outcome of a closed visit stays, so that a later correction still reaches the practice",
    arguments: [false, true])
  func outcome(sendsOwn: Bool) async throws {
    _ = try await ward.put(visit("v1", 0))
    try await ward.does("Encounter/v1/$closeEncounter", ["outcome": Sample.outcome, "sendTo": "A83008"])
    let url = "https://fhir.hl7.org.uk/StructureDefinition/Extension-UKCore-OutcomeOfAttendance"
    let own: JSONValue = [["url": .string(url), "valueCodeableConcept": ["text": "the sender's"]]]
    for serial in 1...2 {
      let sent = visit("v1", serial).with("status", "finished").with("period", ["start": ago(100)])
      #expect(try await ward.put(sendsOwn ? sent.with("extension", own) : sent) == (sendsOwn ? "200 replaced" : "200"))
      #expect(try await R4.Encounter(json: ward.get("Encounter/v1"))?.outcome?["coding"]?[0] == Sample.outcome)
    }
    let corrected = try await ward.does("Encounter/v1/$correctEncounter", ["clinician": "another", "reason": "why"])
    #expect(corrected.references("made").count == 1)
  }

  @Test(
    "A new call under the id of a closed one is refused, also if the start was corrected", arguments: [false, true])
  func reusedID(isCorrected: Bool) async throws {
    _ = try await ward.put(visit("v1", 0))
    try await ward.does("Encounter/v1/$closeEncounter", ["outcome": Sample.outcome, "sendTo": "A83008", "at": ago(60)])
    if isCorrected { try await ward.does("Encounter/v1/$correctEncounter", ["start": ago(90), "reason": "why"]) }
    #expect(try await ward.put(visit("v1", 1).with("period", ["start": ago(5)])) == "409 anothers-record")
  }

  @Test("After more operations than are looked back on, the sender still corrects the start, and keeps the triage")
  func longHistory() async throws {
    _ = try await ward.put(visit("v1", 0))
    try await ward.does("Encounter/v1/$setDisposition", triage)
    for serial in 1...17 { try await ward.does("Encounter/v1/$amendEncounter", ["note": .string("\(serial)")]) }
    _ = try await ward.put(visit("v1", 1))
    let stored = try await ward.get("Encounter/v1")
    #expect(stored["period"]?["start"] == ago(101) && stored["status"] == "triaged" && stored["priority"] != nil)
  }
}
