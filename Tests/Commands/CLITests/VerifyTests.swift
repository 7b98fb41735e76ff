import QuartetBase
import QuartetJSON
import QuartetClient
import QuartetStorage
import Synchronization
import Testing
import QuartetWire

@testable import QuartetCLI
@testable import QuartetOperating

extension DigestResult {
  /// The answer of a node that gives up its scan of the tables, and is then asked by key.
  fileprivate static let fallBackToKeys = DigestResult(setHash: .zero, rows: 0, next: Key([]), members: [], damaged: [], error: "")
}

/// A node that holds made-up rows and answers in slices, by key.
struct FakeSource: DigestSource {
  var name: String
  /// Number of the key, content.
  var rows: [(Int, String)]
  var slice = 10
  var damaged: [Digest] = []
  var error = ""
  var isUnreachable = false
  /// Fails from this key on.
  var failsFrom = Int.max

  static func key(_ number: Int) -> Key { Key("k" + String(String(100_000 + number).dropFirst())) }

  func digest(of keyspace: String, _ query: DigestQuery) async throws(QuartetError) -> DigestResult {
    if !isUnreachable, ScrubCursor(query.range.start).isTableScan { return .fallBackToKeys }
    if isUnreachable || query.range.start >= Self.key(min(failsFrom, 99_999)) {
      throw QuartetError(code: .deadlineExceeded, outcome: .notApplied, message: "no answer")
    }
    let inside = rows.filter { query.range.contains(Self.key($0.0)) }
    let covered = inside.prefix(slice)
    var result = DigestResult(
      setHash: .zero, rows: UInt64(covered.count), next: inside.count > slice ? Self.key(inside[slice].0) : nil,
      members: [], damaged: damaged, error: error)
    for (number, content) in covered {
      let member = Digest(of: Array("\(number)\(content)".utf8))
      result.setHash.insert(member)
      if query.perRow { result.members.append(.init(key: Self.key(number).hash, member: member)) }
    }
    return result
  }
}

/// A node with one key that goes on to check its tables, as the store on SQLite does.
private struct TableCheckingSource: DigestSource {
  /// The places among the tables. The first stands for the row number -1, so it is greater than the second.
  private static let places = [-1, RowID(lastOf: Revision(7)).rawValue].map { ScrubCursor.rows(after: $0).key }

  var name: String
  var key: Key
  /// It is found only in the last slice.
  var damaged: [Digest] = []

  func digest(of keyspace: String, _ query: DigestQuery) async throws(QuartetError) -> DigestResult {
    var result = DigestResult(setHash: .zero, rows: 0, next: nil, members: [], damaged: [], error: "")
    switch query.range.start {
    case ScrubCursor.newTableScan.key: return .fallBackToKeys
    case Self.places[0]: result.next = Self.places[1]
    case Self.places[1]: result.damaged = damaged
    default:
      if query.range.contains(key) {
        result.setHash.insert(key.hash)
        result.rows = 1
      }
      if query.range.end == nil { result.next = Self.places[0] }
    }
    return result
  }
}

/// A node that scans its tables in four slices, and counts how often it is asked by key.
private final class ScanningSource: DigestSource {
  let byKey: FakeSource
  let lastSlice: DigestResult?
  let keyQueries = Atomic(0)
  var name: String { byKey.name }

  init(_ byKey: FakeSource, endingWith lastSlice: DigestResult? = nil) {
    self.byKey = byKey
    self.lastSlice = lastSlice
  }

  func digest(of keyspace: String, _ query: DigestQuery) async throws(QuartetError) -> DigestResult {
    guard case .tableScan(_, let done) = ScrubCursor(query.range.start) else {
      keyQueries.add(1, ordering: .relaxed)
      return try await byKey.digest(of: keyspace, query)
    }
    var result = DigestResult.empty
    result.next = ScrubCursor.tableScan(number: 1, done: done + 0.25).key
    if done < 0.75 { return result }
    if let lastSlice { return lastSlice }
    return try await FakeSource(name: name, rows: byKey.rows, slice: .max).digest(of: keyspace, DigestQuery(from: Key([])))
  }
}

@Suite struct VerifyTests {
  private static let rows = (0..<45).map { ($0, "content") }

  private func sources() -> [FakeSource] {
    // Slices of different sizes: nodes may stop at different places.
    [10, 7, 45, 3, 100].enumerated().map { FakeSource(name: "node-\($0)", rows: Self.rows, slice: $1) }
  }

  private func compare(_ sources: [FakeSource]) async -> DigestComparison.Report {
    await DigestComparison(keyspace: "wales", revision: Revision(9), sources: sources).run()
  }

