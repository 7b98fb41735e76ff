import QuartetBase
import QuartetClient
import QuartetWire

/// Members that have come or gone since the cluster file was written, and changes that are under way.
extension ClusterView {
  /// Asks the nodes of the file, and then the members that these know besides.
  static func ask(_ client: QuartetClient, _ cluster: ClusterFile) async -> ClusterView {
    let first = await answers(client, cluster.nodes)
    let details = first.compactMap(\.status?.detail).filter { $0.controlRevision > .zero && !$0.members.isEmpty }
    // A node that has left, or lags, lists members whose removal it has not seen.
    let newest = details.max { ($0.controlRevision, $1.members.count) < ($1.controlRevision, $0.members.count) }
    guard let members = newest?.members else { return ClusterView(nodes: first) }
    let kept = first.compactMap { node -> Node? in
      guard let member = members.first(where: { $0.name == node.file.name }),
        member.client == node.file.client || node.status?.node == member.name && node.status?.cluster.isZero == false
      else { return nil }
      var node = node
      (node.file.nation, node.file.supplier) = (member.nation, member.supplier)
      return node
    }
    let others = members.filter { member in !kept.contains { $0.file.name == member.name } }
    return ClusterView(nodes: kept + (await answers(client, others.map { ClusterFile.Node($0) })))
  }

  /// What the leader says of a change of members; empty when there is none.
  func change(in keyspace: Keyspace) -> String {
    guard let leader = keyspace.leader else { return "" }
    let detail = nodes.first { $0.file.name == leader.node.name }?.status?.detail
    return detail?.groups.first { $0.group == leader.group.group }?.change ?? ""
  }

  var changes: [String] { byKeyspace(change) }

  /// One line for all keyspaces of which the same is said.
  func byKeyspace(_ text: (Keyspace) -> String) -> [String] {
    let texts = keyspaces.map(text)
    return texts.indices.filter { !texts[$0].isEmpty && texts.firstIndex(of: texts[$0]) == $0 }.map { first in
      let names = texts.indices.filter { texts[$0] == texts[first] }.map { keyspaces[$0].name }
      return "\(names.joined(separator: ", ")): \(texts[first])"
    }
  }
}

extension ClusterFile.Node {
  init(_ node: ClusterMap.Node) {
    self.init(
      name: node.name, nation: node.nation, supplier: node.supplier, pid: 0, client: node.client, peer: node.peer,
      http: node.http)
  }
}
