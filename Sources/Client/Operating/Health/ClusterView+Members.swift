import QuartetAdministration
package import QuartetBase
package import QuartetClient
import QuartetNetwork
package import QuartetWire

/// Collects the status of all members, including those that joined after the cluster file was written.
extension ClusterView {
  /// The timeout of the first status request. `patientTimeout` is for a retry, when a missing answer would change the
  /// result.
  package static let quickTimeout = Interval.seconds(1)
  static let patientTimeout = Interval.seconds(4)
  private static let electionWait = Interval.seconds(3)

  /// Collects the status, and retries briefly if an election or a slow node could be mistaken for an outage.
  package static func askUntilSure(_ client: QuartetClient, _ cluster: ClusterFile) async -> ClusterView {
    var view = await ask(client, cluster)
    let timeout = view.needsLongerTimeout ? patientTimeout : quickTimeout
    if view.needsLongerTimeout { view = await ask(client, cluster, timeout: timeout) }
    let deadline = Clock.now() + electionWait
    while view.isElecting, Clock.now() < deadline, (try? await Task.sleep(nanoseconds: 200_000_000)) != nil {
      view = await ask(client, cluster, timeout: timeout)
    }
    return view
  }

  /// True if a node timed out and should be retried with a longer timeout: either writes seem impossible, or a leader
  /// has just had contact with that node.
  var needsLongerTimeout: Bool {
    nodes.contains { node in
      let heard = keyspaces.compactMap { $0.leader?.group.followers.first { $0.node == node.name }?.lastContact }
      return node.mayBeSlow && (!writesPossible || heard.contains { $0 <= KeyspaceHealth.doubleSilenceMax })
    }
  }

  private var isElecting: Bool { keyspaces.contains(where: \.mayBeElecting) }

  /// Collects the status of all members. A leader that is unreachable from here is asked through a relay, the same
  /// route that writes take.
  package static func ask(
    _ client: QuartetClient, _ cluster: ClusterFile, timeout: Interval = quickTimeout
  ) async -> ClusterView {
    var direct = await askDirectly(client, cluster, timeout: timeout)
    var nodes = direct.nodes
    direct.usesTLS = client.usesTLS
    for place in nodes.indices where nodes[place].status == nil {
      guard let keyspace = direct.keyspaces.first(where: { $0.leaderHeardByFollowers == nodes[place].name }),
        let status = try? await client.status(ofLeaderOf: keyspace.name, timeout: timeout),
        status.node == nodes[place].name
      else { continue }
      nodes[place].status = status
      nodes[place].mayBeSlow = false
      nodes[place].isRelayed = true
    }
    guard nodes.contains(where: \.isRelayed) else { return direct }
    var view = ClusterView(nodes: nodes)
    if !direct.dissenters.isEmpty { view.dissenters = direct.dissenters }
    view.removedRivals = direct.removedRivals
    view.usesTLS = direct.usesTLS
    return view
  }

  /// Collects the status of the nodes in the cluster file, and then of any further members that they report. It uses no
  /// relays, which suits a command that will then contact each node at its own address.
  static func askDirectly(
    _ client: QuartetClient, _ cluster: ClusterFile, timeout: Interval = quickTimeout
  ) async -> ClusterView {
    let first = ClusterView(nodes: await answers(client, cluster.nodes, timeout: timeout))
    var members: [ClusterMap.Node]? = first.bestInformed?.detail.members
    // A node that answers in another's place gives no status, but still knows the members.
    if members == nil, first.nodes.contains(where: \.isOtherNode),
      let map = try? await client.cluster(timeout: timeout), !map.cluster.isZero
    {
      members = map.nodes
    }
    guard let members else { return first }
    let kept = first.nodes.compactMap { node -> NodeAnswer? in
      // A member's address in the cluster file can differ from the one that the cluster has on record. In that case
      // keep the answer only if the node has the member's data directory, because a replaced machine may still
      // answer at the old address under the same name.
      let isMember = node.status?.cluster.isZero == false && !node.hasOtherStore
      guard let member = members.first(where: { $0.name == node.name }), member.client == node.file.client || isMember
      else { return nil }
      // Ask again if the cluster file has an outdated supplier, with which the certificate was compared.
      guard !node.isOtherNode || node.file.supplier == member.supplier else { return nil }
      var node = node
      (node.file.nation, node.file.supplier) = (member.nation, member.supplier)
      return node
    }
    let others = members.filter { member in !kept.contains { $0.name == member.name } }
    let more = await answers(client, others.map { ClusterFile.Node($0) }, timeout: timeout)
    var view = ClusterView(nodes: kept + more)
    // Copy the signs of a split brain from `first`, the view of the cluster file's nodes. The new view covers only
    // current members, so it may omit the nodes that have diverged.
    if !first.dissenters.isEmpty { view.dissenters = first.dissenters }
    let rivals = first.keyspaces.flatMap(\.rivals).map(\.node)
    view.removedRivals = first.nodes.map(\.name).filter { rivals.contains($0) && view.node($0) == nil }
    return view
  }

  /// Returns the keyspaces that refuse writes for lack of disk space, with the reasons. A FHIR server calls this every
  /// few seconds, so it queries the whole cluster only if `answers` shows a low disk or an unlisted member.
  package static func diskSpaceRefusals(_ client: QuartetClient, _ cluster: ClusterFile, given answers: [NodeAnswer])
    async -> [String: String]
  {
    let addresses = cluster.nodes.map(\.client)
    let mayLackRoom = answers.contains { node in
      node.lacksRoom || node.status?.detail.members.allSatisfy { addresses.contains($0.client) } == false
    }
    return mayLackRoom ? await ask(client, cluster).lackOfRoom : [:]
  }

  /// Requests the status of all `nodes` concurrently, and returns the answers in the same order.
  package static func answers(
    _ client: QuartetClient, _ nodes: [ClusterFile.Node], timeout: Interval = quickTimeout
  ) async -> [NodeAnswer] {
    await withTaskGroup(of: (Int, NodeAnswer).self) { group in
      for (position, file) in nodes.enumerated() {
        group.addTask {
          do throws(QuartetError) {
            let status = try await client.status(from: file.mapNode, timeout: timeout)
            return (position, NodeAnswer(file: file, status: status))
          } catch {
            var answer = NodeAnswer(file: file, status: nil, failure: error.turnedAway ?? error.message)
            answer.mayBeSlow = error.code == .deadlineExceeded && error.turnedAway == nil
            answer.isUnauthorised = error.code == .unauthorised
            answer.isOtherNode = error.isOtherNode
            if error.isOtherNode { client.warnOfOtherNode(error.message) }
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
