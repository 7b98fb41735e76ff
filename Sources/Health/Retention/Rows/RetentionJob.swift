import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel

/// The keys of the retention jobs' bookkeeping rows. The rows hold ids and progress markers and are not encrypted, so
/// key rotation skips them.
enum RetentionJobKeys {
  static func fence(of nation: Nation) -> RowAddress { RowAddress(nation, Key("quartet-retention/job")) }
  static func cursor(of nation: Nation) -> RowAddress { RowAddress(nation, Key("quartet-retention/cursor")) }
  /// The calls that the archive cursor has passed, but that could not be archived yet. Each run retries them.
  static let kept: KeyRange = KeyRange(prefix: Key("quartet-retention/kept/"))
  static func kept(_ call: ResourceAddress) -> RowAddress {
    RowAddress(call.nation, Key(kept.start.bytes + call.description.utf8))
  }
  static func inventory(_ file: String, in nation: Nation) -> RowAddress {
    RowAddress(nation, Key(Keys.archiveInventory.start.bytes + file.utf8))
  }
  /// See ``ComparisonCheckpoint``.
  static func checkpoint(of nation: Nation) -> RowAddress { RowAddress(nation, Key("quartet-retention/checkpoint")) }
  /// The files from which a nation's calls were recalled, each with the day of the latest recall.
  static let recalls: KeyRange = KeyRange(prefix: Key("quartet-retention/recalls/"))
  static func recall(from file: String, in nation: Nation) -> RowAddress {
    RowAddress(nation, Key(recalls.start.bytes + file.utf8))
  }
  static let lastFile: RowAddress = RowAddress(.england, Keys.lastArchiveFile)
  static let lastRun: RowAddress = RowAddress(.england, Keys.lastArchiveRun)
}

/// Thrown when a job ends early, possibly with part of its work done. Running the job again does the rest.
package struct JobInterruptedError: Error {
  package let cause: any Error
}

/// A running archive, recall or erasure job. Only the job that started last may write to the cluster.
///
/// A job writes its fencing token into every nation, and each of its transactions checks that token. So a paused job
/// cannot delete what a later one has recalled, a killed job blocks nobody, and an urgent recall never waits.
struct RetentionJob: Sendable {
  private static var attemptsMax: Int { 100 }

  let cluster: RetentionClient
  private let token: [UInt8] = Array(Identifier.random().hex.utf8)

  /// Starts a job, fencing off any other, and runs `work`. Errors from `work` are wrapped in a ``JobInterruptedError``.
  static func run<Result>(in cluster: RetentionClient, _ work: (RetentionJob) async throws -> Result)
    async throws -> Result
  {
    let job: RetentionJob = try await RetentionJob(cluster)
    do { return try await work(job) } catch { throw JobInterruptedError(cause: error) }
  }

  private init(_ cluster: RetentionClient) async throws {
    self.cluster = cluster
    for nation in Nation.allCases {
      try await cluster.store.store(of: nation).put(
        RetentionJobKeys.fence(of: nation).key, token, options: WriteOptions(timeout: cluster.timeout))
    }
    try await requireFence()
  }

  func requireFence() async throws {
    let fences: [RowAddress] = Nation.allCases.map(RetentionJobKeys.fence)
    let rows: RowSet = try await cluster.read(fences)
    guard fences.allSatisfy({ rows[$0] == token }) else {
      throw EncounterError(
        .leaseLost, "another archive run, recall or erasure has taken over, because only one can run at a time")
    }
  }

  /// Applies groups of edits in order. Each group is atomic, unless it is too large for one transaction.
  func apply(_ groups: [[RowEdit]]) async throws {
    for batch in EditBatch.packing(groups) { try await apply(batch) }
  }

  func set(_ row: RowAddress, to text: String) async throws { try await apply([[.set(row, Array(text.utf8))]]) }

  private func apply(_ batch: EditBatch) async throws {
    guard let nation = batch.nation else { return }
    let fence: Compare = Compare(
      key: RetentionJobKeys.fence(of: nation).key, relation: .equal, target: .value(Digest(of: token)))
    for _ in 0..<Self.attemptsMax {
      let before: RowSet = try await cluster.read(batch.rows)
      var after: RowSet = before
      for edit in batch.edits { try edit.apply(to: &after) }
      var transaction: Transaction = Transaction(compares: [fence], success: [])
      for row in batch.rows.sorted(by: { $0.key < $1.key }) where before[row] != after[row] {
        transaction.compares.append(
          Compare(key: row.key, relation: .equal, target: .modRevision(before.rows[row]?.revision ?? .zero)))
        if let value = after[row] {
          transaction.success.append(.put(key: row.key, value: Value(value), wantsPrevious: false))
        } else {
          transaction.success.append(.delete(KeyRange(only: row.key), wantsPrevious: false))
        }
      }
      guard !transaction.success.isEmpty else { return }
      let hasNewRecord: Bool = after.rows.keys.contains { Keys.requests.contains($0.key) && before[$0] == nil }
      if !hasNewRecord, batch.rows.contains(where: { RowCipher.covers($0.key) }) {
        let step: Key = Key(Keys.jobSteps.start.bytes + Identifier.random().hex.utf8)
        transaction.success.append(.put(key: step, value: Value([]), wantsPrevious: false))
      }
      let options: WriteOptions = WriteOptions(keepFor: .zero, timeout: cluster.timeout)
      if try await cluster.store.store(of: nation).transaction(transaction, options: options).value.succeeded { return }
      try await requireFence()
    }
    throw EncounterError(.unavailable, "other clients keep changing the same rows in '\(nation)'")
  }
}
