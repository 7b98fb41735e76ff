package import QuartetAdministration
package import QuartetBase
package import QuartetClient
package import QuartetNetwork
import QuartetTopology
import QuartetWire

/// Refuses a revocation that could not be undone.
///
/// To undo one, an administrator must still be accepted and the cluster must still have a quorum. So a revocation may
/// neither lock out the caller nor exclude too many voters.
package struct RevocationCheck {
  package struct Verdict: Sendable {
    /// The nodes whose certificate chain the revocation covers.
    package let excludedNodes: [String]
    /// Preconditions to write with the revocation: that nobody has revoked the caller, or a node that the check counted
    /// towards the quorum, in the meantime. Two concurrent revocations could otherwise each pass the check, and
    /// together lock out all administrators or a majority.
    package let conditions: [ControlRows.Change]
  }

  /// The keys and names that are about to be revoked.
  let added: Revocations
  /// The kind of principal being revoked. Nil for an authority, and for a key that was given by its hash.
  let kind: Principal.Kind?
  package let caller: TLSCredentials

  package init(_ added: Revocations, kind: Principal.Kind?, caller: TLSCredentials) {
    self.added = added
    self.kind = kind
    self.caller = caller
  }

  package func checkCallerKeepsAccess() throws(OperatingError) {
    if caller.context.roots.certificates.contains(where: { added.keys.contains($0.keyHash) }) {
      throw OperatingError(
        .notApplied, "root", "a root cannot be revoked: remove it from the nodes' root certificate files")
    }
    if caller.context.chain.contains(where: { added.keys.contains($0.keyHash) })
      || added.names[caller.name.principal.description] != nil
    {
      throw OperatingError(
        .notApplied, "ownCertificate",
        "this would lock you out: it is your own certificate or its authority. Use a certificate that stays valid")
    }
  }

  /// Throws if a keyspace would be left without a quorum.
  package func checkQuorumRemains(in cluster: ClusterFile, revoked: Revocations, _ client: QuartetClient) async throws
    -> Verdict
  {
    let callerRows: [ControlKey] = caller.context.chain.map { ControlKey.revoked($0.keyHash) }
    let isOfClient = kind == .service || kind == .person
    // A machine that is down must not delay the revocation of a stolen key for long.
    let nodes = try await TLSProbe.nodes(of: cluster, client, as: caller, within: .seconds(isOfClient ? 1 : 5))
    var out: Set<String> = []
    var staying: [String: ClusterMap.Node] = [:]
    var nodeRows: [ControlKey] = []
    for (address, node) in nodes where node.revocation(among: revoked) == nil {
      let name: String = node.name.name
      guard node.revocation(among: added) == nil else {
        out.insert(name)
        continue
      }
      staying[name] = ClusterMap.Node(
        name: name, nation: "", supplier: node.name.supplier, client: "\(address)", peer: "", http: "")
      nodeRows.append(.revokedName(node.name.principal))
      for hash in [node.keyHash] + node.authorityHashes { nodeRows.append(.revoked(hash)) }
    }
    // Skip the quorum check only if the certificate is known to be a client's and no probed node is affected. For other
    // certificates an empty `out` is not enough, because the key may belong to a node that did not answer the probe.
    if out.isEmpty, isOfClient {
      return Verdict(excludedNodes: [], conditions: callerRows.map { ControlRows.Change.unchanged($0) })
    }
    var statuses: [NodeStatus] = []
    let own = try await client.cluster().cluster
    for node in staying.values {
      if let status = try? await client.status(from: node), status.cluster == own { statuses.append(status) }
    }
    if let loss = Self.lostMajority(among: statuses, leaves: out.contains) {
      let taken = out.isEmpty ? "" : "it would exclude \(out.sorted().joined(separator: ", ")), and "
      throw OperatingError(
        .notApplied, "noMajority",
        "nothing was revoked: \(taken)\(loss). "
          + "First issue new certificates to the affected nodes, or restart the nodes that are down")
    }
    let conditions: [ControlRows.Change] = (callerRows + nodeRows).map { .unchanged($0) }
    return Verdict(excludedNodes: out.sorted(), conditions: conditions)
  }

  /// Describes a keyspace that would lack a quorum with only the `staying` nodes, or returns nil if there is none.
  /// - Parameter leaves: whether the revocation or isolation excludes the named node.
  /// - Parameter resumes: whether a node's suspended replicas will vote again.
  static func lostMajority(
    among staying: [NodeStatus], leaves: (String) -> Bool, resumes: (NodeStatus) -> Bool = { _ in false }
  ) -> String? {
    let groups = staying.flatMap(\.groups)
    guard !groups.isEmpty else { return "no reachable node would remain" }
    // Find the keyspaces that have a local quorum but no known leader (`away`). Their nation is partitioned or down.
    // The loop below counts some of their unreachable voters as available, so that the outage does not block the
    // revocation of a stolen key.
    let ruled = Set(staying.flatMap(\.controlRows.homeRules).map(\.nation.description))
    let away = ruled.subtracting(groups.filter { !$0.leader.isEmpty }.map(\.keyspace))
    let rows = staying.flatMap(\.controlRows.nodes.values)
    let gone = Set(rows.filter { $0.state != .member }.map(\.node.id.name))
    for group in groups where !group.isOfEarlierEra(than: groups) {
      let serving = staying.filter { node in
        node.groups.contains {
          $0.group == group.group && $0.quarantine.isEmpty && ($0.role != "suspended" || resumes(node))
            && !$0.isOfEarlierEra(than: [group])
        }
      }
      for voters in [group.voters, group.outgoing] where !voters.isEmpty {
        var left = serving.count { voters.contains($0.node) }
        if away.contains(group.keyspace) {
          let members = Set(voters).subtracting(gone)
          let kept = members.filter { !leaves($0) }
          let home = kept.intersection(rows.filter { "\($0.node.nation)" == group.keyspace }.map(\.node.id.name))
          // If none of the nation's voters answers, assume that they are running behind a partition, and count them as
          // available. If one answers, the nation is not partitioned, so the others are taken to be down.
          if !staying.contains(where: { home.contains($0.node) }) { left += home.count }
          let isDownAnyway = (left + members.count - kept.count) * 2 <= voters.count
          if isDownAnyway { left = kept.count }
        }
        if left * 2 <= voters.count { return "'\(group.keyspace)' would have \(left) of \(voters.count) voters" }
      }
    }
    return nil
  }
}

extension NodeStatus.Group {
  /// Whether another replica of this Raft group is in a later era, that is, has seen a later membership change. If so,
  /// this replica must not count towards the quorum even if it serves requests, because it may be following a leader
  /// that runs from an old disk copy.
  func isOfEarlierEra(than others: [NodeStatus.Group]) -> Bool {
    others.contains { $0.group == group && Term($0.term).era > Term(term).era }
  }
}
