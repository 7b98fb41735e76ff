package import QuartetBase
import QuartetClient
import QuartetWire

/// One node's digests of one keyspace.
protocol DigestSource: Sendable {
  /// The node's name.
  var name: String { get }
  func digest(of keyspace: String, _ query: DigestQuery) async throws(QuartetError) -> DigestResult
}

/// A node of a running cluster.
struct ClientDigestSource: DigestSource {
  let client: QuartetClient
  let name: String
  let timeout: Interval

  /// A follower may not have applied the revision yet; it is asked again until the time is over.
  func digest(of keyspace: String, _ query: DigestQuery) async throws(QuartetError) -> DigestResult {
    for _ in 0..<50 {
      do throws(QuartetError) {
        return try await client.digest(of: keyspace, at: name, query, timeout: timeout).value
      } catch {
        guard error.code == .futureRevision else { throw error }
        do { try await Task.sleep(nanoseconds: 100_000_000) } catch { break }
      }
    }
    return try await client.digest(of: keyspace, at: name, query, timeout: timeout).value
  }
}

/// Compares the digests of one keyspace, as of one revision, on all nodes. Each node checks its whole state, and the
/// majority's digest is right. Only a node that differs is compared key by key, to find the first difference.
package struct DigestComparison: Sendable {
  package let keyspace: String
  package let revision: Revision
  let sources: [any DigestSource]
  /// The number of live keys, for estimating progress.
  var keyCount: UInt64 = 0
  /// The search for a differing key reads at random, so it stops here rather than delay the report for days.
  var searchedKeysMax: UInt64 = 2_000_000

  /// What the comparison is waiting for.
  enum Phase: Hashable, Sendable {
    case scanning
    /// The slowest node cannot read its tables sequentially: it has found a mismatch.
    case checkingByKey(node: String)
    case locatingDifference(node: String)
  }

  package struct Report: Hashable, Sendable {
    package var keyspace: String
    package var revision: Revision
    /// Of the majority.
    package var rows: UInt64
    package var nodes: [NodeReport]
  }

  package struct NodeReport: Hashable, Sendable {
    package var name: String
    package var rows: UInt64 = 0
    package var setHash = Digest.zero
    package var verdict = Verdict.equal
    /// Rows that contradict their own digests, by key hash; at most ``damagedMax``.
    package var damaged: [Digest] = []
    /// In the node's words.
    package var error = ""
  }

  package enum Verdict: Hashable, Sendable {
    case equal
    /// At the first differing key; nil when the search failed or reached its limit.
    case differs(FirstDifference?)
    /// No majority holds the same, so that nobody can be called right.
    case undecided
    case notVerified(reason: String)
  }

  /// Where a node's rows first part from the majority's.
  package struct FirstDifference: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
      case missing
      case additional
      case otherContent
    }
    /// SHA-256 of the key.
    package var key: Digest
    package var kind: Kind
  }

  static let damagedMax = 100

  private typealias Answer = Result<DigestResult, QuartetError>

  /// - Parameter tell: receives the phase and the fraction of it that is done.
  func run(tell: (Phase, Double) -> Void = { _, _ in }) async -> Report {
    var nodes: [NodeReport] = await checkEachNode(tell: tell)
    let intact: [Int] = nodes.indices.filter { nodes[$0].isVerified && !nodes[$0].isWrong }
    let witness: Int? = intact.first { candidate in
      2 * nodes.count { $0.isVerified && $0.hasSameRows(as: nodes[candidate]) } > sources.count
    }
    // With nodes missing, those that answered may still all agree: that is said by the missing ones' verdicts.
    let isUnanimous: Bool = intact.allSatisfy { nodes[$0].hasSameRows(as: nodes[intact[0]]) }
    guard let right = isUnanimous ? intact.first : witness else {
      for position in intact { nodes[position].verdict = .undecided }
      return Report(keyspace: keyspace, revision: revision, rows: 0, nodes: nodes)
    }
    for position in intact where !nodes[position].hasSameRows(as: nodes[right]) {
      nodes[position].verdict = .differs(try? await firstDifference(of: sources[position], from: sources[right], tell: tell))
    }
    return Report(keyspace: keyspace, revision: revision, rows: nodes[right].rows, nodes: nodes)
  }

  private func checkEachNode(tell: (Phase, Double) -> Void) async -> [NodeReport] {
    var nodes: [NodeReport] = sources.map { NodeReport(name: $0.name) }
    var running: [Int: (phase: Phase, done: Double)] = [:]
    await withTaskGroup(of: (Int, Answer).self) { group in
      for position in sources.indices {
        running[position] = (.scanning, 0)
        group.addTask { (position, await slice(from: nil, at: sources[position])) }
      }
      while let (position, answer) = await group.next() {
        running[position] = nil
        guard let next = nodes[position].add(answer) else { continue }
        group.addTask { (position, await slice(from: next, at: sources[position])) }
        let cursor = ScrubCursor(next)
        running[position] = (
          cursor.isTableScan ? .scanning : .checkingByKey(node: nodes[position].name),
          cursor.fractionDone(keysRead: nodes[position].rows, of: keyCount, at: revision)
        )
        if let slowest = running.values.min(by: { $0.done < $1.done }) { tell(slowest.phase, slowest.done) }
      }
    }
    return nodes
  }

  /// - Parameter cursor: nil for the first slice.
  private func slice(from cursor: Key?, at source: any DigestSource) async -> Answer {
    let query = DigestQuery(from: cursor ?? ScrubCursor.newTableScan.key, at: revision)
    do throws(QuartetError) {
      var result = try await source.digest(of: keyspace, query)
      if !ScrubCursor(query.range.start).isTableScan { result.next = try Self.rest(of: query.range, after: result)?.start }
      return .success(result)
    } catch {
      return .failure(error)
    }
  }

  /// Returns what is left of a range after one slice of it, or nil if nothing is.
  private static func rest(of range: KeyRange, after slice: DigestResult) throws(QuartetError) -> KeyRange? {
    guard let next = slice.next else { return nil }
    let hasAdvanced = next.isPlaceBehindKeys ? next != range.start : next > range.start
    guard hasAdvanced else {
      throw QuartetError(code: .malformedAnswer, outcome: .notApplied, message: "the node's page of digests made no progress")
    }
    let rest = KeyRange(start: next, end: range.end)
    return rest.isEmpty ? nil : rest
  }

  // MARK: Locating a difference

  private func firstDifference(
    of odd: any DigestSource, from right: any DigestSource, tell: (Phase, Double) -> Void
  ) async throws(QuartetError) -> FirstDifference? {
    var next: Key? = Key([])
    var compared: UInt64 = 0
    while let start = next, compared < searchedKeysMax {
      tell(.locatingDifference(node: odd.name), Double(compared) / Double(max(min(keyCount, searchedKeysMax), 1)))
      var query = DigestQuery(from: start, at: revision)
      query.perRow = true
      let expected = try await right.digest(of: keyspace, query)
      next = try Self.rest(of: query.range, after: expected).flatMap { $0.start.isPlaceBehindKeys ? nil : $0.start }
      let found = try await members(KeyRange(start: start, end: next), at: odd)
      if let difference = Self.firstDifference(of: found, from: expected.members) { return difference }
      compared += expected.rows
    }
    return nil
  }

  /// Both lists are in the order of the keys themselves, which hashes do not have.
  static func firstDifference(
    of odd: [DigestResult.Member], from right: [DigestResult.Member]
  ) -> FirstDifference? {
    let places = 0..<max(odd.count, right.count)
    let differing = places.first { $0 >= odd.count || $0 >= right.count || odd[$0] != right[$0] }
    guard let place = differing else { return nil }
    guard place < right.count else { return FirstDifference(key: odd[place].key, kind: .additional) }
    guard place < odd.count else { return FirstDifference(key: right[place].key, kind: .missing) }
    if odd[place].key == right[place].key { return FirstDifference(key: odd[place].key, kind: .otherContent) }
    let isLater = right[place...].contains { $0.key == odd[place].key }
    return isLater
      ? FirstDifference(key: right[place].key, kind: .missing)
      : FirstDifference(key: odd[place].key, kind: .additional)
  }

  private func members(
    _ range: KeyRange, at source: any DigestSource
  ) async throws(QuartetError) -> [DigestResult.Member] {
    var members: [DigestResult.Member] = []
    var left = range
    while true {
      let query = DigestQuery(revision: revision, range: left, limit: 0, perRow: true)
      let result = try await source.digest(of: keyspace, query)
      members += result.members
      guard let rest = try Self.rest(of: left, after: result), !rest.start.isPlaceBehindKeys else { return members }
      left = rest
    }
  }
}

