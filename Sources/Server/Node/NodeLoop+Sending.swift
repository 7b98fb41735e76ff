import QuartetBase
import QuartetNetwork
import QuartetReplica
import QuartetTopology
import QuartetWire

/// Sends frames to peers. Large ones go in fragments, and only as fast as the link delivers them.
extension NodeLoop {
  /// The maximum number of fragments to send to one peer in one iteration of the event loop.
  private static let fragmentsMax: Int = 64

  func send(_ frame: PeerFrame, to node: NodeID) {
    guard let connection = peers.outbound(to: node) else { return }
    scratch.removeAll()
    switch frame {
    case .messages(let messages): encode(messages, knowing: nil, for: node, on: connection)
    case .promises(let starts, let messages): encode(messages, knowing: starts, for: node, on: connection)
    case .snapshot(let snapshot) where bulk[connection] != nil: bulk[connection]?.add(snapshot)
    default: QuartetWire.Frame.append(frame, to: &scratch)
    }
    reactor.send(connection, contentsOf: scratch)
    if let queued = bulk[connection]?.byteCount, queued > Self.peerOptions.outputBytesMax { reactor.close(connection) }
  }

  private func encode(
    _ messages: [GroupMessage], knowing starts: [StoreStart]?, for node: NodeID, on connection: ConnectionID
  ) {
    roundTrips.sent(messages, to: node, at: reactor.now)
    var immediate: [GroupMessage] = messages
    if let queue = bulk.index(forKey: connection) {
      immediate = bulk.values[queue].divert(messages, backlog: reactor.bufferedOutput(of: connection))
    }
    PeerFrame.appendFrames(of: immediate, knowing: starts, to: &scratch)
  }

  /// Sends queued fragments as far as each link's send window allows, and returns when to call this again. The kernel
  /// does not signal TCP acknowledgements, so they are polled.
  func sendFragments(at now: Moment) -> Moment {
    guard bulk.values.contains(where: { !$0.isEmpty }) else { return .never }
    let busy = bulk.compactMap { $0.value.isEmpty ? nil : $0.key }
    for connection in busy {
      var window = bulkWindows[connection] ?? SendWindow(delay: context.configuration.raft.heartbeat, at: now)
      for _ in 0..<Self.fragmentsMax {
        guard let unacknowledged = reactor.writeNow(connection) else { break }
        window.observe(unacknowledged: unacknowledged, at: now)
        guard window.isOpen, let fragment = bulk[connection]?.nextFragment() else { break }
        scratch.removeAll()
        QuartetWire.Frame.append(fragment, to: &scratch)
        window.noteSent(scratch.count)
        reactor.send(connection, contentsOf: scratch)
      }
      // Discard the window once the queue is empty, because the link may be slower at the next transfer.
      bulkWindows[connection] = bulk[connection]?.isEmpty == false ? window : nil
    }
    return now + .milliseconds(1)
  }
}
