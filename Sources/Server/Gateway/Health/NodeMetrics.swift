import QuartetHTTP
import QuartetBase
import QuartetWire

extension PrometheusText {
  /// A node's status as metrics.
  mutating func write(_ status: NodeStatus, isReady: Bool) {
    let serves = status.notServing.isEmpty
    begin("node_info", .gauge, "Always 1; the labels say which node this is.")
    sample(
      [
        "node": status.node, "nation": status.nation, "supplier": status.supplier, "version": status.version,
        "sqlite": status.sqliteVersion,
      ], 1)
    single("node_ready", .gauge, "Whether the node is ready: it answers reads of every keyspace.", isReady ? 1 : 0)
    single("node_serving", .gauge, "Whether the node is serving; if not, /readyz says why.", serves ? 1 : 0)
    single("node_boots_total", .counter, "Times that a node has started on this data directory.", status.bootCount)
    single("node_uptime_seconds", .gauge, "Time since the process started.", status.uptime.seconds)
    single("node_memory_bytes", .gauge, "Resident memory.", status.memory)
    single("disk_free_bytes", .gauge, "Free space on the data volume.", status.diskFree)
    single(
      "disk_low", .gauge, "1 when free space is below the low-space setting.", status.isLowOnSpace ? 1 : 0)
    single("disk_used_bytes", .gauge, "Size of the node's files.", status.diskUsed)
    single("fsync_age_seconds", .gauge, "Age of the oldest pending disk write.", status.fsyncAge.seconds)
    single("fsync_worst_seconds", .gauge, "Slowest disk write in the last minute.", status.fsyncWorst.seconds)
    single(
      "sqlite_wal_reset_fix", .gauge, "Whether this libsqlite3 has the fix for the WAL-reset bug.",
      status.hasWALResetFix ? 1 : 0)
    writePeers(status.peers)
    writeGroups(status.groups)
    writeFollowers(status.groups)
    writeDetail(status.detail, status.facts, of: status.groups)
  }