  @Test("Equal nodes are equal, however each slices its rows")
  func equal() async {
    let report = await compare(sources())
    #expect(report.rows == 45)
    #expect(report.nodes.map(\.verdict) == Array(repeating: .equal, count: 5))
    #expect(Set(report.nodes.map(\.setHash)).count == 1)
    #expect(VerifyReport(keyspaces: [report]).exit == .ok)
  }

  @Test(
    "No key is mistaken for a node's place among its tables, and every node checks all of them",
    arguments: [Key("k"), Key([UInt8](repeating: 0xFF, count: Limits.keyBytesMax))], 0..<3)
  func tables(key: Key, damagedNode: Int) async {
    var sources = (0..<3).map { TableCheckingSource(name: "node-\($0)", key: key) }
    sources[damagedNode].damaged = [key.hash]
    let report = await DigestComparison(keyspace: "wales", revision: Revision(9), sources: sources).run()
    #expect(report.nodes.map(\.verdict) == [.equal, .equal, .equal])
    #expect(report.nodes.map(\.rows) == [1, 1, 1])
    #expect(report.nodes.map(\.damaged) == sources.map(\.damaged))
  }

  @Test("Nodes that scan their tables agree with those that fall back to checking by key, at once or later")
  func fallingBack() async {
    let scanning = ScanningSource(sources()[0])
    let nodes: [any DigestSource] = [scanning, sources()[1], ScanningSource(sources()[2], endingWith: .fallBackToKeys)]
    let report = await DigestComparison(keyspace: "wales", revision: Revision(9), sources: nodes).run()
    #expect(report.nodes.map(\.rows) == [45, 45, 45] && VerifyReport(keyspaces: [report]).exit == .ok)
    let keyQueries = scanning.keyQueries.load(ordering: .relaxed)
    #expect(keyQueries == 0)
  }

  @Test("A node is reported as different although the search for its key stops early")
  func boundedSearch() async {
    var nodes = sources()
    nodes[4].rows[23].1 = "changed"
    let report = await DigestComparison(keyspace: "wales", revision: Revision(9), sources: nodes, searchedKeysMax: 20).run()
    #expect(report.nodes[4].verdict == .differs(nil) && VerifyReport(keyspaces: [report]).exit == .no)
  }

  @Test("Two corrupt nodes do not outvote the sound one")
  func corruptMajority() async {
    var corrupt = DigestResult.empty
    corrupt.damaged = [FakeSource.key(5).hash]
    let nodes = zip(sources(), [corrupt, corrupt, nil]).map { ScanningSource($0, endingWith: $1) }
    let report = await DigestComparison(keyspace: "wales", revision: Revision(9), sources: nodes).run()
    #expect(report.nodes.map(\.isWrong) == [true, true, false] && report.rows == 45)
  }

  @Test("Progress is that of the slowest node, and then that of the search for a difference")
  func progress() async {
    func steps(_ nodes: [any DigestSource]) async -> [DigestComparison.Phase: [Double]] {
      var steps: [DigestComparison.Phase: [Double]] = [:]
      _ = await DigestComparison(keyspace: "wales", revision: Revision(14), sources: nodes, keyCount: 40).run {
        steps[$0, default: []].append($1)
      }
      return steps
    }
    #expect(await steps([sources()[0]]) == [.checkingByKey(node: "node-0"): [0, 0.125, 0.25, 0.375, 0.5]])
    #expect(await steps([TableCheckingSource(name: "n", key: "k")]) == [.checkingByKey(node: "n"): [0, 0.5, 0.75]])

    var nodes = sources()
    nodes[4].rows[23].1 = "changed"
    let told = await steps(nodes.map { ScanningSource($0) })
    let scanned = told[.scanning] ?? []
    #expect(scanned == scanned.sorted() && Set(scanned) == [0, 0.25, 0.5, 0.75])
    #expect(told[.locatingDifference(node: "node-4")] == [0, 0.25, 0.5])
  }

  @Test("A keyspace that was not compared gives no success, and readmits no node")
  func silentKeyspace() async {
    var report = VerifyReport(keyspaces: [await compare(sources())])
    #expect(report.isEqualEverywhere("node-1"))
    report.silent = ["northern-ireland"]
    #expect(!report.isEqualEverywhere("node-1"))
    #expect(report.exit == .partly)
    #expect(report.json["silent_keyspaces"] == ["northern-ireland"])
  }

