import QuartetBase
import QuartetNetwork
import QuartetReplica

/// Connections between nodes: two for each pair, each dialled by the side whose messages it carries.
struct PeerLinks {
  struct Peer {
    let node: NodeID
    /// The first is dialled. When its link ends it becomes the last.
    var addresses: [(text: String, address: Address)]
    var state = State.idle(until: .zero)
    var backoff = PeerLinks.backoffMin
    /// When this node greeted it last.
    var greeted = Moment.zero
    /// Why TLS failed on the last link.
    var tlsFailure: (connection: ConnectionID, address: String, error: TLSError)?
    /// Why one of its addresses could not be dialled. It is kept until that address can be, or a link is up.
    var addressProblem: (connection: ConnectionID, address: Address, problem: AddressProblem)?

    enum State {
      case idle(until: Moment)
      case dialling(ConnectionID)
      /// Greeted; not welcomed yet.
      case greeting(ConnectionID)
      case up(ConnectionID)
    }

    var connection: ConnectionID? {
      switch state {
      case .idle: nil
      case .dialling(let connection), .greeting(let connection), .up(let connection): connection
      }
    }
  }

  private struct Inbound {
    var hasPreamble = false
  }

  let listener: ListenerID
  private var peers: [Peer]
  private var inbound: [ConnectionID: Inbound] = [:]
  private var links: [ConnectionID: LinkID] = [:]
  private var connections: [LinkID: ConnectionID] = [:]
  private var nextLink: UInt64 = 1

  static let backoffMin = Interval.milliseconds(50)
  static let backoffMax = Interval.milliseconds(1_000)

  init(listener: ListenerID) {
    self.listener = listener
    peers = []
  }

  /// Dials these from now on, and ends the links that it made to others.
  mutating func follow(_ wanted: [(node: NodeID, addresses: [(text: String, address: Address)])], _ reactor: Reactor) {
    let before = peers
    peers = wanted.filter { !$0.addresses.isEmpty }.map { node, addresses in
      guard var peer = before.first(where: { $0.node == node }),
        let place = addresses.firstIndex(where: { $0.text == peer.addresses[0].text })
      else { return Peer(node: node, addresses: addresses) }
      peer.addresses = Array(addresses[place...] + addresses[..<place])
      return peer
    }
    for connection in before.compactMap(\.connection) where slot(connection) == nil { reactor.close(connection) }
  }

  func owns(_ connection: ConnectionID) -> Bool { links[connection] != nil }
  func link(_ connection: ConnectionID) -> LinkID { links[connection] ?? LinkID(0) }
  func connection(_ link: LinkID) -> ConnectionID? { connections[link] }

  private mutating func name(_ connection: ConnectionID) {
    let link = LinkID(nextLink)
    nextLink += 1
    links[connection] = link
    connections[link] = connection
  }

  mutating func accepted(_ connection: ConnectionID) {
    name(connection)
    inbound[connection] = Inbound()
  }

  func awaitsPreamble(_ connection: ConnectionID) -> Bool { !(inbound[connection]?.hasPreamble ?? true) }
  mutating func passedPreamble(_ connection: ConnectionID) { inbound[connection]?.hasPreamble = true }

  /// When the next peer is to be dialled.
  var nextDial: Moment {
    var earliest = Moment.never
    for slot in peers.indices { if case .idle(let until) = peers[slot].state { earliest = min(earliest, until) } }
    return earliest
  }

  mutating func dial(_ reactor: Reactor, options: ConnectionOptions, at now: Moment, tls: (NodeID) -> TLSOptions?) {
    for slot in peers.indices {
      guard case .idle(let until) = peers[slot].state, until <= now else { continue }
      let connection = reactor.connect(to: peers[slot].addresses[0].address, options: options, tls: tls(peers[slot].node))
      name(connection)
      peers[slot].state = .dialling(connection)
    }
  }

  private func slot(_ connection: ConnectionID) -> Int? { peers.firstIndex { $0.connection == connection } }

  mutating func connected(_ connection: ConnectionID, at now: Moment) -> NodeID? {
    guard let slot = slot(connection) else { return nil }
    peers[slot].state = .greeting(connection)
    peers[slot].greeted = now
    return peers[slot].node
  }

  /// - Returns: when the peer was greeted; nil when the link has closed meanwhile.
  mutating func welcomed(_ link: LinkID) -> Moment? {
    guard let connection = connections[link], let slot = slot(connection) else { return nil }
    peers[slot].state = .up(connection)
    peers[slot].backoff = Self.backoffMin
    peers[slot].addressProblem = nil
    return peers[slot].greeted
  }

  /// The address at which a peer is dialled now.
  func address(of node: NodeID) -> String? { peers.first { $0.node == node }?.addresses[0].text }

  /// A refusal is an administrator's matter: no hurry to ask again.
  mutating func refused(_ link: LinkID, at now: Moment) -> NodeID? {
    guard let connection = connections[link], let slot = slot(connection) else { return nil }
    peers[slot].backoff = Self.backoffMax
    return peers[slot].node
  }

  /// - Returns: the node that was dialled.
  mutating func failed(_ connection: ConnectionID, _ error: TLSError) -> NodeID? {
    guard let slot = slot(connection) else { return nil }
    peers[slot].tlsFailure = (connection, peers[slot].addresses[0].text, error)
    if error.isRefusal { peers[slot].backoff = Self.backoffMax }
    return peers[slot].node
  }

  /// - Returns: the node that was to be dialled.
  mutating func cannotDial(_ connection: ConnectionID, _ problem: AddressProblem) -> NodeID? {
    guard let slot = slot(connection) else { return nil }
    peers[slot].addressProblem = (connection, peers[slot].addresses[0].address, problem)
    return peers[slot].node
  }

  var addressProblems: [(node: NodeID, problem: AddressProblem)] {
    peers.compactMap { peer in peer.addressProblem.map { (peer.node, $0.problem) } }
  }

  func tlsProblem(with node: String) -> (address: String, error: TLSError)? {
    peers.first { $0.node.name == node }?.tlsFailure.map { ($0.address, $0.error) }
  }

  func outbound(to node: NodeID) -> ConnectionID? {
    for slot in peers.indices where peers[slot].node == node {
      if case .up(let connection) = peers[slot].state { return connection }
    }
    return nil
  }

  mutating func closed(_ connection: ConnectionID, at now: Moment) -> NodeID? {
    if let link = links.removeValue(forKey: connection) { connections[link] = nil }
    inbound[connection] = nil
    guard let slot = slot(connection) else { return nil }
    if peers[slot].tlsFailure?.connection != connection { peers[slot].tlsFailure = nil }
    if let noted = peers[slot].addressProblem, noted.connection != connection,
      noted.address == peers[slot].addresses[0].address || !peers[slot].addresses.contains(where: { $0.address == noted.address })
    {
      peers[slot].addressProblem = nil
    }
    peers[slot].addresses.append(peers[slot].addresses.removeFirst())
    peers[slot].state = .idle(until: now + peers[slot].backoff)
    peers[slot].backoff = min(peers[slot].backoff * 2, Self.backoffMax)
    return peers[slot].node
  }

  /// Ends every link: what was agreed in their handshakes holds no more.
  func dropAll(_ reactor: Reactor) {
    for connection in links.keys { reactor.close(connection) }
  }
}
