package import QuartetWire

/// The quota usage of each caller, as reported by the leaders of the keyspaces.
package struct CallerReport: Sendable {
  /// Callers that have exceeded a quota come first, followed by those that are closest to one.
  package private(set) var uses: [CallerUse] = []
  package private(set) var untold: [(keyspace: String, reason: String)] = []
  package let lacksGrants: Bool

  package init(_ view: ClusterView) {
    let told = view.nodes.compactMap { node in node.status.map { (node: node.name, uses: $0.facts.callers) } }
    lacksGrants = view.nodes.contains { $0.status?.facts.lacksGrants == true }
    for keyspace in view.keyspaces {
      guard let leader = keyspace.leader?.node else {
        untold.append((keyspace.name, "it has no leader"))
        continue
      }
      guard let ofLeader = told.first(where: { $0.node == leader }) else {
        untold.append((keyspace.name, "its leader \(leader) does not answer"))
        continue
      }
      // Usage figures come from the leader. Add the exceeded quotas (`met`) that other nodes recorded, because those
      // nodes may have refused the caller too, as a former leader or as an HTTP gateway.
      let ofOthers = told.filter { $0.node != leader }.flatMap(\.uses).filter { !$0.met.isEmpty }
      for use in ofLeader.uses + ofOthers where use.keyspace == keyspace.name { add(use) }
    }
    uses.sort { ($1.met.count, $1.fullness, $0.name, $0.keyspace) < ($0.met.count, $0.fullness, $1.name, $1.keyspace) }
  }

  private mutating func add(_ use: CallerUse) {
    guard let place = uses.lastIndex(where: { $0.name == use.name && $0.keyspace == use.keyspace }) else {
      return uses.append(use)
    }
    uses[place].refusals += use.refusals
    uses[place].met = SharedResource.allCases.filter((uses[place].met + use.met).contains)
  }
}
