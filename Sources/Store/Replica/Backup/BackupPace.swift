package import QuartetBase
import QuartetModel
import QuartetRaft
package import QuartetWire

/// Schedules the work of a node's backup thread, and tracks its progress.
///
/// One job is under way at a time, so a disk that hangs holds up nothing but the backups.
package struct BackupPace: Sendable {
  /// Describes the state that one replica offers to a backup.
  package struct ReplicaSource: Sendable {
    package var group: GroupID
    package var keyspace: String
    /// Whether the state may be backed up. False while it is empty, possibly wrong or out of service.
    package var isSound = true
    /// The state holds everything that was committed before this moment.
    package var asOf: Moment?
    /// How many times the state was rebuilt after it was found to be wrong.
    package var rebuilds: UInt64 = 0

    package init(group: GroupID, keyspace: String) {
      self.group = group
      self.keyspace = keyspace
    }
  }

  /// The reason for starting a new full backup.
  package enum FullBackupReason: Sendable {
    /// A new full backup was requested. The current one remains valid.
    case wanted
    /// The state was wrong and has been rebuilt, so the current backup must not be continued.
    case needed
  }

  /// One unit of backup work for one keyspace.
  package struct Task: Sendable {
    package var source: ReplicaSource
    /// Whether this is a scheduled run. If false, the task only continues a backup that has a backlog.
    package var isDue = true
    package var renewal: FullBackupReason?
    package var digests: [StateDigest] = []

    package init(_ source: ReplicaSource) { self.source = source }
  }

  /// The progress of one keyspace's backup after a task.
  package struct Progress: Sendable {
    /// The backup can be restored up to and including this revision.
    package var revision = Revision.zero
    /// The backup holds everything that was committed before this moment.
    package var asOf: Moment?
    /// The last revision copied. Later rows have yet to be backed up.
    package var copied = Revision.zero
    package var isCopying = true
    package var hasBacklog = false
    /// See ``QuartetWire/BackupStatus/Keyspace/keys``.
    package var keys: [Digest] = []

    package init() {}
  }

  /// The most digests kept per group. They serve as cross-checks, between two nodes' backups and of the rows that a
  /// restore writes, so a few minutes' worth is enough.
  private static let digestsMax = 1_024
  private static let startingPause = Interval.seconds(1)

  private let interval: Interval
  private let started: Moment
  private var due: Moment
  private var isWorking = false
  private var problem = ""
  private var progress: [GroupID: Progress] = [:]
  private var renewals: [GroupID: FullBackupReason] = [:]
  private var rebuilds: [GroupID: UInt64] = [:]
  private var digests: [GroupID: [StateDigest]] = [:]

  package init(interval: Interval, at now: Moment) {
    self.interval = interval
    started = now
    due = now
  }

  package mutating func note(_ report: ApplyReport) {
    guard !report.digests.isEmpty else { return }
    let new = report.digests.map {
      let revision = Revision($0.index.rawValue + report.header.base)
      return StateDigest(revision, chainHead: $0.chainHead, setHash: $0.setHash)
    }
    digests[report.group] = (digests[report.group, default: []] + new).suffix(Self.digestsMax)
  }

  /// Schedules a backup run immediately, and requests new full backups of `groups`.
  package mutating func hurry(renewing groups: [GroupID] = []) {
    due = started
    for group in groups where renewals[group] == nil { renewals[group] = .wanted }
  }

  package func hasWork(at now: Moment) -> Bool {
    if isWorking { return false }
    if now >= due { return true }
    // Work through a backlog without pausing, unless the last run failed. In that case, wait for the next scheduled
    // run.
    return problem.isEmpty && progress.values.contains(where: \.hasBacklog)
  }

  /// Whether the most recently scheduled run has finished.
  package var isSettled: Bool { !isWorking && due > started }

  /// Call this if ``hasWork(at:)`` is true, and ``finish(_:problem:)`` when the tasks are done.
  package mutating func begin(_ sources: [ReplicaSource], at now: Moment) -> [Task] {
    let isDue = now >= due
    if isDue { due = now + pause(for: sources, at: now) }
    isWorking = true

    for source in sources where !source.isSound {
      progress[source.group]?.hasBacklog = false
    }

    var tasks: [Task] = []
    for source in sources where source.isSound {
      noteRebuilds(of: source)
      tasks.append(takeTask(for: source, isDue: isDue))
    }
    return tasks
  }

  /// Returns the time until the next run. Shortly after startup the pause is shorter, so that a keyspace that was not
  /// ready need not wait a whole interval for its first backup.
  private func pause(for sources: [ReplicaSource], at now: Moment) -> Interval {
    let lacksFirstCopy = sources.contains { progress[$0.group]?.asOf == nil }
    let isStarting = problem.isEmpty && lacksFirstCopy && now - started < interval
    return isStarting ? min(interval, Self.startingPause) : interval
  }

  /// Forces a new full backup if the state has been rebuilt. The old state was wrong, so its backup and digests must
  /// not be used further.
  private mutating func noteRebuilds(of source: ReplicaSource) {
    let wasRebuilt = source.rebuilds != rebuilds[source.group, default: 0]
    rebuilds[source.group] = source.rebuilds
    guard wasRebuilt else { return }

    renewals[source.group] = .needed
    digests[source.group] = nil
  }

  /// Builds the task for a source, and moves any pending request for a new full backup into that task.
  private mutating func takeTask(for source: ReplicaSource, isDue: Bool) -> Task {
    var task = Task(source)
    task.isDue = isDue
    task.digests = digests[source.group] ?? []
    task.renewal = renewals.removeValue(forKey: source.group)
    if task.renewal != nil { progress[source.group]?.isCopying = true }
    return task
  }

  package mutating func finish(_ results: [GroupID: Progress], problem: String) {
    isWorking = false
    self.problem = problem
    progress.merge(results) { _, new in new }
  }

  /// Returns the last revision of the group that has been copied to the backup.
  package func copied(_ group: GroupID) -> Revision { progress[group]?.copied ?? .zero }

  package func status(of sources: [ReplicaSource], at now: Moment) -> BackupStatus {
    var status = BackupStatus()
    status.problem = problem
    status.keyspaces = sources.map { source in
      let known = progress[source.group] ?? Progress()
      var keyspace = BackupStatus.Keyspace(name: source.keyspace)
      keyspace.revision = known.revision
      keyspace.lag = now - (known.asOf ?? started)
      keyspace.isCopying = known.isCopying || renewals[source.group] != nil
      keyspace.copied = known.copied
      keyspace.keys = known.keys
      return keyspace
    }
    return status
  }
}
