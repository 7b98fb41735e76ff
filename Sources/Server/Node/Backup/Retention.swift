import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetNetwork
import QuartetWire

/// Applies the setting `[retention] history`: periodically compacts old revisions of the national keyspaces that this
/// node leads, as far as they are backed up. It queries the cluster through an ordinary client.
///
/// It keeps history for the longest time that any member reports, so that one node's mistyped setting destroys nothing.
struct Retention: Sendable {
  /// This node's own setting. Without one, the cluster may have a default, which the node reports in its status.
  let history: Interval?
  let node: String
  let client: QuartetClient
  let mailbox: Mailbox<ReactorMessage>

  /// Runs until its task is cancelled.
  func run() async {
    let pause = min((history ?? SetUpRow.history) / 4, .seconds(3_600))
    while (try? await Task.sleep(nanoseconds: UInt64(pause.nanoseconds))) != nil {
      var problem: String = ""
      var compactions: [ReactorMessage] = []
      do { try await apply(&problem, &compactions) } catch { problem = error.message }
      // The problem goes first, so that it cannot replace a compaction's refusal.
      mailbox.put(contentsOf: [.retention(problem: problem)] + compactions)
    }
  }

  private func apply(_ problem: inout String, _ compactions: inout [ReactorMessage]) async throws(QuartetError) {
    guard var longest = try await client.status(of: node, timeout: .seconds(2)).facts.settings.history else { return }
    let map = try await client.cluster()
    let led = map.keyspaces.filter { $0.leader == node && Nation($0.name) != nil }.map(\.name)
    guard !led.isEmpty else { return }
    var (writers, silent): ([BackupStatus], [String]) = ([], [])
    for member in map.nodes {
      do {
        let facts = try await client.status(of: member.name, timeout: .seconds(2)).facts
        if let backup = facts.backup { writers.append(backup) }
        // That member keeps history for ever. Status names it.
        guard let history = facts.settings.history else { return }
        longest = max(longest, history)
      } catch {
        silent.append(member.name)
      }
    }
    for keyspace in led {
      let safe = Self.backedUp(writers.compactMap { $0[keyspace]?.revision }, isAnyNodeSilent: !silent.isEmpty)
      if safe == .zero {
        problem =
          silent.isEmpty ? "no complete backup is known" : "\(silent[0]) does not answer, and its backup may be behind"
      } else if let revision = try await lastOldRevision(of: keyspace, through: safe, olderThan: longest) {
        compactions.append(.compact(keyspace, through: revision))
      }
    }
  }

  /// Returns the revision through which the data is safely backed up, given each backup writer's progress.
  ///
  /// With several writers that is the second highest revision, because one supplier's storage may be lost. An
  /// unreachable node may be a writer too, so it counts as one that has backed up nothing.
  static func backedUp(_ revisions: [Revision], isAnyNodeSilent: Bool) -> Revision {
    (revisions + (isAnyNodeSilent ? [.zero] : [])).sorted().suffix(2).first ?? .zero
  }

  /// Finds the newest revision that is older than `history`, by binary search. Returns nil if there is none,
  /// or if it is already compacted or has no timestamp.
  private func lastOldRevision(
    of keyspace: String, through end: Revision, olderThan history: Interval
  ) async throws(QuartetError) -> Revision? {
    var query = ChangeQuery(after: .zero, through: end)
    (query.keysOnly, query.takesCompacted, query.limit) = (true, true, 1)
    var (low, high) = (UInt64(0), end.rawValue)
    var found: Revision?
    while low < high {
      query.after = Revision((low + high) / 2)
      let reply = try await client.changes(of: keyspace, query)
      guard let now = reply.origin.clusterTime, let next = reply.value.rows.first,
        next.stamp.map({ $0.time.milliseconds <= now.milliseconds - history.milliseconds }) != false
      else {
        high = query.after.rawValue
        continue
      }
      low = next.revision.rawValue
      found = next.stamp != nil && next.revision > reply.value.compacted ? next.revision : nil
    }
    return found
  }
}
