package import QuartetBase

/// What a client knows of its connections and of the leaders.
package struct ClientView: Hashable, Sendable {
  package struct Connection: Hashable, Sendable {
    package let link: LinkID
    package let node: String
    package let isRelayed: Bool
  }

  /// The open connections to nodes of the client's own cluster.
  package var connections: [Connection] = []
  /// The names of the connected nodes that have not left a probe unanswered.
  package var responsiveNodes: [String] = []
  package var keyspaces: [String] = []
  /// The leader of each keyspace for which a responsive node knows one.
  package var leaders: [String: String] = [:]
  package var isClusterReplaced: Bool = false

  package init() {}
}

extension ClientMachine {
  package var view: ClientView {
    var view = ClientView()
    guard !isClosed else { return view }
    let own: [KnownNode] = nodes.filter { $0.state == .ready && !$0.isForeign }
    let responsive: [KnownNode] = own.filter { $0.isUsable && !$0.isSuspect && !$0.isBlank }
    view.connections = own.map { ClientView.Connection(link: $0.link, node: $0.name, isRelayed: $0.relay != nil) }
    view.responsiveNodes = responsive.map(\.name).sorted()
    view.keyspaces = listedKeyspaces
    for (slot, route) in routes.enumerated()
    where responsive.contains(where: { $0.namesLeader && !$0.leaderless.contains(slot) }) {
      view.leaders[route.keyspace] = route.leader
    }
    view.isClusterReplaced = replacement != nil
    return view
  }

  /// Asks every connected node for its map. An idle client would not notice a new leader or a frozen node otherwise.
  package mutating func refreshView(at now: Moment, into effects: inout [ClientEffect]) {
    guard !isClosed else { return }
    for node in nodes.indices where nodes[node].state == .ready && nodes[node].relay == nil {
      askForMap(node, at: now, into: &effects)
    }
  }

  /// False while a responsive node has yet to send its map, or a new client's first connection is still opening.
  package var isViewCurrent: Bool {
    guard !isClosed else { return true }
    guard nodes.contains(where: { $0.state == .ready }) else { return !nodes.contains(where: \.isConnectingFirstTime) }
    return !nodes.contains { $0.isAskedForMap && !$0.isSuspect }
  }
}
