import QuartetBase
import QuartetFHIR
import QuartetJSON
import QuartetTestSupport
import Testing

@Suite("A repair makes any resource valid, and loses no value")
struct RepairTests {
  private static let oddValues: [JSONValue] = [
    .null, "", " odd ", "two  words", 7, true, [], [:], ["a", .null], [.null, ["id": "1"]], ["odd": "kept"],
    [["url": "u"]],
    ["reference": "Patient/1"], ["resourceType": "Patient", "odd": 1],
  ]

  /// Removes, replaces, renames or doubles about one member in `odds`.
  private func damaged(_ value: JSONValue, odds: Int, _ random: inout SplitMix64) -> JSONValue {
    if let elements = value.array { return .array(elements.map { damaged($0, odds: odds, &random) }) }
    guard let members = value.members else { return value }
    var result: JSONValue = [:]
    for member in members {
      let odd = Self.oddValues[random.below(Self.oddValues.count)]
      switch member.name == "resourceType" ? -1 : random.below(odds * 4) {
      case 0: break
      case 1: result.setMember(member.name, to: odd)
      case 2:
        result.setMember(member.name.replacing("String", with: "Code") + (random.oneIn(2) ? "s" : ""), to: member.value)
      case 3:
        result.setMember(member.name, to: member.value)
        result.setMember("_" + member.name, to: odd)
      default: result.setMember(member.name, to: damaged(member.value, odds: odds, &random))
      }
    }
    return result
  }

  /// The texts in a value, also in moved parts. An extension's URL may go with its empty value.
  private func texts(in value: JSONValue) -> Set<String> {
    if value["url"]?.string == ResourceRepair.extensionURL, let text = value["valueString"]?.string {
      return texts(in: (try? JSONValue(parsing: Array(text.utf8))) ?? .null)
    }
    if let text = value.string { return text.isEmpty ? [] : [text] }
    let parts = value.array ?? (value.members ?? []).filter { $0.name != "url" }.map(\.value)
    return parts.reduce(into: []) { $0.formUnion(texts(in: $1)) }
  }

  @Test(
    "Damaged copies of the published samples", .enabled(if: FHIRSamples.areHere, "there is no folder of FHIR samples"))
  func samples() throws {
    let resources = try FHIRSamples.names.map { try JSONValue(parsing: FHIRSamples.bytes($0)) }
      .flatMap { $0["entry"]?.array?.compactMap { $0["resource"] } ?? [$0] }
      .filter { ResourceValidator().validate($0).isValid && $0.serialized().count < 4_000 }
    try #require(resources.count > 20)
    for resource in resources { #expect(ResourceRepair(resource).resource == resource) }
    for seed in ChosenSeeds.or(1...500) {
      var random = SplitMix64(seed: seed)
      let given = damaged(resources[random.below(resources.count)], odds: 2 + random.below(10), &random)
      let repaired = ResourceRepair(given).resource
      try #require(ResourceValidator().validate(repaired).errors == [], "seed \(seed): \(given.text())")
      try #require(texts(in: given).subtracting(texts(in: repaired)) == [], "seed \(seed): \(given.text())")
    }
  }

  @Test("Every type can be completed from nothing, and gets no value but a status or an intent")
  func bare() {
    for type in ResourceValidator.resourceTypes {
      let repaired = ResourceRepair(["resourceType": .string(type)]).resource
      #expect(ResourceValidator().validate(repaired).errors == [], "\(type)")
      #expect(texts(in: repaired).isSubset(of: [type, "unknown", "in-progress", "plan"]), "\(type)")
    }
  }
}
