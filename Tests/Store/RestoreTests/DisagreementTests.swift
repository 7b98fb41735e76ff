import QuartetBackup
import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetRestore
import QuartetStorage
import Testing

@Suite("A restore does not choose between two histories")
struct DisagreementTests {
  private let bench: Bench
  private let first: Bench.Node
  /// The same node after it has started from an old copy of its disk.
  private let second: Bench.Node

  init() throws {
    bench = try Bench()
    first = try Bench.Node("wales-1", bench)
    second = try Bench.Node("wales-1", bench)
    try bench.write(.put("common"), on: first, second)
    for step in 0..<3 {
      try bench.write(.put("k\(step)"), on: first)
      first.backUp()
    }
  }

  private func goOn(for length: Int) throws {
    for step in 0..<length { try bench.write(.put("other\(step)"), on: second) }
    for _ in 0..<2 { second.backUp() }
  }

  /// Returns the series that the refusal advises to leave out.
  private func advice() throws -> [String] {
    let refusal = try #require(bench.refusal())
    #expect(refusal.code == .contradiction && bench.refusal { $0.isPlan = true } == refusal)
    let names = try #require(refusal.description.firstMatch(of: /add: --without (\S+)/)).1
    return names.split(separator: ",").map(String.init)
  }

  @Test("Both are named, and either can be chosen, be the later one shorter or longer", arguments: [1, 3, 6])
  func chosen(length: Int) throws {
    try goOn(for: length)
    #expect(bench.notes.contains { $0.contains("history has diverged") })
    let names = try advice()
    #expect(names == ["wales/wales-1.0.0001"])

    let (report, state) = try bench.restore { $0.leftOut = names }
    #expect(state.header.setHash == second.store.header.setHash && report.warnings[0].contains(names[0]))
    let earlier = try bench.restore { $0.leftOut = ["wales/wales-1.0.0002"] }
    #expect(earlier.state.header.setHash == first.store.header.setHash)
    #expect(bench.refusal { $0.leftOut = ["wales/none"] }?.code == .notThere)
  }

  @Test("The advice keeps the later era, although an old copy wrote last")
  func laterEra() throws {
    let command = Command(envelope: Envelope(), body: .put("era"))
    let entry = Entry.after(first.store.header.mark, command, term: Term(era: 2).rawValue, at: bench.time)
    _ = try Applier.apply(ApplyBatch(group: Bench.group, entries: [entry], resultsFrom: nil), to: first.store)
    first.backUp()
    try goOn(for: 6)
    #expect(try advice() == ["wales/wales-1.0.0002"])
  }

  @Test("Two histories under one name can be told apart")
  func namesakes() throws {
    let old = try bench.replaceStorage()
    try goOn(for: 2)
    try bench.copy(old)
    let names = try advice()
    #expect(try bench.restore { $0.leftOut = names }.state.header.setHash == second.store.header.setHash)
  }

  @Test("A later history is found although the longer one is compacted beyond its end")
  func compacted() throws {
    try bench.write(.delete("k"), on: first)
    try bench.write(.compact(first.revision), on: first)
    try bench.write(.put("last"), on: first)
    try first.sweep()
    try bench.replaceStorage()
    first.backUp()
    try goOn(for: 1)
    #expect(try advice() == ["wales/wales-1.0.0002"])
  }

  @Test("A time when all clocks were fast does not make two histories of one")
  func fastClocks() throws {
    bench.time += 7_200_000
    try bench.write(.put("fast"), on: first)
    first.backUp()
    first.backUp(.wanted)
    bench.time -= 7_200_000
    try bench.write(.delete("k"), on: first)
    try bench.write(.compact(first.revision), on: first)
    try bench.write(.put("last"), on: first)
    first.backUp()
    try first.sweep()
    first.backUp(.wanted)
    #expect(try bench.restore().report.revision == first.revision)
  }

  @Test("A point before they part is restored, and the other history is named")
  func beforeParting() throws {
    try goOn(for: 6)
    let report = try bench.restore(.revision(Revision(2))).report
    #expect(report.warnings.contains { $0.contains("wales/wales-1.0.0001 diverges from the chosen source") })
  }
}
