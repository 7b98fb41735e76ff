import QuartetAdministration
public import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetRights
public import QuartetWire

extension Replicas {
  mutating func client(
    _ token: ClientToken, _ body: ClientRequest.Body, _ caller: Caller?, timeLeft: Interval?, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    func allows(_ act: AccessRules.Act, in keyspace: String) -> Bool {
      guard let refusal = refusal(of: act, in: keyspace, by: caller, into: &effects) else { return true }
      reply(keyspace, token, refusal, into: &effects)
      return false
    }
    health.lastClientRequest = now
    switch body {
    case .propose(let keyspace, let command):
      propose(token, keyspace, command, caller, timeLeft: timeLeft, at: now, into: &effects)
    case .read(let keyspace, let request):
      guard allows(.read(request.query), in: keyspace) else { return }
      read(token, keyspace, request, by: caller, at: now, into: &effects)
    case .changes(let keyspace, let query, let consistency):
      // Rights and freshness are those of a read of the range.
      let request = ReadRequest(consistency: consistency, query: .range(RangeQuery(range: query.range)))
      guard allows(.read(request.query), in: keyspace) else { return }
      guard query.wait <= .zero else { return watch(token, keyspace, query, by: caller, at: now, into: &effects) }
      read(token, keyspace, request, by: caller, changes: query, at: now, into: &effects)
    case .cluster: answer("", token, .cluster(clusterMap), into: &effects)
    case .digest(let keyspace, let query):
      let covered: KeyRange = ScrubCursor(query.range.start).isTableScan ? .all : query.range
      guard allows(.read(.range(RangeQuery(range: covered))), in: keyspace) else { return }
      digest(token, keyspace, query, for: Requester(caller, token), at: now, into: &effects)
    case .transfer(let keyspace, let target):
      if allows(.transferLeadership, in: keyspace) { transfer(token, keyspace, target, at: now, into: &effects) }
    case .cut(let order):
      if allows(.steer("cut a supplier off"), in: "") { cut(order, token, at: now, into: &effects) }
    case .hello, .status, .identity, .genesis, .backup:
      preconditionFailure("hello, status, identity, genesis and backup are the node's own, not its replicas'")
    }
  }

  /// Returns nil if the caller may do it.
  func refusal(
    of act: AccessRules.Act, in keyspace: String, by caller: Caller?, into effects: inout [ReplicaEffect]
  ) -> Failure? {
    guard let caller else { return nil }
    let restored = slot(keyspace: keyspace).flatMap { groups[$0].header.restoreRevisions }
    let failure = revocation(of: caller) ?? control.access.refusal(of: act, in: keyspace, by: caller, restoreRevisions: restored)
    guard let failure else { return nil }
    // A mistyped keyspace is no lack of rights, and a name that a client made up does not belong in the log.
    guard keyspace.isEmpty || slot(keyspace: keyspace) != nil else { return unknownKeyspace(keyspace) }
    effects.append(.note(.callerRefused(failure.message)))
    return failure
  }

  /// The node that passes a request on may have missed that its caller is shut out.
  func revocation(of caller: Caller) -> Failure? {
    guard caller.isPassedOn, isRevoked(caller.principal) else { return nil }
    return Failure(code: .unauthorised, outcome: .notApplied, message: "\(caller.writer) is revoked")
  }

  func isRevoked(_ principal: Principal) -> Bool {
    [principal.description, principal.supplier].contains { control.view.revocations.names[$0] == [] }
  }

  mutating func clientGone(_ connection: UInt64) {
    congestedConnections.remove(connection)
    for slot in groups.indices {
      groups[slot].proposals.drop(connection: connection)
      groups[slot].reads.drop(connection: connection)
      groups[slot].completions.drop(connection: connection)
      groups[slot].admission.forget(connection: connection)
    }
  }

