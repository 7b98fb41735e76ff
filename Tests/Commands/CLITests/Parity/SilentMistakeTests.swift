import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetServerSupport

@Suite("A sender's mistake that would hide something is named")
struct SilentMistakeTests {
  private let cluster: ParityCluster

  init() async throws { cluster = try await ParityCluster() }

  private func load(_ json: JSONValue, as name: String = "in.json", _ options: ImportOptions = ImportOptions())
    async throws -> ImportReport
  {
    let folder = try TemporaryDirectory()
    return try await cluster.shelf.take(folder.file(name, json.text()), options: options)
  }

  @Test("An encounter as a bare id, and a medicine that cannot be followed", arguments: [Entrance.put, .fileImport])
  func references(entrance: Entrance) async throws {
    let subject = "Patient/\(cluster.patient!)"
    let finding = Sample.observation(of: subject, in: "visit-7")
    #expect(try await cluster.enter(finding, through: entrance)?.contains { $0.contains("part of its call") } == true)
    let statement: JSONValue = [
      "resourceType": "MedicationStatement", "status": "active", "subject": ["reference": .string(subject)],
      "medicationReference": ["reference": "#absent"],
    ]
    #expect(
      try await cluster.enter(statement, through: entrance)?.contains { $0.contains("name the medicine") } == true)
  }

  @Test("The import refuses a resource in another patient's call, and no other")
  func otherPatientsCall() async throws {
    for (id, patient, codes) in [("a", cluster.patient!, []), ("b", cluster.stranger!, ["anothers-record"])] {
      let finding = Sample.observation(of: "Patient/\(patient)", in: "Encounter/\(cluster.call!)").with(
        "id", .string(id))
      #expect(try await load(finding).refusals.flatMap(\.issues).map(\.code) == codes)
    }
  }

  @Test("A Bundle whose entries are misspelt or continued elsewhere", arguments: ["in.json", "in.ndjson"])
  func bundles(name: String) async throws {
    let entries: JSONValue = [["resource": R4.Patient(unknown: nil).json.with("id", "p")]]
    let misspelt: JSONValue = ["resourceType": "Bundle", "type": "batch", "entries": entries]
    let page: JSONValue = [
      "resourceType": "Bundle", "type": "searchset", "link": [["relation": "next", "url": "https://example.org/2"]],
      "entry": entries,
    ]
    for bundle in [misspelt, page] {
      #expect(try await load(bundle, as: name).warned.flatMap(\.issues).contains { $0.code == "incomplete" })
    }
    #expect(try await cluster.caller().send("POST", "", misspelt).status == 422)
  }

  @Test("A call keeps a misspelt detail and an unreadable date of birth as text")
  func callerDetails() async throws {
    let details: JSONValue = [
      "resourceType": "Patient", "birthdate": "1961-04-12", "birthDate": "04/25/1961", "gender": "",
    ]
    let answer = try await cluster.caller().does(
      "Encounter/$takeCall", ["service": "england/X26", "details": details, "encounter": Sample.encounter])
    let stored = try await cluster.caller().get(answer.reference("patient"))
    #expect(stored["birthDate"] == nil && stored.elements("extension").count == 2)
    #expect(answer.values("warning").count { $0["code"] == "replaced" } == 2)
  }

  @Test("An export with a resource that is in no patient's record can be imported twice")
  func repeatedExport() async throws {
    _ = try await cluster.enter(Sample.observation(of: "17"), through: .put)
    let (folder, other) = (try TemporaryDirectory(), Shelf())
    let file = try folder.file("all.ndjson", await cluster.shelf.export().joined(separator: "\n"))
    for _ in 1...2 { #expect(try await other.take(file).refusals == []) }
  }

  @Test("The import says why it waits")
  func waiting() async throws {
    let wales = cluster.shelf.nations[2]
    let reasons = Mutex<[String]>([])
    var options = ImportOptions()
    options.onRetry = { reason in
      reasons.withLock { $0.append(reason) }
      wales.intercept(nil)
    }
    wales.intercept { _ in .refused }
    #expect(try await load(Sample.patient("9434765870").with("id", "p"), options).isAllIn)
    #expect(reasons.withLock { $0 }.contains { $0.contains(wales.name) })
  }
}
