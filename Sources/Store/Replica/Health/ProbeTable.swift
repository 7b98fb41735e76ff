public import QuartetBase
import QuartetRaft

/// Asks the shell to connect to a peer's client port as a client does, and to have a message of realistic size echoed.
public struct ClientProbe: Hashable, Sendable {
  /// More than a full packet, so that a wrong MTU shows.
  public static let byteCount: Int = 2_048

  public let node: NodeID
  public let address: String
  public let number: UInt64
  /// An open connection outlives many firewall rules, and a stuck TLS thread.
  public let needsNewConnection: Bool
}

/// When this node probes its peers, and which of them fail.
struct ProbeTable: Sendable {
  struct Failure: Sendable {
    let since: Moment
    let address: String
    let reason: String
  }

  private struct Peer: Sendable {
    var pending: (probe: ClientProbe, deadline: Moment)?
    var hasConnection: Bool = false
    var failure: Failure?
    var sent: Moment = .zero
    /// One bit for each of the last 64 echoes on an open connection, set if it was late or lost.
    var lateEchoes: UInt64 = 0
  }

  /// A handshake costs a hundred times as much as an echo, so few rounds have one. With any fewer, status would not
  /// report within ten seconds that a firewall refuses new connections.
  private static let roundsPerConnection: UInt64 = 12

  /// TCP waits at least so long before it resends a lost packet.
  private static let lateEcho: Interval = .milliseconds(200)

  private var peers: [NodeID: Peer] = [:]
  private var round: UInt64 = 0
  private(set) var nextRound: Moment = .zero

  var nodes: [NodeID] { peers.keys.sorted() }

  func failure(of node: NodeID) -> Failure? { peers[node]?.failure }

  /// Whether the path loses packets or is congested, although most probes pass.
  func isUnreliable(_ node: NodeID) -> Bool { peers[node]?.lateEchoes.nonzeroBitCount ?? 0 >= 6 }

  /// A new peer link follows a restart or a partition, so earlier failures say nothing about the client port.
  mutating func linked(_ node: NodeID, answersProbes: Bool) { peers[node] = answersProbes ? Peer() : nil }

  /// Returns a probe for each member that has none under way.
  mutating func beginRound(addresses: [String: String], _ timing: Timing, at now: Moment) -> [ClientProbe] {
    round += 1
    nextRound = now + timing.electionMin
    var probes: [ClientProbe] = []
    for node in nodes where peers[node]?.pending == nil {
      guard let address = addresses[node.name] else {
        peers[node] = Peer()
        continue
      }
      let isNew = peers[node]?.hasConnection == false || round % Self.roundsPerConnection == 0
      let probe = ClientProbe(node: node, address: address, number: round, needsNewConnection: isNew)
      peers[node]?.pending = (probe, now + timing.electionMax * (isNew ? 2 : 1))
      peers[node]?.sent = now
      probes.append(probe)
    }
    return probes
  }

  mutating func expire(at now: Moment) {
    for (probe, deadline) in peers.values.compactMap(\.pending) where now >= deadline {
      finish(probe, failure: "no answer to a message of \(ClientProbe.byteCount >> 10) KiB", at: now)
    }
  }

  mutating func finish(_ probe: ClientProbe, failure reason: String?, at now: Moment) {
    guard let peer = peers[probe.node], peer.pending?.probe == probe else { return }
    let failure = reason.map { Failure(since: peer.failure?.since ?? now, address: probe.address, reason: $0) }
    var lateEchoes = peer.lateEchoes
    if !probe.needsNewConnection { lateEchoes = lateEchoes << 1 | (now - peer.sent >= Self.lateEcho ? 1 : 0) }
    peers[probe.node] = Peer(hasConnection: failure == nil, failure: failure, lateEchoes: lateEchoes)
  }
}