  /// The routing as this node knows it.
  public var clusterMap: ClusterMap {
    let hosted = groups.indices.map { slot in
      ClusterMap.Keyspace(
        name: groups[slot].keyspace, group: groups[slot].group,
        leader: groups[slot].raft.leader.flatMap { node(slot, $0)?.name } ?? "",
        term: groups[slot].raft.term.rawValue)
    }
    // Those of which there is no replica here too: what no map names, clients take for what does not exist.
    let others = (genesis?.groups ?? []).filter { group in !hosted.contains { $0.group == group.group } }
      .map { ClusterMap.Keyspace(name: $0.keyspace, group: $0.group, leader: "", term: 0) }
    return ClusterMap(cluster: genesis?.cluster ?? .zero, nodes: knownNodes, keyspaces: hosted + others)
  }

  /// Whether this node can serve linearizable reads and writes of every keyspace: it is in service, and has applied
  /// what it knows to be committed under a leader that it hears.
  public func isReady(at now: Moment) -> Bool {
    guard genesis != nil, !groups.isEmpty, !isStopping else { return false }
    return groups.indices.allSatisfy { slot in
      let group = groups[slot]
      // Under load applying is always a batch or two behind; `/readyz?sync` asks for more.
      return availability(slot).allows(.serve) && group.raft.leader != nil && group.applied + 4_096 >= group.raft.commit
    }
  }

  /// Who refuses this store, and why.
  var disownedText: String { text(of: causes.refusals.sorted { $0.node < $1.node }.map(\.why)) }

  private func text(of refusals: [FailedHandshake]) -> String {
    refusals.map { why in
      why.refusedBy.map { "refused by \($0): \(explain(why.refusal, refused: configuration.node.name, by: $0.name))" } ?? "\(why)"
    }.joined(separator: "; ")
  }

  /// Whom replicas must hear after a start before they take part; empty when nobody is missing.
  private func awaitedText(at now: Moment) -> String {
    var names: Set<String> = []
    var until: Moment? = .zero
    for slot in groups.indices where groups[slot].raft.isRejoining {
      for replica in groups[slot].raft.awaitedVoters { names.insert(node(slot, replica)?.name ?? "replica \(replica)") }
      until = groups[slot].raft.awaitsUntil.flatMap { end in until.map { max($0, end) } }
    }
    guard !names.isEmpty else { return "" }
    let length = until.map { ", for \(max(1, ($0 - now).milliseconds / 1_000)) s more at most" } ?? ""
    return "waits for \(names.sorted().joined(separator: ", ")) to tell how far their logs are\(length)"
  }

  /// Why the node does not serve; empty when it does.
  public func notServing(at now: Moment) -> String {
    if let missingFilesText { return missingFilesText }
    if genesis == nil {
      let refusals = text(of: links.refusals.map(\.why))
      return refusals.isEmpty ? "belongs to no cluster yet" : refusals
    }
    if nodeAvailability.has(.duplicateProcess) { return disownedText }
    if let absence = groups.first?.causes.absence, groups.allSatisfy({ $0.causes.absence == absence }) { return absence }
    if case let rejection = rejectionText, !rejection.isEmpty { return rejection }
    let awaited = awaitedText(at: now)
    let reasons = groups.indices.compactMap { slot in
      whyNotServing(slot).map { "\(groups[slot].keyspace): \($0)\(cureText(slot))" }
    }
    if !reasons.isEmpty { return (reasons + (awaited.isEmpty ? [] : [awaited])).joined(separator: "; ") }
    if groups.contains(where: { $0.raft.hardState.suspended }) {
      let loss = damage.isEmpty ? "its log lacks entries that it had acknowledged" : damage
      return awaited.isEmpty ? "\(loss); it is being caught up" : "\(loss); it \(awaited)"
    }
    if !awaited.isEmpty { return "has started and \(awaited)" }
    if disk.isFull { return "no disk space left" }
    if !causes.refusals.isEmpty { return disownedText }
    let others = knownNodes.filter { $0.name != configuration.node.name }
    let refusing = others.filter { peer in
      NodeID(peer.name).map { links.outbound(to: $0) == nil && !links.refusal(of: $0).isEmpty } ?? false
    }
    // Refused by so many that the rest is no majority: this store is not what it says it is.
    if refusing.count > others.count / 2 { return text(of: links.refusals.map(\.why)) }
    return ""
  }

