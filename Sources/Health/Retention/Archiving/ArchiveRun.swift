package import QuartetBase
import QuartetClient
package import QuartetEncounters
import QuartetModel
import QuartetWire

/// What a run has archived so far, or what a plan would archive.
package struct ArchiveReport: Sendable {
  package struct Kept: Sendable {
    package var count: Int = 0
    package var examples: [ResourceAddress] = []
  }

  package var examined: Int = 0
  package var calls: Int = 0
  package var slots: Int = 0
  package var listReads: Int = 0
  package var files: Int = 0
  package var kept: [KeptReason: Kept] = [:]
  /// The nations whose history is longer than the age that was asked for, with its beginning. Later calls wait.
  package var longHistories: [Nation: Instant] = [:]
  /// The paths of files that one directory lacked.
  package var restoredCopies: [String] = []
  package var problems: [String] = []

  mutating func keep(_ call: ResourceAddress, _ reason: KeptReason) {
    let examplesMax: Int = 10
    kept[reason, default: Kept()].count += 1
    if kept[reason, default: Kept()].count <= examplesMax { kept[reason]?.examples.append(call) }
  }
}

package struct ArchiveOptions: Sendable {
  /// The checks for repeat callers and for the same medicine look back so far.
  package static let ageMin: Interval = .seconds(7 * 86_400)

  package var age: Interval
  package var callsPerSecond: Int = 50
  package var callsPerFile: Int = 1_000
  package var isPlan: Bool = false

  package init(age: Interval) { self.age = age }
}

extension Cluster {
  /// Whether a run has ever written a file.
  package func hasArchive() async throws -> Bool { try await text(JobRows.lastFile) != nil }

  func requireOwn(_ storage: ArchiveStorage) async throws {
    try await store.requireOwnKeys(timeout: timeout)
    if let name = try await text(JobRows.lastFile) { try storage.requireEverywhere(name) }
  }

  /// Moves old calls, past slots and old reads of lists into the archive.
  package func archive(
    into storage: ArchiveStorage, _ options: ArchiveOptions, progress: @escaping (ArchiveReport) -> Void = { _ in }
  )
    async throws -> ArchiveReport
  {
    guard options.age >= ArchiveOptions.ageMin else {
      throw EncounterError(.invalid, "calls stay for seven days at least")
    }
    try await requireOwn(storage)
    func run(_ job: Job<Store>?) async throws -> ArchiveReport {
      try await ArchiveRun(self, job, storage, options, progress: progress).run()
    }
    return try await options.isPlan ? run(nil) : Job.run(in: self, run)
  }
}

/// One pass over all nations. It holds the rows of one file at a time.
final class ArchiveRun<Store: ChangeSource> {
  static var fileBytes: Int { 24 << 20 }

  let cluster: Cluster<Store>
  let options: ArchiveOptions
  let limit: AgeLimit
  /// It is nil for a plan.
  let job: Job<Store>?
  var pace: Pace
  var report: ArchiveReport = ArchiveReport() { didSet { progress(report) } }
  private let storage: ArchiveStorage
  private let progress: (ArchiveReport) -> Void

  fileprivate init(
    _ cluster: Cluster<Store>, _ job: Job<Store>?, _ storage: ArchiveStorage, _ options: ArchiveOptions,
    progress: @escaping (ArchiveReport) -> Void
  ) async throws {
    let now: Instant = try await cluster.now()
    let cutoff: Instant = now.adding(seconds: -min(options.age.milliseconds, now.milliseconds) / 1_000)
    var longHistories: [Nation: Instant] = [:]
    var compacted: [Nation: Revision] = [:]
    for nation in Nation.allCases {
      let history: (compacted: Revision, start: Instant?) = try await cluster.history(of: nation)
      compacted[nation] = history.compacted
      // Compaction runs hourly, and waits for backups.
      if let start = history.start, cutoff.seconds(since: start) > 86_400 { longHistories[nation] = start }
    }
    self.cluster = cluster
    self.storage = storage
    self.options = options
    self.progress = progress
    limit = AgeLimit(now: now, cutoff: cutoff, compacted: compacted)
    self.job = job
    // Each call is first read, and then removed.
    pace = Pace(perSecond: 2 * options.callsPerSecond)
    report.longHistories = longHistories
  }

  fileprivate func run() async throws -> ArchiveReport {
    if let job, try await !cluster.hasArchive() {
      // This tests the storage, and starts the alert, long before the first call is old enough.
      _ = try await write(ArchiveContents(), job)
      try await noteRun()
    }
    if let job {
      let copied: (paths: [String], problems: [String]) = try await storage.restoreMissingCopies(
        after: job.requireFence)
      report.restoredCopies = copied.paths
      report.problems = try await copied.problems + job.finishMoves(from: storage)
    }
    for nation in Nation.allCases { try await CallSweep(self, nation).run() }
    for nation in Nation.allCases { try await AgeSweep(self, nation).run() }
    for (nation, compacted) in limit.compacted {
      try await cluster.scan(Keys.jobSteps, of: nation) { steps in
        try await job?.apply(
          steps.filter { $0.modRevision <= compacted }.map { [.set(RowAddress(nation, $0.key), nil)] })
      }
    }
    // Without any compaction nothing ever leaves, and the alert must say so.
    let isBlocked: Bool = !report.longHistories.isEmpty && limit.compacted.values.allSatisfy { $0 == .zero }
    if report.problems.isEmpty, !isBlocked { try await noteRun() }
    return report
  }

  private func noteRun() async throws {
    try await job?.set(JobRows.lastRun, to: "\(cluster.now().milliseconds / 1_000)")
  }

  /// Returns the file's name. Its rows may then be deleted.
  func write(_ contents: ArchiveContents, _ job: Job<Store>) async throws -> String {
    let name: String = ArchiveFile.newName(at: limit.now)
    // An erasure that has taken over would not know of this file.
    try await job.requireFence()
    try storage.write(contents, as: name)
    try await job.set(JobRows.lastFile, to: name)
    for nation in Set((contents.calls.values + [contents.others]).flatMap { $0.rows.keys.map(\.nation) }) {
      let horizon: RowAddress = RowAddress(nation, Keys.archiveHorizon)
      let earlier: Instant? = try await cluster.text(horizon).flatMap { Instant($0) }
      try await job.set(horizon, to: "\(min(max(earlier ?? limit.cutoff, limit.cutoff), limit.now))")
    }
    report.files += 1
    return name
  }
}
