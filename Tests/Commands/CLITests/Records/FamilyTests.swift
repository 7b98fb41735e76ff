import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetImport

/// Random imports, merges, links and calls over three pairs of twins, whose numbers get mixed up.
private struct Families {
  let surgery = Surgery()
  var random: SplitMix64
  /// The records that each person is known to have.
  var records: [[ResourceID]] = Array(repeating: [], count: 6)
  /// The person to whom each allergy and prescription item really belongs. Nil if it was filed under an NHS number that
  /// both twins may have.
  var truth: [String: Int?] = [:]
  /// Allergies that an import has refused or warned of.
  var named: Set<String> = []

  mutating func below(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }

  private mutating func patient(_ id: String, _ person: Int) -> JSONValue {
    // Persons 0 and 1 are twins, as are 2 and 3, and 4 and 5. Pick the person's own number, the number that the pair
    // shares (10 for the first pair), or none.
    let number = [person, person, 10 + person / 2, nil][below(4)]
    let facts: JSONValue = [
      "birthDate": .string("201\(person / 2)-02-03"), "multipleBirthInteger": .integer(person % 2 + 1),
    ]
    return Made.patient(
      id, ["Ivo", "Isaura"][person % 2], number, isVerified: number == person && below(2) == 0, facts
    )
    .with(Made.home(Nation.allCases[below(4)]))
  }

  private mutating func importSome(_ step: Int, _ person: Int) async throws {
    let (id, text) = ("p\(step)", "a\(step)")
    var file = [patient(id, person)]
    if let earlier = records[person].randomElement(using: &random), below(3) == 0 {
      file[0] = file[0].with(Made.link(["replaces", "replaced-by"][below(2)], Made.to(earlier.text)))
    }
    truth[text] = person
    switch below(5) {
    case 0: file.append(Made.allergy(text, of: Made.byNumber(person)))
    case 1:
      var contained = patient("c", person)
      contained.setMember("meta", to: nil)
      file.append(Made.allergy(text, of: ["reference": "#c"], ["contained": [contained]]))
    case 2:
      file.append(Made.allergy(text, of: Made.byNumber(10 + person / 2)))
      truth.updateValue(nil, forKey: text)
    default: file.append(Made.allergy(text, of: Made.to(id)))
    }
    let source = ["gp", "trust"][below(2)]
    let report = try await surgery.take(file, from: source)
    if (report.refusals + report.warned).contains(where: { $0.place.line == 2 }) { named.insert(text) }
    if !report.refusals.contains(where: { $0.place.line == 1 }) {
      records[person].append(try await surgery.id(id, of: source))
    }
  }

  mutating func step(_ step: Int) async throws {
    let (person, shift) = (below(6), surgery.shift)
    guard let record = records[person].randomElement(using: &random), below(2) == 0,
      let active = try await surgery.store.context.within(.seconds(600)).active(record)
    else { return try await importSome(step, person) }
    let nation = Nation.allCases[below(4)]
    switch below(3) {
    case 0:
      guard let other = records[person].randomElement(using: &random),
        let survivor = try await surgery.store.context.within(.seconds(600)).active(other), survivor != active
      else { return }
      try await shift.json("patient", "merge", active.text, survivor.text)
    case 1:
      let call = try await shift.call(at: "\(nation)/X26")
      truth[try await shift.item(for: call)] = person
      try await shift.json("patient", "link", active.text, "--encounter", call)
    default:
      let registered = try await shift.json(
        "patient", "register", "--nation", "\(nation)", "--number", Made.number(person).digits)
      records[person].append(try #require(try registered["patient"].flatMap { ResourceID(try $0.id()) }))
    }
  }
}

@Suite struct FamilyTests {
  @Test(
    "Each resource is in exactly one person's record, the right one, or is named; and the export imports whole",
    arguments: ChosenSeeds.or(1...10))
  func families(seed: UInt64) async throws {
    var families = Families(random: SplitMix64(seed: seed))
    for step in 0..<40 { try await families.step(step) }
    let surgery = families.surgery
    let all = try await surgery.shelf.export().map { try JSONValue(parsing: Array($0.utf8)) }
    let check = try await surgery.store.check().faults
    #expect(check.filter { !$0.isNote } == [])
    let noted = Set(check.filter { $0.rule == 18 }.flatMap(\.about))

    var owners: [String: Set<ResourceID>] = [:]
    for patient in all where patient["resourceType"] == "Patient" {
      let record = try await surgery.record(#require(patient["id"]?.string.flatMap { ResourceID($0) }))
      let ids = Set(record.resources.map(\.id))
      let people = families.records.indices.filter { !ids.isDisjoint(with: families.records[$0]) }
      #expect(people.count <= 1, "two people share a record")
      // A whole record also covers unmerged records that are certainly the person's, so ownership is counted without them.
      for resource in try await surgery.store.context.allowingEachRead(.seconds(600)).mergedRecord(of: record.patient)
        .resources
      {
        owners[resource.id.text, default: []].insert(record.patient)
        #expect(ids.contains(resource.id))
      }
      for resource in record.resources {
        guard case let person?? = families.truth[resource.json["code"]?["text"]?.string ?? resource.id.text] else {
          continue
        }
        #expect(people == [person], "\(resource.type)/\(resource.id) is in another's record")
      }
    }
    for resource in all {
      let id = try #require(resource["id"]?.string)
      let count = owners[id]?.count ?? 0
      #expect(count == 1 || count == 0 && noted.contains("AllergyIntolerance/\(id)"), "\(id) is in \(count) records")
    }
    let stored = Set(all.flatMap { [$0["code"]?["text"]?.string, $0["id"]?.string] }.compactMap { $0 })
    #expect(Set(families.truth.keys).subtracting(stored).subtracting(families.named) == [])

    let copy = Surgery()
    for round in 1...2 {
      let report = try await copy.take(all.shuffled(using: &families.random), from: nil)
      #expect(report.refusals.flatMap(\.lines) == [], "import \(round)")
    }
    #expect(try await copy.shelf.exported() == surgery.shelf.exported())
  }
}
