import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetWire

/// Archives the calls of one nation.
///
/// The sweep reads encounters in the order of their last change, starting at the previous run's cursor. It then retries
/// the calls that earlier runs had to keep. This avoids scanning years of already archived calls each night.
final class CallArchiver {
  private typealias Call = ArchivableCallCollector.Call

  private static var pageSize: Int { 100 }
  /// Calls are read concurrently because each takes about 30 round trips, of a few milliseconds each between nations.
  private static var concurrentReads: Int { 8 }
  /// Few calls are deleted at once. A deletion needs few round trips, but it is a large transaction that delays live
  /// writes on every node.
  private static var concurrentMoves: Int { 3 }

  private let owner: ArchiveRun
  private let nation: Nation
  private var survey: ArchivableCallCollector
  private var collected: [Call] = []
  private var collectedBytes: Int = 0

  init(_ owner: ArchiveRun, _ nation: Nation) {
    self.owner = owner
    self.nation = nation
    survey = ArchivableCallCollector(owner.cluster, owner.limit)
  }

  private var cluster: RetentionClient { owner.cluster }

  func run() async throws {
    let start: Origin = try await cluster.firstChange(in: nation, after: .zero).origin
    // Prefix the cursor with the cluster's id. A restored cluster has a new id and may reuse revisions, so it starts
    // again from zero.
    let history: String = start.cluster.hex + " "
    let cursor: String = try await cluster.text(RetentionJobKeys.cursor(of: nation)) ?? ""
    let next: Revision = try await sweepChanges(after: Revision(UInt64(cursor.trimmingPrefix(history)) ?? 0))
    try await cluster.scan(RetentionJobKeys.kept, of: nation, pageSize: Self.pageSize) { rows in
      let calls: [ResourceAddress] = rows.filter { $0.modRevision <= start.revision }.compactMap {
        ResourceAddress(endOf: $0.key, in: nation)
      }
      let current: RowSet = try await cluster.read(resources: calls)
      try await owner.job?.apply(
        calls.filter { !current.isUnarchived($0) }.map { [.set(RetentionJobKeys.kept($0), nil)] })
      try await collect(calls.filter(current.isUnarchived))
    }
    try await moveCollected()
    try await owner.job?.set(RetentionJobKeys.cursor(of: nation), to: "\(history)\(next.rawValue)")
  }

  /// Collects the old calls that last changed after revision `start`, and returns the cursor for the next run. A call
  /// that has changed again is skipped here, and found at its later revision.
  private func sweepChanges(after start: Revision) async throws -> Revision {
    var query: ChangeQuery = ChangeQuery(
      range: KeyRange(prefix: Key("v/\(R4.Encounter.type)/")), after: start,
      through: owner.limit.compacted[nation] ?? .zero)
    query.keysOnly = true
    query.takesCompacted = true
    query.limit = Self.pageSize
    var next: Revision = query.through
    while query.after < query.through {
      let page: ChangePage = try await cluster.store.store(of: nation).changes(query, options: cluster.options).page
      query.after = page.through
      query.skip = page.skip
      let listed: [(call: ResourceAddress, revision: Revision)] = page.rows.compactMap { row in
        ResourceAddress(endOf: row.key, in: nation).map { ($0, row.revision) }
      }
      let current: RowSet = try await cluster.read(
        listed.flatMap { [$0.call.head, $0.call.body, RetentionJobKeys.kept($0.call)] })
      var old: [ResourceAddress] = []
      for (call, revision) in listed where current.rows[call.head]?.revision == revision && current.isUnarchived(call) {
        if let changed = current.resource(call)?.changed, changed > owner.limit.cutoff {
          next = min(next, Revision(revision.rawValue - 1))
        } else if current[RetentionJobKeys.kept(call)] == nil {
          old.append(call)
        }
      }
      owner.report.examined += listed.count
      try await collect(old)
    }
    return next
  }

  private func collect(_ calls: [ResourceAddress]) async throws {
    let isPlan: Bool = owner.options.isPlan
    let room: Int = owner.options.callsPerFile - collected.count
    try await owner.pace.run(Array(calls.prefix(room)), concurrency: Self.concurrentReads) {
      [survey, cluster] address -> Result<Call, ArchiveSkipReason> in
      do {
        var call: Call = try await survey.collect(address)
        if !isPlan { try await cluster.addWriters(to: &call.rows) }
        return .success(call)
      } catch let reason as ArchiveSkipReason {
        return .failure(reason)
      }
    } take: { address, result in
      switch result {
      case .success(let call):
        collected.append(call)
        collectedBytes += call.rows.byteCount
      case .failure(let reason): try await keep(address, reason)
      }
    }
    if collected.count == owner.options.callsPerFile || collectedBytes >= ArchiveRun.fileBytes {
      try await moveCollected()
    }
    if calls.count > room { try await collect(Array(calls.dropFirst(room))) }
  }

  private func keep(_ call: ResourceAddress, _ reason: ArchiveSkipReason) async throws {
    try await owner.job?.set(RetentionJobKeys.kept(call), to: "")
    owner.report.keep(call, reason)
  }

  private func moveCollected() async throws {
    let calls: [Call] = exchange(&collected, with: [])
    collectedBytes = 0
    survey = ArchivableCallCollector(cluster, owner.limit)
    guard let job = owner.job, !calls.isEmpty else { return owner.report.calls += calls.count }
    let file: String = try await owner.write(
      ArchiveContents(calls: calls.reduce(into: [:]) { $0[$1.address] = $1.rows }), job)
    // Remove the calls from the repeat caller index in separate transactions. Later calls change its shared rows, and a
    // revert skips every transaction with such a row, so it could otherwise not bring back the calls of a lost file.
    try await job.apply(
      calls.compactMap {
        $0.rows.resource($0.address).map(ResourceEdits(rows: $0.rows, secrets: cluster.secrets).sideRowRemoval)
      })
    try await owner.pace.run(calls, concurrency: Self.concurrentMoves) { call in
      try await job.archive(call, in: file)
    } take: { call, hasLeft in
      if hasLeft { owner.report.calls += 1 } else { try await keep(call.address, .recentChange) }
    }
  }
}

extension RowSet {
  /// True if the call exists and is not an archive stub. Also true for a corrupt call, so that
  /// ``ArchivableCallCollector`` reports it.
  fileprivate func isUnarchived(_ address: ResourceAddress) -> Bool {
    guard let call = resource(address) else { return self[address.head] != nil }
    return call.archiveFile == nil
  }
}
