import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetReplica
import QuartetWire

/// The event loop's state for this node's backups.
struct BackupWork {
  var pace: BackupPace
  /// For each Raft group, the last backed-up revision that was reported to the state thread. Compaction must keep the
  /// rows of later revisions.
  var kept: [GroupID: Revision]?
  var wasLow = false
  var problem = ""
  /// The warning to show while the backup storage is known to have lost files.
  var lossWarning: String?
  var isLastStepBegun = false
}

extension NodeLoop {
  /// Identifies the node's own compaction requests. No real client connection has this number.
  static let retentionToken = ClientToken(connection: .max, number: 1)

  func tendBackups(at now: Moment) {
    guard case .some = backups, let cluster = record.genesis?.cluster else { return }
    if backups?.wasLow != replicas.isLowOnSpace { keepRowsForBackups() }
    guard backups?.pace.hasWork(at: now) == true,
      let tasks = backups?.pace.begin(replicas.backupSources(at: now), at: now)
    else { return }
    context.backupQueue.put(BackupThread.Job(cluster: cluster, tasks: tasks))
  }

  func backedUp(_ progress: [GroupID: BackupPace.Progress], problem: String, lossNoticed: WallTime?) {
    backups?.pace.finish(progress, problem: problem)
    let lossWarning = lossNoticed.map(NodeWarnings.lostBackups)
    if let lossWarning, lossWarning != backups?.lossWarning { context.log.warning(lossWarning) }
    backups?.lossWarning = lossWarning

    if problem != backups?.problem {
      if problem.isEmpty {
        context.log.info("backups have resumed")
      } else {
        context.log.warning("cannot write backups: \(problem)")
      }
      backups?.problem = problem
    }
    keepRowsForBackups()
  }

  /// Tells the state thread not to compact away rows that are not backed up yet. If disk space is low, compaction is
  /// allowed to remove them, and a new full backup is taken to close the resulting gap.
  private func keepRowsForBackups() {
    guard let pace = backups?.pace else { return }
    let isLow = replicas.isLowOnSpace
    let kept = isLow ? [:] : Dictionary(uniqueKeysWithValues: record.groups.map { ($0.group, pace.copied($0.group)) })
    if kept != backups?.kept { context.stateQueue.put(.keep(kept)) }
    backups?.kept = kept
    backups?.wasLow = isLow
  }

  func hurryBackups(_ token: ClientToken, wantsBase: Bool) {
    guard backups != nil else { return refuse(token, .unsupported, "this node's settings have no [backup] table") }
    backups?.pace.hurry(renewing: wantsBase ? record.groups.map(\.group) : [])
    answer(token, .done)
  }

  /// Starts a final backup step at shutdown, unless it has already started. Returns true once it has finished.
  func finishBackups(at now: Moment) -> Bool {
    guard record.genesis != nil, backups != nil else { return true }
    if backups?.isLastStepBegun == false { backups?.pace.hurry() }
    backups?.isLastStepBegun = true
    tendBackups(at: now)
    return backups?.pace.isSettled == true
  }

  /// - Parameter problem: empty if the retention policy works.
  func noteRetention(_ problem: String) {
    retentionProblem = problem
    if !problem.isEmpty { context.log.warning(NodeWarnings.retention(problem)) }
  }

  /// Proposes a compaction for the retention policy. After a refusal, the policy's next run tries again.
  func compactByRule(_ keyspace: String, through revision: Revision) {
    context.log.info("compacting '\(keyspace)' through revision \(revision), to apply the setting [retention] history")
    let command = Command(envelope: Envelope(), body: .compact(revision))
    events.append(.client(Self.retentionToken, .propose(keyspace: keyspace, command: command.bytes), nil))
  }
}
