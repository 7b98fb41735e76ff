import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetOperating
import QuartetTopology
import QuartetWire

extension ClusterView {
  /// For people.
  var text: String {
    var lines = [verdict, nextStep].compactMap(\.self) + [""]
    lines += [summary, "Writes survive the loss of: \(marginLine)"] + goalLines + placementLines + supplierLines
    lines += drainLines + spaceLines + backupLines + postureLines + [""]
    let warnings = warnings
    if !warnings.isEmpty { lines += ["Warnings:"] + warnings.map { "  \($0)" } + [""] }
    if !changes.isEmpty { lines += ["Membership change in progress:"] + changes.map { "  \($0)" } + [""] }
    if !snapshotLines.isEmpty { lines += ["Snapshots in progress:"] + snapshotLines.map { "  \($0)" } + [""] }
    lines += nodeTable.lines
    for keyspace in keyspaces {
      let leader = keyspace.leader.map { "led by \($0.node)" } ?? "no leader"
      lines += ["", "\(keyspace.name): \(leader), term \(Term(keyspace.term)); \(keyspace.marginText)"]
      if let group = keyspace.leader?.group, !group.notHome.isEmpty {
        let preferred = group.preferred.isEmpty ? "" : "\(group.preferred.joined(separator: " or ")) should lead: "
        lines.append("  not led by a preferred node: \(preferred)\(group.notHome)")
      }
      lines += replicaTable(keyspace).lines.map { "  \($0)" }
    }
    return lines.page
  }

  private var nodeTable: TextTable {
    var table = TextTable([
      "NODE", "NATION", "SUPPLIER", "STATE", ">UP", ">BOOT", ">FSYNC NOW", ">WORST", ">MEMORY", ">DATA", ">FREE",
      "LEADS",
    ])
    for node in nodes {
      guard let status = node.status else {
        let silence = silence(of: node.file.name).map { " \(Quantities.text($0))" } ?? ""
        let state = node.isOfOtherCluster ? "other cluster" : "unreachable\(silence)"
        table.add(
          [node.file.name, node.file.nation, node.file.supplier, state]
            + Array(repeating: "-", count: 8))
        continue
      }
      let leads = leads(node.file.name)
      table.add([
        node.file.name, node.file.nation, node.file.supplier, state(of: node),
        Quantities.text(status.uptime), "\(status.bootCount)", Quantities.text(status.fsyncAge),
        Quantities.text(status.fsyncWorst), Quantities.bytes(status.memory), Quantities.bytes(status.diskUsed),
        Quantities.bytes(status.diskFree), leads.isEmpty ? "-" : leads.joined(separator: " "),
      ])
    }
    return table
  }

  func state(of node: NodeAnswer) -> String {
    guard let status = node.status else { return "unreachable" }
    if revoked[node.name] != nil { return "revoked" }
    if !status.notServing.isEmpty { return "not serving" }
    return keyspaces.contains { $0.isCutOff(node.name) } ? "cut off" : "serving"
  }

  private func replicaTable(_ keyspace: KeyspaceHealth) -> TextTable {
    var table = TextTable([
      "NODE", "ROLE", ">TERM", ">COMMIT", ">APPLIED", ">LAG", ">LAST CONTACT", ">DURABLE", ">KEYS", "LOG",
    ])
    for node in nodes {
      guard let replica = keyspace.replicas.first(where: { $0.node == node.file.name }) else {
        let follower = keyspace.leader?.group.followers.first { $0.node == node.file.name }
        table.add(
          [node.file.name, node.status == nil ? "unreachable" : "no replica", "-", "-", "-", follower.map { "\($0.lag)" } ?? "-"]
            + [follower.map { Quantities.text($0.lastContact) } ?? "-", "-", "-", follower?.state ?? "-"])
        continue
      }
      let group = replica.group
      table.add([
        node.file.name, group.role, "\(Term(group.term))", "\(group.commit)", "\(group.applied)",
        "\(lag(of: replica, keyspace))", Quantities.text(group.lastContact), "\(group.durableIndex)",
        "\(group.liveKeys)",
        "\(group.firstIndex)..\(group.lastIndex)",
      ])
    }
    return table
  }

  /// What is missing here: entries not applied, or not even arrived.
  private func lag(of replica: KeyspaceHealth.Replica, _ keyspace: KeyspaceHealth) -> UInt64 {
    let behind = keyspace.leader?.group.followers.first { $0.node == replica.node }?.lag ?? 0
    return max(replica.group.lag, behind)
  }

  // MARK: JSON

