import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("What FHIR tells of a patient")
struct ServeSafetyTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }

  private func caller() throws -> FHIRCaller {
    try .with(role: "call-handling", on: EncounterStore { keyspaces[Int($0.rawValue) - 1] }.context)
  }

  private func brother(of sister: JSONValue) -> JSONValue {
    sister.with("name", [["family": "Okafor", "given": ["Ben"]]]).with("gender", "male")
  }

  @Test("A conditional create returns no twin's record, and adds a death to its match")
  func conditionalCreate() async throws {
    let (caller, sister) = (try caller(), try Sample.patient("9434765919"))
    _ = try await caller.create(sister)
    let condition = "if-none-exist: identifier=\(Sample.nhs)|9434765919"
    let refusal = try await caller.send("POST", "Patient", brother(of: sister), condition)
    #expect(refusal.verdict == "409 anothers-record" && refusal.text.contains("given name and gender"))
    let found = try await caller.send("POST", "Patient", sister.with("deceasedBoolean", true), condition)
    #expect(found.status == 200 && found.json?["deceasedBoolean"] == true)
  }

  @Test("A match is certain only for the same person")
  func match() async throws {
    let (caller, sister) = (try caller(), try Sample.patient("9434765919"))
    let own = try await caller.create(sister)
    let namesake = try await caller.create(Sample.patient("9434765870"))
    func grades(_ patient: JSONValue, _ more: JSONValue...) async throws -> [String] {
      let question: JSONValue = [
        "resourceType": "Parameters", "parameter": .array([["name": "resource", "resource": patient]] + more),
      ]
      return try await (caller.send("POST", "Patient/$match", question).json?["entry"]?.array ?? []).map {
        "\($0["resource"]?.name ?? "") \($0["search"]?["extension"]?[0]?["valueCode"]?.string ?? "")"
      }
    }
    #expect(try await grades(sister) == ["\(own) certain", "\(namesake) possible"])
    #expect(try await grades(sister, ["name": "count", "valueInteger": 1]) == ["\(own) certain"])
    #expect(try await grades(brother(of: sister)).allSatisfy { $0.hasSuffix("possible") })
    #expect(try await grades(brother(of: sister), ["name": "onlyCertainMatches", "valueBoolean": true]) == [])
  }

  @Test("Plain writes give the text of their warnings, and a call names a silent nation")
  func warnings() async throws {
    let caller = try caller()
    let patient = try await caller.create(Sample.patient("9434765919").with("deceasedBoolean", true))
    let encounter = Sample.encounter.with("status", "arrived").with("subject", ["reference": .string(patient)])
      .with("serviceProvider", ["identifier": ["system": .string(Vocabulary.odsCode), "value": "X26"]])
    #expect(
      try await caller.send("POST", "Encounter", encounter).headers["x-warning-text"]?.contains("is deceased") == true)
    let entry: JSONValue = ["resource": encounter, "request": ["method": "POST", "url": "Encounter"]]
    let answer = try await caller.send(
      "POST", "/fhir/R4", ["resourceType": "Bundle", "type": "transaction", "entry": [entry]])
    #expect(answer.json?["entry"]?[0]?["response"]?["outcome"]?.text().contains("is deceased") == true)
    keyspaces[2].intercept { _ in .refused }
    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(patient))
    #expect(try await caller.does("Encounter/$openEncounter", opening).values("unheard") == ["wales"])
  }

  @Test("A search for the allergies of nobody says so, and a repeated conditional create finds its own record")
  func nobodyAndRepeat() async throws {
    let (caller, sister) = (try caller(), try Sample.patient("9434765919"))
    for id in ["9434765919", "e-" + String(repeating: "a", count: 26)] {
      #expect(try await caller.get("AllergyIntolerance?patient=\(id)").text().contains("there is no such Patient"))
    }
    let headers = ["if-none-exist: identifier=\(Sample.nhs)|9434765919", "x-request-id: \(Identifier.random())"]
    let made = try #require(try await caller.send("POST", "Patient", bytes: sister.serialized(), headers).json)
    let corrected = made.with("name", [["family": "Okafor", "given": ["Ida"]]])
    try await caller.does("\(#require(made.name))/$amendPatient", ["patient": corrected])
    #expect(try await caller.send("POST", "Patient", bytes: sister.serialized(), headers).status == 200)
  }

  @Test("PUT amends a call's complaint, and nothing else")
  func amendingByPut() async throws {
    try await FHIRCaller.withServer { caller, _ in
      let call = try await caller.open()
      let amended = try await caller.get(call).with("reasonCode", [["text": "not breathing"]])
      #expect(try await caller.send("PUT", call, amended.with("status", "finished")).status == 422)
      #expect(try await caller.send("PUT", call, amended).json?["reasonCode"] == amended["reasonCode"])
      #expect(try await caller.send("PUT", call, amended).status == 412)
    }
  }
}