  /// What is being done about a replica that is out of service.
  private func cureText(_ slot: Int) -> String {
    guard cureFloor(slot) != nil else { return "" }
    guard let receiving = groups[slot].receiving else {
      return groups[slot].raft.leader == nil ? "; to be rebuilt when there is a leader" : "; to be rebuilt from the leader"
    }
    return "; being rebuilt from the leader: \(receiving.written) of \(receiving.description.bytes) bytes"
  }

  // MARK: Digests

  /// Digests that wait for a reader thread: each reads many rows.
  private static let digestJobsMax = 64

  private mutating func digest(
    _ token: ClientToken, _ keyspace: String, _ query: DigestQuery, for requester: Requester, at now: Moment,
    into effects: inout [ReplicaEffect]
  ) {
    guard let slot = slot(keyspace: keyspace) else {
      _ = serving(token, keyspace, into: &effects)
      return
    }
    // The open files would verify, but no restart would find them.
    guard disk.missingFiles.isEmpty else {
      let result = DigestResult(corruption: "files are missing from its data directory or replaced: do not stop it")
      return answer(slot, token, revision: groups[slot].revision, .digest(result), into: &effects)
    }
    guard jobs.count < Self.digestJobsMax else {
      reply(slot, token, failure(slot, .overloaded), into: &effects)
      return
    }
    let job = nextJob
    nextJob += 1
    jobs.append((job, token, keyspace))
    schedule(slot, ReadJob(id: job, group: groups[slot].group, work: .digest(query)), for: requester, at: now, into: &effects)
  }

  mutating func digestDone(
    _ slot: Int, _ client: ClientToken, _ result: ReadDone.Result, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    switch result {
    case .digest(let digest):
      answer(slot, client, revision: groups[slot].revision, .digest(digest), into: &effects)
      if let damage = digest.damage { foundDamage(slot, damage, at: now, into: &effects) }
    case .failed(.storage(.corrupt(let what))):
      // A file that did not even open is a finding of the check, and no failure to answer.
      answer(slot, client, revision: groups[slot].revision, .digest(DigestResult(corruption: what)), into: &effects)
    case .failed(let error): reply(slot, client, failure(error), into: &effects)
    case .value, .changes, .remembered, .completed, .unfinished: preconditionFailure("a digest job gave a value")
    }
  }

  // MARK: Transfer

  private mutating func transfer(
    _ token: ClientToken, _ keyspace: String, _ target: String, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    guard let slot = serving(token, keyspace, into: &effects) else { return }
    guard groups[slot].raft.role == .leader else {
      reply(slot, token, failure(slot, .notLeader(hint: groups[slot].raft.leader)), into: &effects)
      return
    }
    var replica: ReplicaID?
    if !target.isEmpty {
      guard let node = NodeID(target), let member = groups[slot].raft.configuration.member(on: node) else {
        reply(
          slot, token,
          Failure(code: .invalidArgument, outcome: .notApplied, message: "that node is not a member of this keyspace"),
          into: &effects)
        return
      }
      if case let fitness = fitness(of: member), fitness <= .drained {
        let message = "\(fitness.text(of: target)), so it would not keep leadership: see 'quartet cluster status'"
        return reply(slot, token, Failure(code: .invalidArgument, outcome: .notApplied, message: message), into: &effects)
      }
      replica = member.replica
    }
    refusal = nil
    step(slot, .transfer(to: replica), at: now, into: &effects)
    if let refusal {
      reply(slot, token, failure(slot, refusal), into: &effects)
      return
    }
    answer(slot, token, revision: groups[slot].revision, .done, into: &effects)
  }
}
