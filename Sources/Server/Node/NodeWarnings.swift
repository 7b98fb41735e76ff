import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetTopology
import QuartetWire

/// The warnings in a node's status and log. They describe problems that need an administrator's attention, although the
/// node keeps running.
enum NodeWarnings {
  static func lostBackups(noticed: WallTime) -> String {
    "the backup repository was wiped or replaced, or has lost files (detected at \(UTCText.time(noticed))). "
      + "Restoring to an earlier time from it may fail: see 'The storage was replaced' in BACKUP.md"
  }

  /// Warns of peers that send nothing. If most of them do so, the likely fault is this node's, and restarting them would
  /// cost the quorum.
  static func silent(_ peers: [String], of count: Int) -> [String] {
    let isOwnFault: Bool = peers.count > 1 && 2 * peers.count > count
    let advice: String = isOwnFault ? "like most peers: check this node's peer port" : "so it may be frozen: restart it"
    return peers.map { "\($0) is connected but not responding, \(advice)" }
  }

  /// Warns of a plaintext HTTP listener that other machines can reach. Returns nil for a loopback address.
  static func plaintext(_ http: Address) -> String? {
    guard !http.isLoopback else { return nil }
    return "HTTP has no TLS, so \(http) serves only /livez, /readyz and /metrics, except to clients on loopback"
  }

  /// Warns if settings without TLS list a node on another machine. Host names are skipped here, and checked when they
  /// are dialled.
  static func missingTLS(_ configuration: NodeConfiguration) -> String? {
    let addresses = configuration.listedNodes.flatMap { [$0.clientAddress, $0.peerAddress] }
    guard let remote = addresses.compactMap(HostAndPort.init).first(where: { !$0.isLoopback && !$0.isName })
    else { return nil }
    return "the settings have no [tls] table, but list the remote host \(remote.host): "
      + "without TLS a node uses only loopback"
  }

  static func dialFailure(_ node: NodeID, _ problem: AddressProblem) -> String {
    guard case .notLoopback = problem else { return "cannot dial \(node), and keeps trying: \(problem)" }
    return "cannot dial \(node): \(problem); add a [tls] table to the settings"
  }

  static func overwritten(_ files: [String]) -> String {
    "another program has overwritten \(files.joined(separator: ", ")), as ransomware would: "
      + "see 'Data files are missing' in RECOVERY.md"
  }

  static func reserve(_ bytes: Int) -> String {
    "the disk has no room for the reserve of \(bytes >> 20) MiB, which is kept for recovering from a full disk: "
      + "free some space, and the node allocates it automatically"
  }

  static func snapshot(_ shortage: SnapshotSpaceShortage) -> String {
    let snapshot = "a snapshot of '\(shortage.keyspace)' (\(Quantities.bytes(shortage.needed)))"
    let free = Quantities.bytes(shortage.free)
    let advice = "Enlarge that disk, or see 'No room for a snapshot' in RECOVERY.md"
    if let waiting = shortage.waiting {
      return "\(waiting) cannot catch up: \(shortage.node) has \(free) free, and no room for \(snapshot). \(advice)"
    }
    let room = shortage.free < shortage.needed ? "no room" : "barely enough room"
    return "the node's disk has \(free) free, and \(room) for \(snapshot), which a new or lagging node needs. \(advice)"
  }

  static func snapshotFailure(_ failure: SnapshotFailure) -> String {
    let task =
      failure.receivers.isEmpty
      ? "store a snapshot of '\(failure.keyspace)', so it cannot catch up"
      : "make a snapshot of '\(failure.keyspace)', so \(failure.receivers.map(\.name).joined(separator: ", ")) cannot catch up"
    guard case .full = failure.error else { return "the node cannot \(task): \(failure.error). It keeps trying" }
    return
      "the node cannot \(task): its disk has no space or no inodes left. See 'No room for a snapshot' in RECOVERY.md"
  }

  static func stalledFollower(_ node: NodeID, keyspace: String) -> String {
    "\(node) is behind in '\(keyspace)' and makes no progress: see 'A node does not catch up' in RECOVERY.md"
  }

  /// A snapshot, a backup's progress and a change of state file each need a few new files.
  static let inodesMin: UInt64 = 64
  static let inodes =
    "the node's disk has fewer than \(inodesMin) free inodes, so it may be unable to create files: find and remove "
    + "other programs' files ('df -i', 'du --inodes')"