  @Test("Nodes that were compared only with each other are not readmitted")
  func readmissionNeedsMajority() async {
    var nodes = sources()
    for position in 2..<5 { nodes[position].isUnreachable = true }
    #expect(!VerifyReport(keyspaces: [await compare(nodes)]).isEqualEverywhere("node-1"))
    nodes[0].isUnreachable = true
    #expect(VerifyReport(keyspaces: [await compare(nodes)]).text.contains("no replicas were compared"))
  }

  @Test("An empty keyspace is verified too")
  func empty() async {
    let report = await compare(sources().map { FakeSource(name: $0.name, rows: []) })
    #expect(VerifyReport(keyspaces: [report]).exit == .ok)
  }

  @Test("One row that differs names the node and the key, wherever the node stands in the list", arguments: 0..<5)
  func oneDiffers(position: Int) async {
    var sources = sources()
    sources[position].rows[23].1 = "changed"
    sources[position].rows[31].1 = "changed"
    let report = await compare(sources)
    let difference = DigestComparison.FirstDifference(key: FakeSource.key(23).hash, kind: .otherContent)
    var expected = Array(repeating: DigestComparison.Verdict.equal, count: 5)
    expected[position] = .differs(difference)
    #expect(report.nodes.map(\.verdict) == expected)
    let result = VerifyReport(keyspaces: [report])
    #expect(result.exit == .no)
    #expect(result.text.contains(FakeSource.key(23).hash.description))
    #expect(result.text.hasSuffix("different or corrupt: node-\(position)\n"))
  }

  @Test("A missing row and one too many are told apart", arguments: [0, 2])
  func missingAndAdditional(position: Int) async {
    var sources = sources()
    sources[position].rows.remove(at: 11)
    let missing = await compare(sources).nodes[position].verdict
    #expect(missing == .differs(.init(key: FakeSource.key(11).hash, kind: .missing)))
    sources[position].rows = Self.rows + [(50, "extra")]
    let additional = await compare(sources).nodes[position].verdict
    #expect(additional == .differs(.init(key: FakeSource.key(50).hash, kind: .additional)))
    sources[position].rows = Self.rows.dropLast()
    let last = await compare(sources).nodes[position].verdict
    #expect(last == .differs(.init(key: FakeSource.key(44).hash, kind: .missing)))
  }

  @Test("A node that does not answer is not verified, the others are, and the exit code says so", arguments: 0..<5)
  func unreachable(position: Int) async {
    var sources = sources()
    sources[position].isUnreachable = true
    let report = await compare(sources)
    #expect(report.nodes.count { $0.verdict == .equal } == 4)
    #expect(report.rows == 45)
    let result = VerifyReport(keyspaces: [report])
    #expect(result.exit == .partly)
    #expect(result.text.hasSuffix("not verified: node-\(position)\n"))
  }

  @Test("A node that stops answering half-way is not called equal, also when it set the pace")
  func failsHalfWay() async {
    var sources = sources()
    sources[0].failsFrom = 20
    let report = await compare(sources)
    #expect(report.nodes.map { $0.verdict == .equal } == [false, true, true, true, true])
    #expect(report.rows == 45)
  }

  @Test("Damaged rows and storage errors are named though the digests are equal")
  func damaged() async {
    var sources = sources()
    sources[1].damaged = [FakeSource.key(5).hash]
    sources[3].error = "malformed page"
    let report = await compare(sources)
    let result = VerifyReport(keyspaces: [report])
    #expect(result.exit == .no)
    #expect(result.text.contains("corrupt row"))
    #expect(result.text.contains("storage error: malformed page"))
    #expect(result.text.hasSuffix("different or corrupt: node-1, node-3\n"))
  }

  @Test("Without a majority nobody is called right")
  func noMajority() async {
    var sources = sources()
    for position in sources.indices { sources[position].rows[0].1 = "version \(position / 2)" }
    let report = await compare(sources)
    #expect(report.nodes.allSatisfy { $0.verdict == .undecided })
    #expect(VerifyReport(keyspaces: [report]).exit == .no)
  }

  @Test("Two nodes that agree are no majority of five")
  func minorityOfAnswers() async {
    var sources = sources()
    for position in 2..<5 { sources[position].isUnreachable = true }
    sources[1].rows[0].1 = "changed"
    let report = await compare(sources)
    #expect(report.nodes.prefix(2).allSatisfy { $0.verdict == .undecided })
  }

  @Test("The JSON has its documented shape")
  func json() async throws {
    var sources = sources()
    sources[2].rows[23].1 = "changed"
    sources[3].isUnreachable = true
    sources[4].damaged = [FakeSource.key(5).hash]
    let report = await compare(sources)
    try expectGolden(VerifyReport(keyspaces: [report]).json.text(.pretty) + "\n", "verify.json")
  }
}
