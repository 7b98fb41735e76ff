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

/// Compares the digests of one keyspace, as of one revision, on all nodes: the same ranges everywhere, the majority's
/// digest is right.
package struct DigestComparison: Sendable {
  package let keyspace: String
  package let revision: Revision
  let sources: [any DigestSource]
  var tell: @Sendable (Step) -> Void = { _ in }

  /// How far a comparison is.
  package enum Step: Hashable, Sendable {
    case keysCompared(UInt64)
    /// After the keys, each node checks every row that it keeps. The slowest has come to this revision.
    case historyChecked(Revision)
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
    /// At the first differing key; nil when the rows could not be listed.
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

  /// What one node said of one range.
  private struct Sum: Hashable, Sendable {
    var setHash = Digest.zero
    var rows: UInt64 = 0
    var damaged: [Digest] = []
    var error = ""
    var end: Key?

    var compared: Compared { Compared(setHash: setHash, rows: rows) }
    mutating func add(_ result: DigestResult) {
      setHash.insert(result.setHash)
      rows += result.rows
      damaged += result.damaged
      if error.isEmpty { error = result.error }
    }
  }

  private struct Compared: Hashable {
    var setHash: Digest
    var rows: UInt64
  }

  private struct Progress {
    var reports: [NodeReport]
    var rows: UInt64 = 0

    func isAsked(_ position: Int) -> Bool {
      reports[position].isVerified
    }
  }

  package func run() async -> Report {
    var progress = Progress(reports: sources.map { NodeReport(name: $0.name) })
    var start = Key([])
    while true {
      guard let pacer = await pace(from: start, &progress) else { break }
      let range = KeyRange(start: start, end: pacer.sum.end)
      var slice: [(position: Int, sum: Sum)] = []
      for (position, result) in await askAll(range, after: pacer, progress) {
        switch result {
        case .success(let sum): slice.append((position, sum))
        case .failure(let error): progress.reports[position].verdict = .notVerified(reason: "\(error)")
        }
      }
      await judge(slice, range, &progress)
      guard let end = pacer.sum.end else { break }
      tell(.keysCompared(progress.rows))
      start = end
    }
    return Report(keyspace: keyspace, revision: revision, rows: progress.rows, nodes: progress.reports)
  }

  /// The node that has decided where a range ends, and what it has said of it.
  private struct Pacer {
    var position: Int
    var sum: Sum
    /// It is set if the node has passed its last key, and its tables are left.
    var rest: KeyRange?
  }

  /// The first node that answers for the next range decides where it ends.
  private func pace(from start: Key, _ progress: inout Progress) async -> Pacer? {
    for position in sources.indices where progress.isAsked(position) {
      do throws(QuartetError) {
        let query = DigestQuery(revision: revision, range: KeyRange(start: start, end: nil), limit: 0, perRow: false)
        let result = try await sources[position].digest(of: keyspace, query)
        var sum = Sum()
        sum.add(result)
        let rest = try Self.rest(of: query.range, after: result)
        guard let rest, !rest.start.isPlaceBehindKeys else { return Pacer(position: position, sum: sum, rest: rest) }
        sum.end = rest.start
        return Pacer(position: position, sum: sum)
      } catch {
        progress.reports[position].verdict = .notVerified(reason: "\(error)")
      }
    }
    return nil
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

  private func askAll(
    _ range: KeyRange, after pacer: Pacer, _ progress: Progress
  ) async -> [(position: Int, result: Result<Sum, QuartetError>)] {
    let others = sources.indices.filter { $0 != pacer.position && progress.isAsked($0) }
    let working = others + (pacer.rest == nil ? [] : [pacer.position])
    let history = HistoryProgress(of: working.map { sources[$0].name }) { tell(.historyChecked($0)) }
    return await withTaskGroup(of: (Int, Result<Sum, QuartetError>).self) { group in
      for position in others {
        group.addTask { (position, await sum(range, at: sources[position], telling: history)) }
      }
      group.addTask {
        guard let rest = pacer.rest else { return (pacer.position, .success(pacer.sum)) }
        return (pacer.position, await sum(rest, at: sources[pacer.position], addedTo: pacer.sum, telling: history))
      }
      var sums: [(position: Int, result: Result<Sum, QuartetError>)] = []
      for await (position, result) in group { sums.append((position, result)) }
      return sums.sorted { $0.position < $1.position }
    }
  }

  /// The whole of a range, in as many slices as the node makes of it.
  private func sum(
    _ range: KeyRange, at source: any DigestSource, addedTo earlier: Sum = Sum(), telling history: HistoryProgress
  ) async -> Result<Sum, QuartetError> {
    defer { history.note(nil, of: source.name) }
    var sum = earlier
    var left = range
    do throws(QuartetError) {
      while true {
        let query = DigestQuery(revision: revision, range: left, limit: 0, perRow: false)
        let result = try await source.digest(of: keyspace, query)
        sum.add(result)
        guard let rest = try Self.rest(of: left, after: result) else { return .success(sum) }
        left = rest
        if let checked = ScrubCursor(rest.start).checkedRevision { history.note(checked, of: source.name) }
      }
    } catch {
      // A node that was found damaged by the last slice leaves service and answers no further one.
      return sum.damaged.isEmpty && sum.error.isEmpty ? .failure(error) : .success(sum)
    }
  }

  // MARK: Judging

  private func judge(_ slice: [(position: Int, sum: Sum)], _ range: KeyRange, _ progress: inout Progress) async {
    for (position, sum) in slice { note(sum, &progress.reports[position]) }
    let right = slice.map(\.sum.compared).first { candidate in
      2 * slice.count { $0.sum.compared == candidate } > sources.count
    }
    guard let right, let witness = slice.first(where: { $0.sum.compared == right })?.position else {
      // With nodes missing, those that answered may still all agree: that is said by the missing ones' verdicts.
      if slice.allSatisfy({ $0.sum.compared == slice[0].sum.compared }) {
        progress.rows += slice[0].sum.rows
      } else {
        for (position, _) in slice { progress.reports[position].verdict = .undecided }
      }
      return
    }
    progress.rows += right.rows
    for (position, sum) in slice where sum.compared != right {
      guard progress.reports[position].verdict == .equal else { continue }
      let difference = await firstDifference(range, of: sources[position], from: sources[witness])
      progress.reports[position].verdict = .differs(difference)
    }
  }

  private func note(_ sum: Sum, _ report: inout NodeReport) {
    report.setHash.insert(sum.setHash)
    report.rows += sum.rows
    // A node may tell of the same damage with every slice.
    for key in sum.damaged where report.damaged.count < Self.damagedMax && !report.damaged.contains(key) {
      report.damaged.append(key)
    }
    if report.error.isEmpty { report.error = sum.error }
  }

  private func firstDifference(
    _ range: KeyRange, of odd: any DigestSource, from right: any DigestSource
  ) async -> FirstDifference? {
    do throws(QuartetError) {
      let odd = try await members(range, at: odd)
      let right = try await members(range, at: right)
      return Self.firstDifference(of: odd, from: right)
    } catch {
      return nil
    }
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

extension Key {
  /// After its last key a node checks its tables, and names its place there by bytes that are neither a key nor a key's
  /// successor. These places have no order, and a key can be greater than them. So they never end a range.
  fileprivate var isPlaceBehindKeys: Bool { bytes.count > Limits.keyBytesMax && bytes.last != 0 }
}
