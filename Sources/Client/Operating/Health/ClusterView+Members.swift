import QuartetAdministration
import QuartetBase
package import QuartetClient
package import QuartetWire

/// Asking the members, also those that have come since the cluster file was written.
extension ClusterView {
  /// Asks the nodes of the file, and then the members that these know besides.
  package static func ask(_ client: QuartetClient, _ cluster: ClusterFile) async -> ClusterView {
    let first = ClusterView(nodes: await answers(client, cluster.nodes))
    guard let members = first.bestInformed?.detail?.members else { return first }
    let kept = first.nodes.compactMap { node -> NodeAnswer? in
      // The file may reach a member by another address than the one on record. But the machine that a member has
      // replaced may still answer under its name.
      let isMember = node.status?.node == node.name && node.status?.cluster.isZero == false && !node.hasOtherStore
      guard let member = members.first(where: { $0.name == node.name }), member.client == node.file.client || isMember
      else { return nil }
      var node = node
      (node.file.nation, node.file.supplier) = (member.nation, member.supplier)
      return node
    }
    let others = members.filter { member in !kept.contains { $0.name == member.name } }
    var view = ClusterView(nodes: kept + (await answers(client, others.map { ClusterFile.Node($0) })))
    // The side that is shown may not count them as members.
    if !first.dissenters.isEmpty { view.dissenters = first.dissenters }
    return view
  }

  /// Asks every node at once; each has a second.
  package static func answers(_ client: QuartetClient, _ nodes: [ClusterFile.Node]) async -> [NodeAnswer] {
    await withTaskGroup(of: (Int, NodeAnswer).self) { group in
      for (position, file) in nodes.enumerated() {
        group.addTask {
          do throws(QuartetError) {
            let status = try await client.status(at: file.client, timeout: .seconds(1))
            return (position, NodeAnswer(file: file, status: status))
          } catch {
            var answer = NodeAnswer(file: file, status: nil, failure: "\(error.message)")
            answer.isUnauthorised = error.code == .unauthorised
            return (position, answer)
          }
        }
      }
      var answers: [(Int, NodeAnswer)] = []
      for await answer in group { answers.append(answer) }
      return answers.sorted { $0.0 < $1.0 }.map(\.1)
    }
  }
}

extension ClusterFile.Node {
  package init(_ node: ClusterMap.Node) {
    self.init(
      name: node.name, nation: node.nation, supplier: node.supplier, pid: 0, client: node.client, peer: node.peer,
      http: node.http)
  }
}