  private mutating func writeDetail(_ detail: NodeStatus.Detail, _ facts: NodeStatus.Facts, of groups: [NodeStatus.Group]) {
    begin("group_takes_writes", .gauge, "Whether the keyspace accepts new data, as far as this node knows.")
    for (group, more) in zip(groups, detail.groups) {
      sample(["keyspace": group.keyspace, "group": "\(group.group.rawValue)"], more.writeRefusal.isEmpty ? 1 : 0)
    }
    begin("group_remembered_requests", .gauge, "Idempotency keys stored in the keyspace.")
    for (group, more) in zip(groups, detail.groups) {
      sample(["keyspace": group.keyspace, "group": "\(group.group.rawValue)"], more.remembered)
    }
    single(
      "remembered_requests_limit", .gauge, "Maximum idempotency keys per keyspace.",
      UInt64(Limits.rememberedRequestsMax))
    single(
      "requests_refused_total", .counter, "Requests refused for lack of permission; the log names the callers.",
      facts.refusals)
    begin("share_met", .gauge, "1 for each quota that a caller exceeded at this node in the last five minutes.")
    let met = facts.callers.flatMap { use in use.met.map { [use.name, use.keyspace, $0.word] } }
    for labels in Set(met).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
      sample(["caller": labels[0], "keyspace": labels[1], "resource": labels[2]], 1)
    }
    if let left = facts.diskFullIn {
      single("disk_full_in_seconds", .gauge, "Time until disk space is low, at the last day's rate.", left.seconds)
    }
    if let backup = facts.backup {
      single("backup_lag_seconds", .gauge, "How far this node's backup lags behind writes.", backup.lag.seconds)
    }
    single("node_warnings", .gauge, "Warnings in the node's status; 'quartet cluster status' shows them.", detail.warnings.count)
  }

  private mutating func writePeers(_ peers: [NodeStatus.Peer]) {
    single("peers_connected", .gauge, "Peers connected to this node.", peers.count { $0.isConnected })
    begin("peer_connected", .gauge, "Whether the peer is connected.")
    for peer in peers { sample(["peer": peer.node], peer.isConnected ? 1 : 0) }
    begin("peer_round_trip_seconds", .gauge, "Heartbeat round-trip time. Only leaders measure it.")
    for peer in peers where peer.isConnected && peer.roundTrip > .zero { sample(["peer": peer.node], peer.roundTrip.seconds) }
  }

  private static let roles = [
    "leader", "follower", "candidate", "preCandidate", "learner", "suspended", "quarantined",
  ]

  private mutating func writeGroups(_ groups: [NodeStatus.Group]) {
    begin("group_role", .gauge, "1 for the role that the replica has, 0 for the others.")
    for group in groups {
      for role in Self.roles {
        let number = "\(group.group.rawValue)"
        sample(["keyspace": group.keyspace, "group": number, "role": role], group.role == role ? 1 : 0)
      }
    }
    begin("group_spare_voters", .gauge, "Further voters that may fail before writes stop. Only leaders report it.")
    for group in groups where group.role == "leader" {
      sample(["keyspace": group.keyspace, "group": "\(group.group.rawValue)"], group.spareVoters)
    }
    write(groups, "group_has_leader", "Whether the replica knows a leader.") { $0.leader.isEmpty ? 0 : 1 }
    write(groups, "group_term", "Raft term.") { $0.term }
    write(groups, "group_commit_index", "Highest index known committed.") { $0.commit }
    write(groups, "group_applied_index", "Highest index applied.") { $0.applied }
    write(groups, "group_lag_entries", "Entries committed but not applied.") { $0.lag }
    write(groups, "group_log_first_index", "First index of the log.") { $0.firstIndex }
    write(groups, "group_log_last_index", "Last index of the log.") { $0.lastIndex }
    write(groups, "group_log_durable_index", "Highest index durable in the log.") { $0.durableIndex }
    write(groups, "group_log_entries", "Entries in the log.") {
      $0.lastIndex >= $0.firstIndex ? $0.lastIndex - $0.firstIndex + 1 : 0
    }
    write(groups, "group_revision", "Newest revision applied.") { $0.applied + $0.base }
    write(groups, "group_compacted_revision", "Compacted revision; earlier ones cannot be read.") { $0.compacted }
    write(groups, "group_keys", "Live keys.") { $0.liveKeys }
    write(groups, "group_sessions", "Open sessions.") { $0.sessions }
    write(groups, "group_voters", "Nodes that vote.") { UInt64($0.voters.count) }
    write(groups, "group_rebuild_received_bytes", "Bytes received of the incoming snapshot.") { $0.received }
    write(groups, "group_rebuild_bytes", "Size of the incoming snapshot.") { $0.receiving }
    write(groups, "group_rebuilds_total", "Rebuilds from a leader's snapshot.", .counter) { $0.rebuilds }
    write(groups, "group_scrubs_total", "Completed scrubs of the replica.", .counter) { $0.scrubs }
    begin(
      "group_last_contact_seconds", .gauge,
      "Time since the last contact with the leader, or on the leader with a quorum.")
    for group in groups {
      sample(["keyspace": group.keyspace, "group": "\(group.group.rawValue)"], group.lastContact.seconds)
    }
  }

  private mutating func write(
    _ groups: [NodeStatus.Group], _ name: String, _ help: StaticString, _ kind: Kind = .gauge,
    _ value: (NodeStatus.Group) -> UInt64
  ) {
    begin(name, kind, help)
    for group in groups { sample(["keyspace": group.keyspace, "group": "\(group.group.rawValue)"], value(group)) }
  }

  /// The leader's view of the others; empty elsewhere.
  private mutating func writeFollowers(_ groups: [NodeStatus.Group]) {
    let followers = groups.flatMap { group in group.followers.map { (group.keyspace, $0) } }
    begin("follower_lag_entries", .gauge, "Entries of the leader's log that the follower does not have.")
    for (keyspace, follower) in followers {
      sample(["keyspace": keyspace, "follower": follower.node], follower.lag)
    }
    begin("follower_last_contact_seconds", .gauge, "Time since the last contact with the follower.")
    for (keyspace, follower) in followers {
      sample(["keyspace": keyspace, "follower": follower.node], follower.lastContact.seconds)
    }
    begin("follower_fsync_age_seconds", .gauge, "Age of the follower's oldest pending disk write.")
    for (keyspace, follower) in followers {
      sample(["keyspace": keyspace, "follower": follower.node], follower.fsyncAge.seconds)
    }
  }
}

extension NodeStatus.Group {
  /// At a leader, the working voters beyond a quorum. During a membership change both sets of voters need one.
  fileprivate var spareVoters: Int {
    let failing = followers.filter {
      $0.match == 0 || $0.lag > 4_096 || $0.state == "snapshot" || max($0.lastContact, $0.fsyncAge) > .seconds(2)
    }.map(\.node)
    let spares = [voters, outgoing].filter { !$0.isEmpty }.map { names in
      names.count(where: { !failing.contains($0) }) - (names.count / 2 + 1)
    }
    return spares.min() ?? 0
  }
}
