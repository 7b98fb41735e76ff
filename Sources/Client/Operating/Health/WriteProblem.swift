import QuartetTopology

/// Why callers cannot write to a keyspace now.
package enum WriteProblem: Hashable {
  /// Too few voters can accept log entries to form a quorum.
  case noMajority(QuorumShortfall)
  /// Enough voters are running, but none is the leader.
  case noLeader
  /// The named leader is in contact with its followers, but answers this command neither directly nor through a relay.
  case leaderUnreachable(String)
  /// These voters are low on disk space, and the rest do not form a quorum.
  case noRoom([String])
  /// These voters' disks are full, and the rest do not form a quorum.
  case full([String])
  /// The leader refuses writes, and gives this reason.
  case refusedByLeader(String)

  /// The details of a lost quorum.
  package struct QuorumShortfall: Hashable {
    var able: Int
    package var voters: Int
    /// The voters that do not answer.
    var absent: [String]
    /// The missing voters of an isolated supplier. The message must not advise bringing them back.
    var isolated: [String]
    /// The number of voters that answer the status request but do not help to form a quorum.
    var idle: Int
    /// True if running voters have lost data, so that writes cannot resume until an absent node returns with its disk.
    var waitsWithoutEnd: Bool

    fileprivate var isMajorityAbsent: Bool { voters - absent.count < Electorate.quorum(of: voters) }

    fileprivate var cause: String {
      let needed = Electorate.quorum(of: voters)
      var text = "\(able) of \(voters) voters are available, \(needed) are needed"
      let more = needed - able
      let wanted = absent.filter { !isolated.contains($0) }
      if !wanted.isEmpty { text += ": bring back \(more < wanted.count ? "\(more) of " : "")\(list(wanted))" }
      if !isolated.isEmpty { text += ". \(list(isolated)) \(isolated.count == 1 ? "is" : "are") isolated" }
      if idle > 0 {
        text +=
          ". \(idle) more \(idle == 1 ? "is" : "are") running but not participating; see the status warnings"
      }
      guard waitsWithoutEnd else { return text }
      return text
        + ". Voters that run from an empty disk or an older copy have lost data and cannot make up the quorum, "
        + "so writes wait indefinitely for a node that may never return"
    }
  }

  /// The cause and the remedy, as a lower-case clause that follows a colon in the status summary.
  package var cause: String {
    switch self {
    case .noMajority(let shortage): return shortage.cause
    case .noLeader:
      return
        "it has no leader, although enough voters are running. Check the status for disk and network warnings, and "
        + "see 'Writes are refused' in RECOVERY.md"
    case .leaderUnreachable(let name):
      return
        "its leader \(name) is running, but cannot be reached from here. Repair or stop that node: see "
        + "'Partial failure of a node' in RECOVERY.md"
    case .noRoom(let names):
      return "\(Self.list(names)) \(names.count == 1 ? "is" : "are") low on disk space: free space there, or add disks"
    case .full(let names):
      return
        "the \(names.count == 1 ? "disk" : "disks") of \(Self.list(names)) \(names.count == 1 ? "is" : "are") full: "
        + "free space there, or add disks"
    case .refusedByLeader(let reason): return reason
    }
  }

  var mayEndByElection: Bool {
    switch self {
    case .noLeader, .leaderUnreachable: true
    case .noMajority, .noRoom, .full, .refusedByLeader: false
    }
  }

  /// A sentence about which requests still work, with further advice.
  var rest: String {
    switch self {
    case .noMajority(let shortage) where shortage.waitsWithoutEnd || shortage.isMajorityAbsent:
      "Stale reads still work. If the nodes are lost for good, see 'Quorum loss' in RECOVERY.md."
    case .noMajority, .noLeader, .leaderUnreachable, .full: "Stale reads still work."
    case .noRoom:
      "Reads and deletes still work. Revert any unwanted writes before you compact: "
        + "see 'Full disks' in RECOVERY.md."
    case .refusedByLeader: ""
    }
  }

  package static func list(_ names: [String]) -> String {
    names.count < 2 ? names.joined() : names.dropLast().joined(separator: ", ") + " and " + names[names.count - 1]
  }
}
