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
    // Newest first, so that cancelling a write does not make room for a queued one to be sent.
    for id in calls.keys.sorted(by: >) where id.rawValue < Self.ownCalls {
      end(id, .cancelled, "the client was closed", at: now, into: &effects)
    }
    for slot in routes.indices {
      let isOpen: Bool = routes[slot].session.map { $0.isBusy || isFresh($0, at: now) } ?? false
      if let opening = routes[slot].opening, calls[opening]?.outcome == .notApplied {
        end(opening, .cancelled, "the client was closed", at: now, into: &effects)
      }
      // A session that may have been opened is awaited, and then closed.
      guard isOpen || routes[slot].opening != nil else { continue }
      lastOwnCall += 1
      let id = CallID(Self.ownCalls | lastOwnCall)
      routes[slot].closing = id
      add(id, .write(keyspace: routes[slot].keyspace, Write(.closeSession)), timeout, slot, .session, at: now)
      dispatch(id, at: now, into: &effects)
    }
  }

  package var isClosingSessions: Bool { routes.contains { $0.closing != nil } }
}
