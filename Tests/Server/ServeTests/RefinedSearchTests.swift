import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetFHIR
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Narrowed searches and batches")
struct RefinedSearchTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let number = "9434765919"

  private var store: EncounterStore<MemoryKeyspace> { EncounterStore { keyspaces[Int($0.rawValue) - 1] } }
  private var caller: FHIRCaller { get throws { try .with(role: "call-handling", on: store.context) } }

  private func batch(_ entries: [(String, String, JSONValue?)], _ headers: [String] = []) async throws -> [JSONValue] {
    let all = entries.map { method, url, resource in
      JSONValue.object(present: ["request": ["method": .string(method), "url": .string(url)], "resource": resource])
    }
    let bundle: JSONValue = ["resourceType": "Bundle", "type": "batch", "entry": .array(all)]
    let answer = try await caller.send("POST", "", bytes: bundle.serialized(), headers)
    try #require(answer.json?["type"] == "batch-response", "\(answer.text)")
    return answer.json?.elements("entry") ?? []
  }

  @Test("Codes, dates and an encounter narrow a search by R4's rules, and its pages keep the order")
  func narrowing() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let visit = try await caller.create(
      Sample.encounter.with("status", "finished").with("subject", ["reference": .string(patient)]))
    func made(_ code: String, _ member: String, _ time: JSONValue?, in encounter: String? = nil) async throws -> String
    {
      let concept: JSONValue = ["coding": [["system": "http://loinc.org", "code": .string(code)]]]
      return try await caller.create(
        Sample.observation(of: patient, in: encounter).with("code", concept).with(member, time))
    }
    let summer = try await made("8867-4", "effectiveDateTime", "2021-06-30T23:30:00Z", in: visit)
    let old = try await made("8867-4", "effectiveDateTime", "1965-03")
    let open = try await made("8310-5", "effectivePeriod", ["start": "2020-01-01"])
    let undated = try await made("29463-7", "effectiveDateTime", nil)
    let expected: [(String, Set<String>)] = [
      ("code=8867-4", [summer, old]), ("code=http://loinc.org|8310-5,29463-7", [open, undated]),
      ("code=http://snomed.info/sct|8867-4", []), ("code=|8867-4", []), ("status=final&code=29463-7", [undated]),
      ("date=2021-07-01", [summer]), ("date=2021-06-30", []), ("date=ge1960&date=lt1966", [old]),
      ("date=gt2030", [open]), ("date=sa2020", [summer]), ("date=eb1965-04", [old]), ("encounter=\(visit)", [summer]),
    ]
    for (query, names) in expected {
      #expect(try await Set(caller.find("Observation?patient=\(patient)&\(query)")) == names, "\(query)")
    }
    #expect(try await caller.find("Observation?patient=\(patient)&_sort=date") == [old, open, summer, undated])
    let first = try await caller.get("Observation?patient=\(patient)&_sort=-date&_count=2")
    #expect(first.entries == [summer, open] && first["total"] == .integer(4))
    #expect(try await caller.find(String(#require(first.nextLink).dropFirst())) == [old, undated])
    for query in ["code=8867-4", "patient=\(patient)&date=soon", "patient=\(patient)&_sort=code"] {
      #expect(try await caller.send("GET", "Observation?\(query)").status == 400)
    }
  }

  @Test("A date filter looks at every choice of its element that holds a time")
  func dateChoices() {
    for type in CapabilityStatementBuilder.types {
      let elements = ResourceValidator.elements(of: type)
      let resource = JSONValue.object(elements.keys.map { JSONMember($0, .string($0)) })
      for filter in SearchRefinement.Filter.all(of: type) where filter.kind == .date {
        let seen: [String] = filter.values(resource).compactMap(\.string)
        let choices: [String] = ["Date", "DateTime", "Instant", "Period", "Timing"].map {
          (elements[seen[0]]?.name ?? "") + $0
        }
        #expect(choices.filter { elements[$0] != nil && !seen.contains($0) } == [])
      }
    }
  }

  @Test("A Timing is found by its outer limits, and an identifier with escapes")
  func timingsAndEscapes() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let pulse: JSONValue = Sample.observation(of: patient)
    let events = try await caller.create(
      pulse.with("effectiveTiming", ["event": ["2021-05-09", "2021-03-01"]])
        .with("identifier", [["system": "urn:x", "value": #"a,b|c$\"#]]))
    let bounded = try await caller.create(
      pulse.with("effectiveTiming", ["repeat": ["boundsPeriod": ["start": "2022-01-01"]]])
        .with("identifier", [["value": "a"]]))
    let expected: [(String, Set<String>)] = [
      ("date=2021", [events]), ("date=2021-03", []), ("date=lt2021-04", [events]), ("date=gt2030", [bounded]),
      (#"identifier=a\,b\|c\$\\"#, [events]), (#"identifier=urn:x|a\,b\|c$\\,|a"#, [events, bounded]),
      ("identifier=a,b", [bounded]), ("identifier=urn:x|", [events]),
    ]
    for (query, names) in expected {
      #expect(try await Set(caller.find("Observation?patient=\(patient)&\(query)")) == names, "\(query)")
    }
    #expect(SearchToken.list(#"a\b"#) == nil && SearchToken.list(#"a\"#) == nil)
    #expect([#"Lee\, A"#, "Lee, A", #"NHS\lee"#].map(SearchToken.single) == ["Lee, A", nil, #"NHS\lee"#])
  }

  @Test("Every parameter that narrows a search looks at a member that its type has in R4")
  func members() {
    for type in CapabilityStatementBuilder.types {
      let resource = JSONValue.object(ResourceValidator.elements(of: type).keys.map { JSONMember($0, "x") })
        .with("resourceType", .string(type))
      for filter in SearchRefinement.Filter.all(of: type) {
        #expect(!filter.values(resource).isEmpty, "\(type) \(filter.name)")
      }
    }
  }

  @Test("A search for allergies covers an unmerged record with the patient's number, as a prescriber's check does")
  func allergiesOfLookalike() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let twin = try await caller.create(
      Sample.patient(number).with("identifier", [["system": .string(Sample.nhs), "value": .string(number)]]))
    let allergy = try await caller.create([
      "resourceType": "AllergyIntolerance", "code": ["text": "penicillin"], "patient": ["reference": .string(twin)],
    ])
    #expect(try await caller.find("AllergyIntolerance?patient=\(patient)&clinical-status=active") == [allergy])
    #expect(try await caller.find("AllergyIntolerance?patient=\(patient)&clinical-status=resolved") == [])
  }

  @Test("Each entry of a batch has its own fate, its warnings and its caller's rights, and a repeat stores nothing")
  func batches() async throws {
    let patient = try await caller.create(Sample.patient(number))
    let pulse = Sample.observation(of: patient)
    let doubtful = pulse.with("code", ["coding": [["system": "http://snomed.info/sct", "code": "364075004"]]])
    let entries: [(String, String, JSONValue?)] = [
      ("POST", "Observation", pulse), ("POST", "Observation", pulse), ("POST", "Observation", doubtful),
      ("POST", "Observation", Sample.observation(of: "Patient/none")), ("GET", "/Observation?patient=\(patient)", nil),
      ("POST", "", ["resourceType": "Bundle", "type": "batch"]), ("GET", "Slot?service=england/2000099999", nil),
    ]
    let id = "x-request-id: \(Identifier.random())"
    let direct = try await caller.send("GET", entries[6].1).status
    for _ in 0..<2 {
      let answers = try await batch(entries, [id])
      let statuses = answers.map { Int($0["response"]?["status"]?.string?.prefix(3) ?? "") }
      #expect(statuses == [201, 201, 201, 422, 200, 400, direct])
      #expect(answers[2]["response"]?["outcome"]?.text().contains("doubtful-code") == true)
      #expect(answers[4]["resource"]?.entries.count == 3)
    }
  }
}
