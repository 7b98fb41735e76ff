import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetImport
import QuartetJSON
import QuartetTestSupport
import Testing

@testable import QuartetServerSupport

@Suite("Every entrance that accepts a resource stores, shows and warns of the same")
struct ParityTests {
  private struct Outcome: Equatable {
    var shown: [String]
    var warnings: Set<String>
  }

  @Test("Facts with mistakes give the same result through all entrances")
  func parity() async throws {
    var accepted: Set<Entrance> = []
    let ids = try await ParityCluster()
    for seed in ChosenSeeds.or(1...60) {
      let fact = SloppyFact(seed: seed, patient: ids.patient, call: ids.call)
      var first: (entrance: Entrance, outcome: Outcome)?
      // The manual's table of differences has a row for what an operation takes from its arguments.
      for entrance in Entrance.allCases where !(entrance.isOperation && fact.misnamesOwner) {
        let context: Comment = "seed \(seed), \(entrance): \(fact.json.text())"
        guard let outcome = try await enter(fact, through: entrance, context) else {
          #expect(!fact.mistakes.isEmpty || entrance.isOperation, context)
          continue
        }
        accepted.insert(entrance)
        if let first { #expect(outcome == first.outcome, "\(context), unlike \(first.entrance)") }
        first = first ?? (entrance, outcome)
      }
    }
    guard !ChosenSeeds.exist else { return }
    #expect(accepted == Set(Entrance.allCases))
  }

  private func enter(_ fact: SloppyFact, through entrance: Entrance, _ context: Comment) async throws -> Outcome? {
    let cluster = try await ParityCluster()
    let store = cluster.shelf.store
    let member = fact.type == "AllergyIntolerance" ? "patient" : "subject"
    if fact.mistakes.contains(.reusedID), fact.json[member] != nil, !fact.misnamesOwner {
      let earlier = fact.json.with(member, ["reference": .string("Patient/\(cluster.stranger!)")]).with(
        "encounter", nil)
      _ = try await cluster.enter(earlier, through: entrance.isOperation ? .put : entrance)
    }
    let strangers = try await store.record(of: cluster.stranger).resources
    let warnings = try await cluster.enter(fact.json, through: entrance)
    #expect(try await store.record(of: cluster.stranger).resources == strangers, context)
    guard let warnings else { return nil }

    let stored = try cluster.shelf.rows.joined().filter { $0.key.bytes.starts(with: "r/".utf8) }.map {
      try JSONValue(parsing: $0.value!.bytes)
    }
    for resource in stored { #expect(ResourceValidator().validate(resource).errors == [], context) }
    #expect(try await store.check().faults.filter { !$0.isNote } == [], context)
    return Outcome(shown: try await shown(fact.type, in: cluster, stored), warnings: Set(warnings.map(Self.reason)))
  }

  /// The import reports a warning's path separately, and the server appends the resources that it names.
  private static func reason(_ warning: String) -> String {
    warning.replacing(/^[A-Z][\w.\[\]]+:\s/, with: "").replacing(/\s\(\w+\/[^)]+\)$/, with: "")
  }

  private func shown(_ type: String, in cluster: ParityCluster, _ stored: [JSONValue]) async throws -> [String] {
    let store = cluster.shelf.store
    let summary = try await store.safetySummary(of: cluster.call)
    var shown = summary.allergies.map { "\($0.status) \($0.text)" } + (summary.flags + summary.medicines).map(\.text)
    let record = try await store.record(of: cluster.patient).resources
    if type != "Location" { shown.append("\(record.count { $0.type == type }) in the record") }
    let number = try #require(R4.Patient(json: try Sample.patient("9434765870"))?.numbers.first?.number)
    shown += try await store.findPatients(number).patients.map { "found by number, with \($0.alerts)" }
    let details = Demographics(given: "Megan", family: "Pryce", birthDate: "1985-07-12", gender: "female")
    shown += try await store.matchPatients(details).patients.map { "matched in \($0.agreement ?? 0) details" }
    return shown + stored.compactMap { R4.Location(json: $0)?.text }
  }
}