  static func retention(_ problem: String) -> String { "[retention] cannot compact old revisions: \(problem)" }

  static func abandonedCatchUp(of node: NodeID, keyspace: String) -> String {
    "\(node) needs another snapshot of '\(keyspace)', because this node ran low on disk space while it kept the log for "
      + "the last one. Enlarge this node's disk, or see 'No room for a snapshot' in RECOVERY.md"
  }

  static func indexMismatch(in keyspace: String) -> String {
    "the index of '\(keyspace)' does not match its rows, so the scrub is checking each key, which can take days. "
      + "Reads from this node may be wrong: drain and replace it"
  }

  /// - Parameter lack: how far the node's clock is behind the others'.
  static func clock(_ lack: Interval) -> String {
    let seconds = (abs(lack.nanoseconds) + 500_000_000) / 1_000_000_000
    return "the node's clock is \(seconds) s \(lack < .zero ? "fast" : "slow") compared with its peers: the node "
      + "uses their time and hands leadership over; correct the clock, and check NTP"
  }

  static func banned(in keyspaces: [String]) -> [String] {
    guard !keyspaces.isEmpty else { return [] }
    return [
      "this node lacks the last membership change of \(keyspaces.map { "'\($0)'" }.joined(separator: ", ")), so it "
        + "cannot lead. Start or reconnect the voters that have it, or see 'Split brain' in RECOVERY.md"
    ]
  }

  /// Returns one warning for each node that may have a divergent history (split brain).
  static func rivals(_ rivals: [(node: NodeID, keyspace: String)]) -> [String] {
    Dictionary(grouping: rivals, by: \.node).sorted { $0.key < $1.key }.map { node, led in
      "\(node) is refused, and may have a divergent history of "
        + "\(led.map { "'\($0.keyspace)'" }.joined(separator: ", ")). "
        + "Stop it. If any node ran from a disk copy, read 'Split brain' in RECOVERY.md before you erase it"
    }
  }

  /// Returns one warning for each caller that has recently exceeded a quota, for up to eight callers.
  static func shares(_ uses: [CallerUse]) -> [String] {
    let byName = Dictionary(grouping: uses.filter { !$0.met.isEmpty }, by: \.name)
    return byName.sorted { $0.key < $1.key }.prefix(8).map { name, uses in
      let met = uses.map { "\($0.met.map(\.title).joined(separator: ", ")) in '\($0.keyspace)'" }
      return "\(name) exceeded its quota of \(met.joined(separator: ", and of ")) in the last five minutes: "
        + "run 'quartet cluster callers', and see 'A caller exceeds its quota' in RECOVERY.md"
    }
  }

  static func sessions(of keyspace: String, count: UInt64) -> String? {
    guard count >= Limits.sessionsMax / 2 else { return nil }
    return
      "'\(keyspace)' is using at least half of its limit of \(Limits.sessionsMax) sessions and leases. "
      + "New leases may be refused, and eventually new clients: 'quartet cluster callers' shows who holds them"
  }

  /// Returns warnings for the divergent histories that the node has set aside after a split brain.
  ///
  /// A history that changed no key holds nothing to recover, so it normally causes no warning. It does once its
  /// keyspace has two set-aside histories, because the node has no room for a third.
  static func setAside(_ histories: [SetAside]) -> [String] {
    histories.filter { history in history.keys != 0 || histories.count { $0.group == history.group } > 1 }.map {
      "the node keeps \($0) that no other node has: 'quartet aside' lists, exports and discards them"
    }
  }

  /// Warns once a keyspace holds half its maximum of idempotency keys. That leaves time to shorten their lifetime
  /// before the table fills up.
  static func memory(
    of keyspace: String, remembered: UInt64, max: UInt64 = UInt64(Limits.rememberedRequestsMax)
  ) -> String? {
    guard remembered >= max / 2 else { return nil }
    return "the idempotency key table of '\(keyspace)' is \(remembered * 100 / max) % full: once it is full, writes "
      + "with a request id (X-Request-ID) are refused until the oldest keys expire; have callers keep them for a "
      + "shorter time (X-Keep-For-Seconds)"
  }
}
