package import QuartetBase
import QuartetModel
import QuartetWire

/// Closes the client's sessions with confirmation. ``ClientEvent/closing`` only sends one request to each last known
/// leader, which is lost if leadership has moved.
extension ClientMachine {
  /// Cancels all calls, and closes each session by a write that is retried like any other. Send
  /// ``ClientEvent/closing`` once ``isClosingSessions`` is false, and make no call in between.
  package mutating func closeSessions(within timeout: Interval, at now: Moment, into effects: inout [ClientEffect]) {
    guard !isClosed else { return }
    // Cancelling a write must not make room for a queued one to be sent.
    for slot in routes.indices { routes[slot].isPumping = true }
    for id in calls.keys.sorted(by: >) where id.rawValue < Self.ownCalls {
      end(id, .cancelled, "the client was closed", at: now, into: &effects)
    }
    for slot in routes.indices {
      routes[slot].isPumping = false
      if let opening = routes[slot].opening, calls[opening]?.outcome == .notApplied {
        end(opening, .cancelled, "the client was closed", at: now, into: &effects)
      }
      dropStaleSessions(slot, at: now)
      for session in routes[slot].sessions.indices where routes[slot].sessions[session].hasRoom {
        routes[slot].sessions[session].isClosing = true
        let (id, writer): (CallID, Int) = (
          addClosing(slot, timeout, at: now), routes[slot].writer(named: "", isLarge: false)
        )
        send(id, of: writer, inSession: session, at: now, into: &effects)
      }
      // A session that may have been opened is awaited, and then closed.
      if routes[slot].opening != nil { dispatch(addClosing(slot, timeout, at: now), at: now, into: &effects) }
    }
  }

  private mutating func addClosing(_ slot: Int, _ timeout: Interval, at now: Moment) -> CallID {
    lastOwnCall += 1
    let id = CallID(Self.ownCalls | lastOwnCall)
    routes[slot].closing.append(id)
    add(id, .write(keyspace: routes[slot].keyspace, Write(.closeSession)), timeout, slot, .session, at: now)
    return id
  }

  package var isClosingSessions: Bool { routes.contains { !$0.closing.isEmpty } }
}
