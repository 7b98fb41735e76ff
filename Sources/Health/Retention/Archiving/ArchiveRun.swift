package import QuartetBase
import QuartetClient
package import QuartetEncounters
import QuartetModel
import QuartetWire

/// The counts of what a run has archived so far, or of what a dry run (`--plan`) would archive.
package struct ArchiveReport: Sendable {
  package struct SkippedCalls: Sendable {
    package var count: Int = 0
    package var examples: [ResourceAddress] = []
  }

  package var examined: Int = 0
  package var calls: Int = 0
  package var slots: Int = 0
  package var listReads: Int = 0
  package var files: Int = 0
  package var kept: [ArchiveSkipReason: SkippedCalls] = [:]
  /// The nations in which compaction is holding up archiving, each with the time of its oldest uncompacted change. A
  /// call can be archived only after its last change has been compacted. A nation is listed if its oldest uncompacted
  /// change is more than a day older than the archiving age.
  package var longHistories: [Nation: Instant] = [:]
  package var comparison: ComparisonReport = ComparisonReport()
  package var problems: [String] = []

  mutating func keep(_ call: ResourceAddress, _ reason: ArchiveSkipReason) {
    let examplesMax: Int = 10
    kept[reason, default: SkippedCalls()].count += 1
    if kept[reason, default: SkippedCalls()].count <= examplesMax { kept[reason]?.examples.append(call) }
  }
}

package struct ArchiveOptions: Sendable {
  /// The minimum age for archiving. The checks for repeat callers and duplicate prescriptions look back this far.
  package static let ageMin: Interval = .seconds(7 * 86_400)

  package var age: Interval
  package var callsPerSecond: Int = 50
  package var callsPerFile: Int = 1_000
  package var isPlan: Bool = false

  package init(age: Interval) { self.age = age }
}

extension RetentionClient {
  /// Returns true if an archive run has ever written a file for this cluster.
  package func hasArchive() async throws -> Bool { try await text(RetentionJobKeys.lastFile) != nil }

  /// Archives old calls, past slots, and the old access log entries that record who read a list.
  package func archive(
    into storage: ArchiveStorage, _ options: ArchiveOptions, progress: @escaping (ArchiveReport) -> Void = { _ in }
  )
    async throws -> ArchiveReport
  {
    guard options.age >= ArchiveOptions.ageMin else {
      throw EncounterError(.invalid, "calls must be at least seven days old to be archived")
    }
    try await store.within(timeout).requireOwnKeys()
    if let name = try await text(RetentionJobKeys.lastFile) { try storage.requireMounted(latest: name) }
    func run(_ job: RetentionJob?) async throws -> ArchiveReport {
      try await ArchiveRun(self, job, storage, options, progress: progress).run()
    }
    return try await options.isPlan ? run(nil) : RetentionJob.run(in: self, run)
  }
}

/// One run of the archive job over all nations.
///
/// A row is deleted from the cluster only after its file has been written to both directories and read back. The run
/// holds the rows of one file in memory at a time.
final class ArchiveRun {
  static var fileBytes: Int { 24 << 20 }

  let cluster: RetentionClient
  let options: ArchiveOptions
  let limit: ArchiveAgeLimit
  /// The job through which the run writes to the cluster. Nil in a dry run.
  let job: RetentionJob?
  var pace: JobRateLimiter
  var report: ArchiveReport = ArchiveReport() { didSet { progress(report) } }
  private let storage: ArchiveStorage
  private let progress: (ArchiveReport) -> Void

  fileprivate init(
    _ cluster: RetentionClient, _ job: RetentionJob?, _ storage: ArchiveStorage,
    _ options: ArchiveOptions,
    progress: @escaping (ArchiveReport) -> Void
  ) async throws {
    let now: Instant = try await cluster.now()
    let cutoff: Instant = now.adding(seconds: -min(options.age.milliseconds, now.milliseconds) / 1_000)
    var longHistories: [Nation: Instant] = [:]
    var compacted: [Nation: Revision] = [:]
    for nation in Nation.allCases {
      let history: (compacted: Revision, start: Instant?) = try await cluster.history(of: nation)
      compacted[nation] = history.compacted
      // Report a nation whose compaction lags behind the archiving cutoff. Tolerate a lag of one day, because
      // compaction runs only hourly and waits for backups.
      if let start = history.start, cutoff.seconds(since: start) > 86_400 { longHistories[nation] = start }
    }
    self.cluster = cluster
    self.storage = storage
    self.options = options
    self.progress = progress
    limit = ArchiveAgeLimit(now: now, cutoff: cutoff, compacted: compacted)
    self.job = job
    // Double the rate, because each call passes the limiter twice: once to be read, and once to be removed.
    pace = JobRateLimiter(perSecond: 2 * options.callsPerSecond)
    report.longHistories = longHistories
  }

  fileprivate func run() async throws -> ArchiveReport {
    var comparison: InventoryComparison = InventoryComparison(cluster, job, storage)
    report.comparison = try await comparison.run(at: limit.now) { found in
      report.comparison.files = found.files
      report.problems += found.problems.dropFirst(report.problems.count)
    }
    if let job, try await !cluster.hasArchive() {
      // On the first run, write an empty file. This tests the storage and arms the alert for missed runs, long before
      // the first call is old enough.
      _ = try await write(ArchiveContents(), job)
      try await noteRun()
    }
    guard !report.comparison.blocksArchiving else { return report }
    report.problems += try await job?.finishMoves(from: storage) ?? []
    for nation in Nation.allCases { try await CallArchiver(self, nation).run() }
    for nation in Nation.allCases { try await SlotAndListReadArchiver(self, nation).run() }
    for (nation, compacted) in limit.compacted {
      try await cluster.scan(Keys.jobSteps, of: nation) { steps in
        try await job?.apply(
          steps.filter { $0.modRevision <= compacted }.map { [.set(RowAddress(nation, $0.key), nil)] })
      }
    }
    var checkpoint: ComparisonCheckpoint = try await cluster.checkpoint()
    checkpoint.hasEnded = true
    try await job?.save(checkpoint)
    // Only compacted changes can be archived, so a cluster that has old data but has never been compacted archives
    // nothing. Do not record such a run as successful, so that the alert for missed archive runs fires.
    let isBlocked: Bool = !report.longHistories.isEmpty && limit.compacted.values.allSatisfy { $0 == .zero }
    if report.problems.isEmpty, !isBlocked { try await noteRun() }
    return report
  }

  private func noteRun() async throws {
    try await job?.set(RetentionJobKeys.lastRun, to: "\(cluster.now().milliseconds / 1_000)")
  }

  /// Writes a new archive file and returns its name. Once this returns, its rows may be deleted from the cluster.
  func write(_ contents: ArchiveContents, _ job: RetentionJob) async throws -> String {
    let name: String = ArchiveFile.newName(at: limit.now)
    // Stop if another job has taken over. An erasure that is already running would miss this new file.
    try await job.requireFence()
    try await job.record(storage.write(contents, as: name), of: name, alsoIn: contents.nations)
    try await job.set(RetentionJobKeys.lastFile, to: name)
    for nation in contents.nations {
      let horizon: RowAddress = RowAddress(nation, Keys.archiveHorizon)
      let earlier: Instant? = try await cluster.text(horizon).flatMap { Instant($0) }
      try await job.set(horizon, to: "\(min(max(earlier ?? limit.cutoff, limit.cutoff), limit.now))")
    }
    report.files += 1
    return name
  }
}