extension DigestComparison.NodeReport {
  fileprivate func hasSameRows(as other: Self) -> Bool { setHash == other.setHash && rows == other.rows }

  /// Adds the node's answer to one slice, and returns the cursor of the next.
  fileprivate mutating func add(_ answer: Result<DigestResult, QuartetError>) -> Key? {
    switch answer {
    case .failure(let failure):
      // A node that has reported corruption leaves service, and may answer no further slice.
      guard !isWrong else { return nil }
      let isOvertaken: Bool = failure.code == .compacted
      verdict = .notVerified(reason: isOvertaken ? "its revision was compacted meanwhile: run the command again" : "\(failure)")
      return nil
    case .success(let slice):
      setHash.insert(slice.setHash)
      rows &+= slice.rows
      // A node may tell of the same damage with every slice.
      for key in slice.damaged where damaged.count < DigestComparison.damagedMax && !damaged.contains(key) {
        damaged.append(key)
      }
      if error.isEmpty { error = slice.error }
      return slice.next
    }
  }
}

extension Key {
  /// After its last key a node checks its tables, and names its place there by bytes that are neither a key nor a key's
  /// successor. These places have no order, and a key can be greater than them. So they never end a range.
  fileprivate var isPlaceBehindKeys: Bool { bytes.count > Limits.keyBytesMax && bytes.last != 0 }
}
