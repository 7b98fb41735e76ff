package import QuartetBase
package import QuartetClient
import QuartetNetwork
import QuartetWire

/// Asks every backup writer to back up all writes made so far, and waits until they have.
package struct ImmediateBackup: Sendable {
  /// The revision of each keyspace that the backups reach.
  package private(set) var revisions: [(keyspace: String, revision: Revision)] = []
  /// The writers that have backed up `revisions`. `failed` lists the others, with the reasons.
  package private(set) var done: [String] = []
  package private(set) var failed: [(node: String, reason: String)] = []
  /// The nodes that did not answer, so it is unknown whether they write backups.
  package private(set) var silent: [String] = []
  /// Names the writers that have encrypted their backups to other keys than the rest.
  package private(set) var keyWarnings: [String] = []
  private let begun = Clock.now()

  /// - Parameter patience: how long a writer may make no progress before it counts as failed. There is no overall
  ///   limit, because a full backup can take any time.
  package init(
    _ client: QuartetClient, _ cluster: ClusterFile, wantsBase: Bool, patience: Interval, progress: (String) -> Void
  ) async throws {
    let view = await ClusterView.askDirectly(client, cluster)
    for keyspace in ClusterFounder.keyspaces.map(\.name) {
      revisions.append((keyspace, try await client.keyspace(keyspace).get("?").revision))
    }
    silent = view.nodes.filter { $0.status == nil }.map(\.name)
    guard !view.writers.isEmpty else {
      throw OperatingError(
        .notApplied, "noWriter",
        "no reachable node has a [backup] table in its settings: set up backups as cluster/BACKUP.md describes, "
          + "or start a local cluster with 'quartet dev --backup DIR'")
    }
    for (node, _) in view.writers {
      try await client.requestImmediateBackup(from: node.file.mapNode, wantsBase: wantsBase)
    }
    progress("waiting for \(WriteProblem.list(view.writers.map(\.node.name)))")
    let waits = view.writers.map { [self] node, _ in
      let (lines, output) = AsyncStream.makeStream(of: String.self, bufferingPolicy: .bufferingNewest(1))
      let task = Task {
        defer { output.finish() }
        return try await wait(for: node.file.mapNode, client, wantsBase: wantsBase, patience: patience) {
          output.yield($0)
        }
      }
      return (node.name, task, lines)
    }
    var backups: [(node: String, backup: BackupStatus)] = []
    for (name, task, lines) in waits {
      for await line in lines { progress("\(name) is copying \(line)") }
      do {
        backups.append((name, try await task.value))
        done.append(name)
      } catch let error as QuartetError {
        failed.append((name, error.message))
      } catch let error as OperatingError {
        failed.append((name, error.message))
      }
    }
    keyWarnings = Disagreement.ofBackupKeys(backups)
  }

  /// Describes the full copy that has the most revisions left, or returns nil if there is none.
  static func copyText(of status: NodeStatus, _ meters: inout [String: ProgressMeter], at now: Moment) -> String? {
    let copies = status.groups.compactMap { group -> (group: NodeStatus.Group, done: Double)? in
      guard let backup = status.facts.backup?[group.keyspace], backup.isCopying else { return nil }
      return (group, Double(backup.copied.rawValue) - Double(group.base))
    }
    guard
      let (group, done) = copies.max(by: { Double($0.group.applied) - $0.done < Double($1.group.applied) - $1.done })
    else { return nil }
    // A restore skips an unknown number of revisions, so the time for those before it cannot be estimated.
    guard done >= 0 else {
      return "\(group.keyspace): revision \(status.facts.backup?[group.keyspace]?.copied ?? .zero)"
    }
    var meter: ProgressMeter = meters[group.keyspace] ?? ProgressMeter()
    meter.record(done / Double(max(group.applied, 1)), at: now)
    meters[group.keyspace] = meter
    return "\(group.keyspace): \(meter.reading.text)"
  }

  private func wait(
    for node: ClusterMap.Node, _ client: QuartetClient, wantsBase: Bool, patience: Interval, progress: (String) -> Void
  ) async throws -> BackupStatus {
    var meters: [String: ProgressMeter] = [:]
    var (seen, deadline): ([Revision], Moment) = ([], Clock.now() + patience)
    var lastAsked = Clock.now()
    var first: BackupStatus?
    while true {
      try await Task.sleep(nanoseconds: 200_000_000)
      let waited = Clock.now() - begun
      let status = try await client.status(from: node)
      let backup = status.facts.backup ?? BackupStatus()
      if let text = Self.copyText(of: status, &meters, at: Clock.now()) { progress(text) }
      // The revision that the writer reports is not enough, because its files may have been lost since it wrote them.
      // So also require that it has checked its storage since this command began. That is so if its lag is no longer
      // than the time waited here, or if its revision has advanced, because it checks the storage before writing each
      // file.
      let before = first ?? backup
      first = before
      func earlier(_ keyspace: String) -> Revision { before[keyspace]?.revision ?? .zero }
      func saved(_ keyspace: String) -> Revision { backup[keyspace]?.revision ?? .zero }
      let isChecked =
        backup.problem.isEmpty
        && backup.keyspaces.allSatisfy { $0.lag <= waited || $0.revision > earlier($0.name) }
      let isReached = isChecked && revisions.allSatisfy { saved($0.keyspace) >= $0.revision }
      if isReached, !(wantsBase && backup.keyspaces.contains(where: \.isCopying)) { return backup }
      if case let copied = backup.keyspaces.map(\.copied), copied != seen {
        (seen, deadline) = (copied, Clock.now() + patience)
      }
      guard Clock.now() < deadline else {
        let isBehind = status.groups.contains { group in
          revisions.contains { $0.keyspace == group.keyspace && $0.revision > Revision(group.applied) }
        }
        let cause =
          isBehind ? "its replicas are behind: see 'quartet cluster status'" : "the backup storage is not responding"
        throw OperatingError(.unavailable, "backupStalled", backup.problem.isEmpty ? cause : backup.problem)
      }
      // Ask again, because a follower may not have applied the target revisions the first time. Ask a failing writer
      // only every two seconds, because each attempt may leave a file behind.
      let mayAsk = backup.problem.isEmpty || Clock.now() - lastAsked >= .seconds(2)
      guard !isReached, mayAsk else { continue }
      try await client.requestImmediateBackup(from: node, wantsBase: false)
      lastAsked = Clock.now()
    }
  }
}
