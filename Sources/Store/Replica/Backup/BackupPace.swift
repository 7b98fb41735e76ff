package import QuartetBase
import QuartetModel
import QuartetRaft
package import QuartetWire

/// Decides when a node's backup thread works, and knows how far it is. One job is under way at a time, so a disk that
/// hangs holds up nothing but the backups.
package struct BackupPace: Sendable {
  /// What a replica offers to a backup.
  package struct Source: Sendable {
    package var group: GroupID
    package var keyspace: String
    /// It is false while the state is empty, in doubt or out of service.
    package var isSound = true
    /// The state holds everything that was committed before this moment.
    package var asOf: Moment?
    /// How often the state was replaced because it was wrong.
    package var rebuilds: UInt64 = 0

    package init(group: GroupID, keyspace: String) {
      self.group = group
      self.keyspace = keyspace
    }
  }

  package enum Renewal: Sendable {
    /// A new full copy is wanted beside the present one.
    case wanted
    /// The state was wrong, so the present copy must not go on.
    case needed
  }

  /// One step for one keyspace.
  package struct Task: Sendable {
    package var source: Source
    /// If it is false, only a copy that has a backlog goes on.
    package var isDue = true
    package var renewal: Renewal?
    package var digests: [StateDigest] = []

    package init(_ source: Source) { self.source = source }
  }

  /// How far the backup of one keyspace is after a step.
  package struct Progress: Sendable {
    /// It can be restored through this revision.
    package var revision = Revision.zero
    /// It holds everything that was committed before this moment.
    package var asOf: Moment?
    /// The rows after this revision are still needed.
    package var copied = Revision.zero
    package var isCopying = true
    package var hasBacklog = false

    package init() {}
  }

  /// Two writers are compared by these, so some minutes of them are enough.
  private static let digestsMax = 1_024

  private let interval: Interval
  private let started: Moment
  private var due: Moment
  private var isWorking = false
  private var problem = ""
  private var progress: [GroupID: Progress] = [:]
  private var renewals: [GroupID: Renewal] = [:]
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
      StateDigest(Revision($0.index.rawValue + report.header.base), chainHead: $0.chainHead, setHash: $0.setHash)
    }
    digests[report.group] = (digests[report.group, default: []] + new).suffix(Self.digestsMax)
  }

  /// Makes a step due at once, with new full copies of `groups`.
  package mutating func hurry(renewing groups: [GroupID] = []) {
    due = started
    for group in groups where renewals[group] == nil { renewals[group] = .wanted }
  }

  package func hasWork(at now: Moment) -> Bool {
    !isWorking && (now >= due || (problem.isEmpty && progress.values.contains(where: \.hasBacklog)))
  }

  /// Whether the step that was due last is done.
  package var isSettled: Bool { !isWorking && due > started }

  /// Call it if ``hasWork(at:)``, and then ``finish(_:problem:)``.
  package mutating func begin(_ sources: [Source], at now: Moment) -> [Task] {
    let isDue = now >= due
    // A state that was not ready is looked at again soon, so that the first copy does not wait for a whole interval.
    let isStarting = problem.isEmpty && sources.contains { progress[$0.group]?.asOf == nil } && now - started < interval
    if isDue { due = now + (isStarting ? min(interval, .seconds(1)) : interval) }
    isWorking = true
    for source in sources where !source.isSound { progress[source.group]?.hasBacklog = false }
    return sources.filter(\.isSound).map { source in
      if rebuilds.updateValue(source.rebuilds, forKey: source.group) ?? 0 != source.rebuilds {
        (renewals[source.group], digests[source.group]) = (.needed, nil)
      }
      var task = Task(source)
      (task.isDue, task.digests) = (isDue, digests[source.group] ?? [])
      task.renewal = renewals.removeValue(forKey: source.group)
      if task.renewal != nil { progress[source.group]?.isCopying = true }
      return task
    }
  }

  package mutating func finish(_ results: [GroupID: Progress], problem: String) {
    isWorking = false
    self.problem = problem
    progress.merge(results) { _, new in new }
  }

  /// The rows of a group after this revision are not backed up yet.
  package func copied(_ group: GroupID) -> Revision { progress[group]?.copied ?? .zero }

  package func status(of sources: [Source], at now: Moment) -> BackupStatus {
    var status = BackupStatus()
    status.problem = problem
    status.keyspaces = sources.map { source in
      let known = progress[source.group] ?? Progress()
      var keyspace = BackupStatus.Keyspace(name: source.keyspace)
      (keyspace.revision, keyspace.lag) = (known.revision, now - (known.asOf ?? started))
      keyspace.isCopying = known.isCopying || renewals[source.group] != nil
      keyspace.copied = known.copied
      return keyspace
    }
    return status
  }
}

/// The digests of a state at one revision. They are the same on all replicas.
package struct StateDigest: Hashable, Sendable {
  package var revision: Revision
  package var chainHead: Digest
  package var setHash: Digest

  package init(_ revision: Revision, chainHead: Digest, setHash: Digest) {
    self.revision = revision
    self.chainHead = chainHead
    self.setHash = setHash
  }
}

extension Replicas {
  package func backupSources(at now: Moment) -> [BackupPace.Source] {
    groups.indices.map { slot in
      var source = BackupPace.Source(group: groups[slot].group, keyspace: groups[slot].keyspace)
      source.isSound = groups[slot].mayGiveOutState && groups[slot].applied > .genesis && !isForsworn
      let knowsCommit = groups[slot].raft.role != .leader || groups[slot].raft.hasCommittedInTerm
      source.asOf =
        (knowsCommit ? basis(slot, at: now) : nil) ?? groups[slot].reads.freshness.basis(applied: groups[slot].applied)
      source.rebuilds = groups[slot].rebuilds.count
      return source
    }
  }
}
