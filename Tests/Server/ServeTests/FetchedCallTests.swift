import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("A fetched call includes what its parts refer to, or names it")
struct FetchedCallTests {
  private let store = EncounterStore { MemoryKeyspace("\($0)") }

  private struct Fetched {
    var resources: [String: JSONValue] = [:]
    var included: Set<String> = []
    var leftOut: Set<String> = []
    var text = ""
  }

  private static func resource(_ name: String, _ links: [String: String] = [:]) -> JSONValue {
    let parts = name.split(separator: "/").map { JSONValue.string(String($0)) }
    return links.reduce(["resourceType": parts[0], "id": parts[1]]) { $0.with($1.key, Own.link($1.value)) }
  }

  private static let call = resource("Encounter/call", ["subject": "Patient/own"]).with("status", "finished")
  private static let parts = (0..<4).map {
    resource("Observation/part\($0)", ["subject": "Patient/own", "encounter": "Encounter/call"])
  }
  private static let includable =
    ["Medication/a", "Practitioner/a", "Organization/a", "HealthcareService/a", "Location/clinic"].map { resource($0) }
    + [
      resource("Condition/own", ["subject": "Patient/own"]),
      resource("Condition/earlier", ["encounter": "Encounter/earlier"]),
    ]
  private static let excluded = [
    resource("Patient/other"), resource("Condition/other", ["subject": "Patient/other"]),
    resource("Encounter/other", ["subject": "Patient/other"]),
    resource("Observation/other", ["encounter": "Encounter/other"]),
    resource("Encounter/earlier", ["subject": "Patient/own"]), resource("Binary/a", ["securityContext": "Patient/own"]),
    resource("Observation/withdrawn", ["subject": "Patient/own"]).with("status", "entered-in-error"),
    // Only an export can bring a fact that is in no record.
    resource("Condition/nobody").with("subject", ["display": "a stranger"])
      .with("meta", ["versionId": "1", "tag": [["system": .string(Vocabulary.homeTag), "code": "england"]]]),
  ]

  private func add(_ resources: [JSONValue], at nation: Nation = .england) async throws {
    for resource in resources {
      try await store.perform(StoreResources(at: nation, [resource]), as: EncounterLab.request())
    }
  }

  private func referring(_ resource: JSONValue, to names: [String]) -> JSONValue {
    resource.with("extension", .array(names.map { ["url": "urn:see", "valueReference": Own.link($0)] }))
  }

  private func fetch(_ path: String, by caller: FHIRCaller, _ headers: [String] = []) async throws -> Fetched {
    var (fetched, next) = (Fetched(), Optional(path))
    while let path = next {
      let answer = try await caller.send("GET", String(path.trimmingPrefix("/")), bytes: [], headers)
      try #require(answer.status == 200, "\(answer.text)")
      fetched.text += answer.text
      next = answer.json?.nextLink
      for entry in answer.json?.elements("entry") ?? [] {
        fetched.leftOut.formUnion(entry["resource"]!.elements("issue").compactMap { $0["diagnostics"]?.string })
        guard let name = entry["resource"]?.name else { continue }
        fetched.resources[name] = entry["resource"]
        if entry["search"]?["mode"] == "include" { fetched.included.insert(name) }
      }
    }
    return fetched
  }

  @Test("Whatever refers to what, a role gets exactly what it may read and is not another's", arguments: 1...UInt64(16))
  func references(seed: UInt64) async throws {
    var random = SplitMix64(seed: seed)
    let records = try FHIRCaller.with(role: "records", on: store.context)
    let request = try await records.get(
      #require(records.get(records.requestAmbulance())["focus"]?["reference"]?.string))
    let strangersAddress = try #require(request["locationReference"]?[0]?["reference"]?.string)
    let targets =
      (Self.includable + Self.includable + Self.excluded + Self.parts).compactMap(\.name)
      + [strangersAddress, "Practitioner/missing", "https://example.org/fhir/Practitioner/a"]
    // A resource without a subject belongs to the first patient that it mentions, so only parts mention the other.
    func linked(_ resource: JSONValue) -> JSONValue {
      let names = (0..<2).map { _ in targets[random.below(targets.count)] }
      return referring(resource, to: names.filter { resource["subject"] != nil || $0 != "Patient/other" })
    }
    try await add([Self.resource("Patient/own")] + Self.excluded + ([Self.call] + Self.parts).map(linked))
    for resource in Self.includable { try await add([linked(resource)], at: random.oneIn(3) ? .wales : .england) }

    for role in ["records", "dispatch", "prescribing"] {
      let caller = try FHIRCaller.with(role: role, on: store.context)
      let fetched = try await fetch("Encounter/call/$everything?_count=\(1 + random.below(7))", by: caller)
      let referred = Set(fetched.resources.values.flatMap(\.references))
      #expect(referred.subtracting(fetched.resources.keys) == fetched.leftOut)
      var expected: Set<String> = []
      for name in referred.intersection(Self.includable.compactMap(\.name))
      where try await caller.send("GET", name).status == 200 {
        expected.insert(name)
      }
      #expect(fetched.included == expected, "\(role)")
    }
    let record = try await fetch("Patient/own/$everything", by: records)
    #expect(Set(record.resources.values.flatMap(\.references)).subtracting(record.resources.keys) == record.leftOut)
    #expect(record.included.isSubset(of: Self.includable.compactMap(\.name)))
  }

  @Test("A masked part reveals nothing that it refers to, and what break-glass shows is logged")
  func restricted() async throws {
    let patient = Self.resource("Patient/own").with("meta", ["security": [["code": "R"]]])
    let names = ["Medication/a", "Condition/own", "Practitioner/missing"]
    try await add([patient, Self.call, referring(Self.parts[0], to: names)] + Self.includable.dropLast())
    let oversight = AccessRecorder(store.context)
    let caller = try FHIRCaller.with(role: "records", on: store.context, oversight: oversight)
    let masked = try await fetch("Encounter/call/$everything", by: caller)
    #expect(masked.text.contains("suppressed") && !names.contains { masked.text.contains($0) })
    let opened = try await fetch("Encounter/call/$everything", by: caller, ["x-break-glass: catching up"])
    #expect(opened.included == Set(names.prefix(2)) && opened.leftOut == [names[2]])
    try await oversight.log.flush(timeout: .seconds(600))
    #expect(
      try await FHIRCaller.with(role: "auditor", on: store.context).get("AuditEvent?patient=own").text().contains(
        "1 Condition"))
  }

  @Test("A booking brings its slot and schedule from another nation")
  func booking() async throws {
    let caller = try FHIRCaller.with(role: "records", on: store.context)
    let published = try await caller.does("Slot/$publishSlots", Sample.slots(1).with("nation", "wales"))
    let call = try await caller.open()
    try await caller.does(
      "\(published.reference("resource", to: "Slot"))/$bookAppointment", ["encounter": .string(call)])
    let fetched = try await fetch("\(call)/$everything", by: caller)
    #expect(fetched.included == Set(published.references("resource")) && fetched.leftOut == [])
  }

  @Test("A page follows a limited number of references, and names the rest")
  func limit() async throws {
    let staff = (0...500).map { "Practitioner/p\($0)" }
    try await add([Self.resource("Patient/own"), referring(Self.call, to: staff)] + staff.map { Self.resource($0) })
    let fetched = try await fetch("Encounter/call/$everything", by: .with(role: "records", on: store.context))
    #expect(fetched.included.count == 500 && fetched.included.union(fetched.leftOut) == Set(staff))
  }
}
