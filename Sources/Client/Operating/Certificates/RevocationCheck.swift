import QuartetAdministration
package import QuartetBase
package import QuartetClient
package import QuartetNetwork
import QuartetTopology
import QuartetWire

/// Refuses a revocation that could not be taken back: that needs a person who is accepted, and a majority of nodes.
package struct RevocationCheck {
  /// What is to be refused.
  let added: Revocations
  /// nil of an authority, and of a key that was given by its hash.
  let kind: Principal.Kind?
  package let caller: TLSCredentials

  package init(_ added: Revocations, kind: Principal.Kind?, caller: TLSCredentials) {
    self.added = added
    self.kind = kind
    self.caller = caller
  }

  package func sparesCaller() throws(OperatingError) {
    if caller.context.roots.certificates.contains(where: { added.keys.contains($0.keyHash) }) {
      throw OperatingError(.notApplied, "root", "a root cannot be revoked: take it out of the nodes' root files")
    }
    if caller.context.chain.contains(where: { added.keys.contains($0.keyHash) })
      || added.names[caller.name.principal.description] != nil
    {
      throw OperatingError(
        .notApplied, "ownCertificate",
        "this would lock you out: it is your own certificate or its authority. Use a certificate that stays valid")
    }
  }

  /// The nodes that show this key or a certificate below it.
  package func nodesTakenOut(of cluster: ClusterFile, revoked: Revocations, _ client: QuartetClient) async throws
    -> [String]
  {
    let isOfClient = kind == .service || kind == .person
    // A machine that is down must not delay the revocation of a stolen key for long.
    let nodes = try await TLSProbe.nodes(of: cluster, client, as: caller, within: .seconds(isOfClient ? 1 : 5))
    var out: Set<String> = []
    var staying: [String: Address] = [:]
    for (address, node) in nodes where node.revocation(among: revoked) == nil {
      if node.revocation(among: added) == nil { staying[node.name.name] = address } else { out.insert(node.name.name) }
    }
    // A node that does not answer here may still be part of a majority, and may have this key.
    if out.isEmpty, isOfClient { return [] }
    var statuses: [NodeStatus] = []
    let own = try await client.cluster().cluster
    for address in staying.values {
      if let status = try? await client.status(at: "\(address)"), status.cluster == own { statuses.append(status) }
    }
    if let loss = Self.lostMajority(among: statuses, leaves: out.contains) {
      let taken = out.isEmpty ? "" : "it takes out \(out.sorted().joined(separator: ", ")), and "
      throw OperatingError(
        .notApplied, "noMajority",
        "nothing was revoked: \(taken)\(loss). First give nodes new certificates, or bring back those that are down")
    }
    return out.sorted()
  }

  /// - Parameters:
  ///   - leaves: whether this act takes a node out.
  ///   - resumes: whether a node's suspended replicas will vote again.
  static func lostMajority(
    among staying: [NodeStatus], leaves: (String) -> Bool, resumes: (NodeStatus) -> Bool = { _ in false }
  ) -> String? {
    let groups = staying.flatMap(\.groups)
    guard !groups.isEmpty else { return "no node that answers would be left" }
    // A ruled keyspace that has no leader on this side is cut off or down, and must not keep a thief in.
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
          // Silent voters at home may work behind a cut. If one of them answers, there is no cut.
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
  /// Such a replica is cut off from the others, even if it serves: it may follow an old disk copy.
  func isOfEarlierEra(than others: [NodeStatus.Group]) -> Bool {
    others.contains { $0.group == group && Term($0.term).era > Term(term).era }
  }
}
