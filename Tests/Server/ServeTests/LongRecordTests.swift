import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Pages of a long record")
struct LongRecordTests {
  /// Counts the rows about observations that the keyspaces return.
  private final class Meter: Sendable {
    struct Counts {
      var bodies: Int = 0
      var bodiesAtOnce: Int = 0
      var indexRows: Int = 0
    }

    let counts: Mutex<Counts> = Mutex(Counts())
  }

  private struct MeteredKeyspace: KeyValueStore {
    let base: MemoryKeyspace
    let meter: Meter

    var name: String { base.name }

    func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
      let reply = try await base.read(query, options: options)
      guard case .range(let result) = reply.value else { return reply }
      let keys: [String] = result.items.map { String(decoding: $0.key.bytes, as: UTF8.self) }
      let bodies: Int = keys.count { $0.hasPrefix("r/Observation/") }
      meter.counts.withLock { counts in
        counts.bodies += bodies
        counts.bodiesAtOnce = max(counts.bodiesAtOnce, bodies)
        counts.indexRows += keys.count { $0.hasPrefix("ix/enc/visit/Observation/") }
      }
      return reply
    }

    func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
      async throws(QuartetError) -> StaleReply<ReadResult.Value>
    {
      try await base.readStale(query, within: bound, options: options)
    }

    func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
      try await base.write(command, options: options)
    }
  }

  private let keyspaces: [MemoryKeyspace] = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let meter: Meter = Meter()
  private let serials: Range<Int> = 1_000..<1_320

  private var store: EncounterStore<MeteredKeyspace> {
    EncounterStore { MeteredKeyspace(base: keyspaces[Int($0.rawValue) - 1], meter: meter) }
  }
  /// The observations that searches should list. Every tenth one is marked as entered in error, and is omitted.
  private var valid: [String] { serials.filter { $0 % 10 != 0 }.map { "Observation/o\($0)" } }

  private func add(_ resources: [JSONValue], at nation: Nation = .england) async throws {
    for start in stride(from: 0, to: resources.count, by: 20) {
      let some: [JSONValue] = Array(resources[start...].prefix(20))
      try await store.perform(StoreResources(at: nation, some), as: EncounterLab.request())
    }
  }

  private func observation(_ serial: Int) -> JSONValue {
    Sample.observation(of: "Patient/p", in: "Encounter/visit").with("id", .string("o\(serial)"))
      .with("status", serial % 10 == 0 ? "entered-in-error" : "final")
      .with("effectiveDateTime", .string("\(serial + 600)"))
  }

  private func fillRecord() async throws {
    let patient: JSONValue = try Sample.patient("9434765919")
    try await add([
      patient.with("id", "p"), patient.with("id", "alike").with("identifier", nil),
      Sample.encounter.with("id", "visit").with("status", "finished").with("subject", ["reference": "Patient/p"]),
      ["resourceType": "AllergyIntolerance", "id": "a", "patient": ["reference": "Patient/alike"]],
      Sample.observation(of: "Patient/alike").with("id", "theirs"),
    ])
    try await add(serials.dropLast(20).map(observation))
    try await add(serials.suffix(20).map(observation), at: .wales)
  }

  private func page(_ path: String) async throws -> (bundle: JSONValue, read: Meter.Counts) {
    meter.counts.withLock { $0 = Meter.Counts() }
    let caller: FHIRCaller = try .with(role: "records", on: store.context)
    return (try await caller.get(String(path.trimmingPrefix("/"))), meter.counts.withLock { $0 })
  }

  private func expectCheapPages(of path: String, listing expected: [String], eachWith text: String = "searchset")
    async throws
  {
    var found: [String] = []
    var link: String? = path + "_count=100"
    while let next = link {
      let (bundle, read) = try await page(next)
      #expect(read.bodies <= 128, "\(next)")
      #expect(bundle.text().contains(text), "\(next)")
      found += bundle.entries
      link = bundle.nextLink
      if link == nil || bundle["total"] != nil { #expect(bundle["total"] == .integer(expected.count), "\(next)") }
    }
    #expect(found == expected, "\(path)")
  }

  // The record is slow to store, so one test covers all its searches.
  @Test("A page reads about as much as it returns, and keeps the order, the warnings and the revision")
  func pages() async throws {
    try await fillRecord()
    try await expectCheapPages(of: "Observation?patient=p&status=final&", listing: valid, eachWith: "Patient/alike")
    try await expectCheapPages(of: "Observation?encounter=visit&", listing: valid)
    let all: [String] = serials.map { "Observation/o\($0)" }
    try await expectCheapPages(of: "Encounter/visit/$everything?", listing: ["Encounter/visit", "Patient/p"] + all)
    var whole: [String] = ["Encounter/visit"] + all
    whole.insert("Patient/p", at: whole.count - 20)
    try await expectCheapPages(of: "Patient/p/$everything?", listing: whole, eachWith: "possible-allergy")

    let sorted = try await page("Observation?patient=p&_sort=-date&_count=2")
    #expect(sorted.bundle.entries == ["Observation/o1319", "Observation/o1318"] && sorted.read.bodiesAtOnce <= 64)
    #expect(sorted.bundle.text().contains("Observation/theirs"))
    #expect(try await page("Observation?patient=p&_count=1&_total=accurate").bundle["total"] == .integer(valid.count))

    let first = try await page("Observation?patient=p&_count=10")
    #expect(first.read.indexRows < 250)
    try await add([observation(1_001).with("id", "later")])
    let link: String = try #require(first.bundle.nextLink)
    let linkWithoutCursor: String = link.split(separator: ".").dropLast().joined(separator: ".")
    for next in [link, linkWithoutCursor] { #expect(try await page(next).bundle.entries == Array(valid[10..<20])) }
    #expect(try await page(linkWithoutCursor + ".2000000000").bundle.entries == [])

    // The only match comes after the first batch of index rows, and that batch contains a corrupt row.
    try await keyspaces[0].put("ix/enc/visit/Observation/!", "null", options: WriteOptions(includingReserved: true))
    let rare = try await page("Observation?encounter=visit&date=1811&_count=10").bundle
    #expect(rare.entries == ["Observation/o1211"] && rare["total"] == 1 && rare.text().contains("damaged"))
  }
}
