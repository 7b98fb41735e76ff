import QuartetTopology

/// Why callers cannot write to a keyspace now.
package enum WriteProblem: Hashable {
  /// Too few of its voters can take entries.
  case noMajority(Shortage)
  /// Enough voters are there, and none leads.
  case noLeader
  /// Followers hear this leader, but it answers neither directly nor through a relay.
  case leaderUnreachable(String)
  /// These voters are low on disk space, and the others are no majority.
  case noRoom([String])
  /// The disks of these voters are full, and the others are no majority.
  case full([String])
  /// The leader refuses writes, and gives this reason.
  case refusedByLeader(String)

  package struct Shortage: Hashable {
    var able: Int
    package var voters: Int
    /// The voters that do not answer.
    var absent: [String]
    /// Nobody must be told to bring these back.
    var isolated: [String]
    /// How many voters answer, and take no part.
    var idle: Int
    /// Those that answer have lost data, so they cannot go on without a disk that is away.
    var waitsWithoutEnd: Bool

    fileprivate var isMajorityAbsent: Bool { voters - absent.count < Electorate.quorum(of: voters) }

    fileprivate var cause: String {
      let needed = Electorate.quorum(of: voters)
      var text = "\(able) of \(voters) voters can take them, \(needed) are needed"
      let more = needed - able
      let wanted = absent.filter { !isolated.contains($0) }
      if !wanted.isEmpty { text += ": bring back \(more < wanted.count ? "\(more) of " : "")\(list(wanted))" }
      if !isolated.isEmpty { text += ". \(list(isolated)) \(isolated.count == 1 ? "is" : "are") isolated" }
      if idle > 0 {
        text +=
          ". \(idle) more \(idle == 1 ? "runs but takes" : "run but take") no part; 'Look at' in the status says why"
      }
      guard waitsWithoutEnd else { return text }
      return text + ". An older copy or an empty disk cannot stand in for a lost one, so writes wait without end for "
        + "a node that may never return"
    }
  }

  /// What is wrong and what to do, to be put behind "takes no writes: ".
  package var cause: String {
    switch self {
    case .noMajority(let shortage): return shortage.cause
    case .noLeader:
      return
        "it has no leader, although enough voters run. Check the disks and links under 'Look at' in the status, and "
        + "see 'Writes are refused' in RECOVERY.md"
    case .leaderUnreachable(let name):
      return
        "its leader \(name) runs, but cannot be reached from here. Repair or stop that node: see "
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

  /// What callers can still do.
  var rest: String {
    switch self {
    case .noMajority(let shortage) where shortage.waitsWithoutEnd || shortage.isMajorityAbsent:
      "Reads are answered where a stale answer will do. If the nodes are lost for good, see 'Quorum loss' in RECOVERY.md."
    case .noMajority, .noLeader, .leaderUnreachable, .full: "Reads are answered where a stale answer will do."
    case .noRoom: "Reads and deletes go on. Revert any damage before you compact: see 'Full disks' in RECOVERY.md."
    case .refusedByLeader: ""
    }
  }

  package static func list(_ names: [String]) -> String {
    names.count < 2 ? names.joined() : names.dropLast().joined(separator: ", ") + " and " + names[names.count - 1]
  }
}
