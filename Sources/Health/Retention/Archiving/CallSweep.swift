import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetWire

/// Archives the calls of one nation.
///
/// It reads encounters in the order of their last change, from the oldest that the run before had to keep. So it does
/// not pass over years of stubs each night.
final class CallSweep<Store: ChangeSource> {
  private typealias Call = CallSurvey<Store>.Call
  private typealias Candidate = (address: ResourceAddress, revision: Revision)

  private static var pageSize: Int { 100 }

  private let owner: ArchiveRun<Store>
  private let nation: Nation
  private var survey: CallSurvey<Store>
  private var collected: [Call] = []
  private var collectedBytes: Int = 0
  private var oldestKept: Revision = Revision(.max)

  init(_ owner: ArchiveRun<Store>, _ nation: Nation) {
    self.owner = owner
    self.nation = nation
    survey = CallSurvey(owner.cluster, owner.limit)
  }

  private var cluster: Cluster<Store> { owner.cluster }

  func run() async throws {
    // A restored cluster has another id, and may use the same revisions again.
    let history: String = try await cluster.firstChange(in: nation, after: .zero).origin.cluster.hex + " "
    let cursor: String = try await cluster.text(JobRows.cursor(of: nation)) ?? ""
    var query: ChangeQuery = ChangeQuery(
      range: KeyRange(prefix: Key("v/\(R4.Encounter.type)/")),
      after: Revision(UInt64(cursor.trimmingPrefix(history)) ?? 0),
      through: owner.limit.compacted[nation] ?? .zero)
    query.keysOnly = true
    query.takesCompacted = true
    while query.after < query.through {
      query.limit = min(Self.pageSize, owner.options.callsPerFile - collected.count)
      let page: ChangePage = try await cluster.store.store(of: nation).changes(query, options: cluster.options).page
      query.after = page.through
      query.skip = page.skip
      try await collect(candidates(among: page.rows))
      let isFull: Bool = collected.count >= owner.options.callsPerFile || collectedBytes >= ArchiveRun<Store>.fileBytes
      guard isFull || query.after >= query.through else { continue }
      try await moveCollected()
      try await owner.job?.set(
        JobRows.cursor(of: nation), to: "\(history)\(min(query.after.rawValue, oldestKept.rawValue - 1))")
    }
  }

  /// A call that has not ended, or has changed again, comes up at its later revision.
  private func candidates(among heads: [StateRow]) async throws -> [Candidate] {
    let listed: [Candidate] = heads.compactMap { row in
      ResourceAddress(endOf: row.key, in: nation).map { ($0, row.revision) }
    }
    let current: RowSet = try await cluster.read(resources: listed.map(\.address))
    owner.report.examined += listed.count
    return listed.filter { address, revision in
      guard current.rows[address.head]?.revision == revision else { return false }
      // The survey reports it as corrupt.
      guard let call = current.resource(address) else { return true }
      guard R4.Encounter(json: call.json)?.status?.isTerminal == true, call.archiveFile == nil else { return false }
      if call.changed > owner.limit.cutoff { oldestKept = min(oldestKept, revision) }
      return call.changed <= owner.limit.cutoff
    }
  }

  private func collect(_ candidates: [Candidate]) async throws {
    let isPlan: Bool = owner.options.isPlan
    try await owner.pace.run(candidates) { [survey, cluster] candidate -> Result<Call, KeptReason> in
      do {
        var call: Call = try await survey.collect(candidate.address)
        if !isPlan { try await cluster.addWriters(to: &call.rows) }
        return .success(call)
      } catch let reason as KeptReason {
        return .failure(reason)
      }
    } take: { candidate, result in
      switch result {
      case .success(let call):
        collected.append(call)
        collectedBytes += call.rows.byteCount
      case .failure(let reason): keep(candidate, reason)
      }
    }
  }

  private func keep(_ call: Candidate, _ reason: KeptReason) {
    oldestKept = min(oldestKept, call.revision)
    owner.report.keep(call.address, reason)
  }

  private func moveCollected() async throws {
    let calls: [Call] = exchange(&collected, with: [])
    collectedBytes = 0
    survey = CallSurvey(cluster, owner.limit)
    guard let job = owner.job, !calls.isEmpty else { return owner.report.calls += calls.count }
    let contents: ArchiveContents = ArchiveContents(
      calls: Dictionary(uniqueKeysWithValues: calls.map { ($0.address, $0.rows) }))
    let file: String = try await owner.write(contents, job)
    try await owner.pace.run(calls) { call in
      try await job.archive(call, in: file)
    } take: { call, hasLeft in
      guard !hasLeft else { return owner.report.calls += 1 }
      keep((call.address, call.rows.rows[call.address.head]?.revision ?? Revision(1)), .recentChange)
    }
  }
}