  /// For programs; the shape is stable.
  var json: JSONValue {
    let cluster = nodes.compactMap(\.status).map(\.cluster).first { !$0.isZero }
    return [
      "cluster": cluster.map { .string($0.description) } ?? .null,
      "summary": .string(summary),
      "margin": .string(marginLine),
      "writes_possible": .bool(writesPossible),
      "goals": .array(rows.goals.map { ["goal": .string($0.word), "met": .bool(meets($0))] }),
      "suppliers": suppliersJSON,
      "drains": drainsJSON,
      "posture": .array(postureLines.map { .string($0) }),
      "warnings": .array(warnings.map { .string($0) }),
      "nodes": .array(nodes.map { json($0) }),
      "keyspaces": .array(keyspaces.map { json($0) }),
    ]
  }

  private var drainsJSON: JSONValue {
    .array(
      Drain.recorded(in: rows).map { drain, row in
        var json = drain.json
        json.setMember("by", to: row.by.isEmpty ? .null : .string(row.by))
        json.setMember("at", to: .string(UTCText.time(row.at)))
        json.setMember("undo", to: .string(drain.undoCommand))
        return json
      })
  }

  private var suppliersJSON: JSONValue {
    .array(
      suppliers.map { name, isolation, drill in
        [
          "name": .string(name), "state": .string(isolation?.state.rawValue ?? "member"),
          "isolated_at": isolation.map { .string(UTCText.time($0.at)) } ?? .null,
          "reason": isolation.map { .string($0.reason) } ?? .null,
          "loss_proven_at": drill.map { .string(UTCText.time($0.at)) } ?? .null,
          "pause_ms": drill.map { .integer($0.pause.milliseconds) } ?? .null,
        ]
      })
  }

  private func json(_ node: NodeAnswer) -> JSONValue {
    var members: [JSONMember] = [
      JSONMember("name", .string(node.file.name)), JSONMember("nation", .string(node.file.nation)),
      JSONMember("supplier", .string(node.file.supplier)), JSONMember("client", .string(node.file.client)),
      JSONMember("peer", .string(node.file.peer)), JSONMember("http", .string(node.file.http)),
      JSONMember("reachable", .bool(node.status != nil)), JSONMember("state", .string(state(of: node))),
      JSONMember("drained", .bool(isDrained(node.name))),
    ]
    guard let status = node.status else {
      let silence = silence(of: node.file.name)
      members.append(JSONMember("error", .string(node.failure)))
      members.append(JSONMember("unreachable_ms", silence.map { .integer($0.milliseconds) } ?? .null))
      return .object(members)
    }
    members += [
      JSONMember("serving", .bool(status.notServing.isEmpty)), JSONMember("not_serving", .string(status.notServing)),
      JSONMember("pid", .integer(status.pid)), JSONMember("version", .string(status.version)),
      JSONMember("store", .string(status.store.description)), JSONMember("boot_count", .integer(status.bootCount)),
      JSONMember("uptime_ms", .integer(status.uptime.milliseconds)),
      JSONMember("memory_bytes", .integer(status.memory)), JSONMember("disk_free_bytes", .integer(status.diskFree)),
      JSONMember("disk_used_bytes", .integer(status.diskUsed)),
      JSONMember("disk_full_in_ms", status.facts.diskFullIn.map { .integer($0.milliseconds) } ?? .null),
      JSONMember("backup", status.facts.backup?.json ?? .null),
      JSONMember("disk_low", .bool(status.isLowOnSpace)),
      JSONMember("fsync_age_us", .integer(status.fsyncAge.nanoseconds / 1_000)),
      JSONMember("fsync_worst_us", .integer(status.fsyncWorst.nanoseconds / 1_000)),
      JSONMember("sqlite_version", .string(status.sqliteVersion)),
      JSONMember("sqlite_wal_reset_fix", .bool(status.hasWALResetFix)),
      JSONMember("warnings", .array(status.detail.warnings.map { .string($0) })),
      JSONMember("requests_refused", .integer(status.facts.refusals)),
      JSONMember("leads", .array(leads(node.file.name).map { .string($0) })),
      JSONMember(
        "peers",
        .array(
          status.peers.map {
            [
              "node": .string($0.node), "connected": .bool($0.isConnected), "refusal": .string($0.refusal),
              "round_trip_us": .integer($0.roundTrip.nanoseconds / 1_000),
            ]
          })),
    ]
    return .object(members)
  }

