import QuartetBase
import QuartetJSON
import QuartetSynthetic
import QuartetTestSupport
import Testing

@Suite struct PublishedCodeTests {
  private struct Coding: Hashable, CustomStringConvertible {
    var system: String
    var code: String
    var display: String
    var description: String { "\(system)|\(code) \(display)" }
  }

  private static func codings(_ value: JSONValue, _ found: inout Set<Coding>) {
    if let system = value["system"]?.string, let code = value["code"]?.string {
      found.insert(Coding(system: system, code: code, display: value["display"]?.string ?? ""))
    }
    for element in value.array ?? [] { codings(element, &found) }
    for member in value.members ?? [] { codings(member.value, &found) }
  }

  @Test("Codes of NHS Pathways and UK Core are of active lists, each with the name that is published with it")
  func published() throws {
    var found: Set<Coding> = []
    for encounter in draw(600) {
      for resource in encounter.resources.prefix(2) { Self.codings(try JSONValue(parsing: resource.body), &found) }
    }
    let lists = try (PublishedList.read("dispositions.txt") + PublishedList.read("number-verification.txt"))
      .filter { $0.status == "active" }
    let known = lists.flatMap { list in
      list.codes.map { Coding(system: list.system, code: $0.code, display: $0.name) }
    }
    let used = found.filter {
      $0.system.hasSuffix("/pathways-dx-codes") || $0.system.hasPrefix("https://fhir.hl7.org.uk/")
    }
    #expect(used.subtracting(known) == [])
    #expect(Set(used.map(\.system)).count == 3, "Pathways, and the status of numbers in England and in Wales")
    #expect(used.contains { $0.code == "Dx12" && $0.display.hasSuffix("2 Hours") })
    #expect(found.contains { $0.system == "https://quartet.example/CodeSystem/disposition" && $0.code == "self-care" })
  }

  @Test(
    "With a delay everything is the same but later, and the last call has just been triaged",
    arguments: [1, 1_000, 12_000])
  func delay(count: Int) throws {
    let now = 1_800_000_000
    let delay = SyntheticEncounters.delay(ofFirst: count, endingAt: now)
    var plain = SyntheticEncounters(seed: 3)
    var delayed = SyntheticEncounters(seed: 3, delay: delay)
    var last = 0
    for _ in 0..<count {
      let (one, other) = (plain.next(), delayed.next())
      #expect(other.start == one.start + delay && one.resources.map(\.id) == other.resources.map(\.id))
      last = other.start
    }
    let triaged = last + 605
    #expect((now - 150...now).contains(triaged), "\(now - triaged) s ago")
  }
}
