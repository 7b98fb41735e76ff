import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetWire

/// Sends frames to peers. Large ones go in fragments, and only as fast as the socket takes them.
extension NodeLoop {
  /// For one peer in one turn.
  private static let fragmentsMax: Int = 32

  func send(_ frame: PeerFrame, to node: NodeID) {
    guard let connection = peers.outbound(to: node) else { return }
    scratch.removeAll()
    switch frame {
    case .messages(let messages): encode(messages, knowing: nil, for: node, on: connection)
    case .promises(let starts, let messages): encode(messages, knowing: starts, for: node, on: connection)
    case .snapshot(let snapshot) where bulk[connection] != nil: bulk[connection]?.add(snapshot)
    default: QuartetWire.Frame.append(frame, to: &scratch)
    }
    reactor.send(connection, scratch.bytes)
    if bulk[connection]?.byteCount ?? 0 > Self.peerOptions.outputBytesMax { reactor.close(connection) }
  }

  private func encode(
    _ messages: [GroupMessage], knowing starts: [StoreStart]?, for node: NodeID, on connection: ConnectionID
  ) {
    roundTrips.sent(messages, to: node, at: reactor.now)
    let immediate = bulk[connection]?.divert(messages, backlog: reactor.bufferedOutput(of: connection)) ?? messages
    PeerFrame.appendFrames(of: immediate, knowing: starts, to: &scratch)
  }

  /// The event that this leaves brings another turn at once, which sends the next fragments.
  func sendFragments() {
    var hasSent = false
    for connection in bulk.compactMap({ $0.value.isEmpty ? nil : $0.key }) {
      for _ in 0..<Self.fragmentsMax {
        guard reactor.writeNow(connection), let fragment = bulk[connection]?.nextFragment() else { break }
        scratch.removeAll()
        QuartetWire.Frame.append(fragment, to: &scratch)
        reactor.send(connection, scratch.bytes)
        hasSent = true
      }
    }
    if hasSent { events.append(.fragmentSent) }
  }
}