  private func json(_ keyspace: KeyspaceHealth) -> JSONValue {
    let margin = keyspace.margin
    var json: JSONValue = [
      "name": .string(keyspace.name),
      "leader": keyspace.leader.map { .string($0.node) } ?? .null,
      "term": .integer(keyspace.term),
      "writes_possible": .bool(keyspace.problem == nil),
      "writes_refused": .string(keyspace.problem?.cause ?? ""),
      "change": .string(keyspace.change),
      "remembered_requests": keyspace.leader?.detail.map { .integer($0.remembered) } ?? .null,
      "margin": .string(keyspace.marginText),
      "working": .array(keyspace.working.sorted().map { .string($0) }),
      "may_lose_nodes": .integer(margin.nodes),
      "may_lose_suppliers": .array(margin.suppliers.map { .string($0.name) }),
      "may_not_lose_suppliers": .array(margin.harmfulSuppliers.map { .string($0.name) }),
      "may_lose_nations": .array(margin.nations.map { .string($0.description) }),
      "may_not_lose_nations": .array(margin.harmfulNations.map { .string($0.description) }),
      "replicas": .array(keyspace.replicas.map { self.json($0, keyspace) }),
    ]
    guard let home = keyspace.home else { return json }
    // From outside a cut, nobody knows how the nation's voters are.
    let isOutOfTouch = cutOffKeyspaces.contains(keyspace.name)
    json.setMember(
      "ruled_at_home",
      to: [
        "rule": .string(home.rule.word), "met": .bool(keyspace.isRuledAtHome),
        "voters_at_home": .array(keyspace.homeVoters.sorted().map { .string($0) }),
        "writes_in_cut": isOutOfTouch ? .null : .bool(keyspace.marginInCut.writesPossible),
        "may_lose_nodes_in_cut": isOutOfTouch ? .null : .integer(keyspace.marginInCut.nodes),
        "cut_off": .bool(isOutOfTouch || isInsideCut(of: keyspace)), "text": .string(placementLine(of: keyspace)),
      ])
    return json
  }

  private func json(_ snapshot: SnapshotStatus) -> JSONValue {
    [
      "phase": .string("\(snapshot.phase)"), "percent": .integer(snapshot.progress.percent),
      "time_left_ms": snapshot.progress.timeLeft.map { .integer($0.milliseconds) } ?? .null,
    ]
  }

  private func json(_ replica: KeyspaceHealth.Replica, _ keyspace: KeyspaceHealth) -> JSONValue {
    let group = replica.group
    return [
      "node": .string(replica.node), "role": .string(group.role), "group": .integer(group.group.rawValue),
      "replica": .integer(group.replica.rawValue), "leader": .string(group.leader), "term": .integer(group.term),
      "commit": .integer(group.commit), "applied": .integer(group.applied), "lag": .integer(lag(of: replica, keyspace)),
      "last_index": .integer(group.lastIndex), "first_index": .integer(group.firstIndex),
      "durable_index": .integer(group.durableIndex), "base": .integer(group.base),
      "compacted": .integer(group.compacted), "live_keys": .integer(group.liveKeys),
      "sessions": .integer(group.sessions), "last_contact_ms": .integer(group.lastContact.milliseconds),
      "chain_head": .string(group.chainHead.description), "set_hash": .string(group.setHash.description),
      "quarantine": .string(group.quarantine), "rebuild_received_bytes": .integer(group.received),
      "rebuild_bytes": .integer(group.receiving), "rebuilds": .integer(group.rebuilds),
      "scrubs": .integer(group.scrubs), "preferred": .array(group.preferred.map { .string($0) }),
      "not_home": .string(group.notHome), "snapshot": replica.snapshot.map(json) ?? .null,
      "voters": .array(group.voters.map { .string($0) }), "outgoing": .array(group.outgoing.map { .string($0) }),
      "followers": .array(
        group.followers.map {
          [
            "node": .string($0.node), "match": .integer($0.match), "lag": .integer($0.lag),
            "last_contact_ms": .integer($0.lastContact.milliseconds),
            "fsync_age_us": .integer($0.fsyncAge.nanoseconds / 1_000), "state": .string($0.state),
          ]
        }),
    ]
  }
}

extension BackupStatus {
  var json: JSONValue {
    let all = keyspaces.map { one -> JSONValue in
      [
        "name": .string(one.name), "revision": .integer(one.revision.rawValue), "lag_ms": .integer(one.lag.milliseconds),
        "copying": .bool(one.isCopying), "keys_sha256": .array(one.keys.map { .string($0.description) }),
      ]
    }
    return ["lag_ms": .integer(lag.milliseconds), "problem": .string(problem), "keyspaces": .array(all)]
  }
}
