import QuartetBase
import Synchronization

/// Computes a reactor's TLS handshakes on a separate thread. Socket I/O stays on the reactor.
///
/// Each handshake takes milliseconds. On the reactor, a few hundred clients that connect at once would delay heartbeats
/// beyond the Raft election timeout.
final class Handshakes {
  enum HandshakeEvent: Sendable {
    /// The thread has computed one step of a connection's handshake. The result is true if the handshake is complete.
    case stepped(ConnectionID, Result<Bool, TLSError>)
    /// The set of revoked keys has changed.
    case revoked
  }

  private struct HandshakeStep: Sendable {
    let connection: ConnectionID
    let link: TLSLink
    let received: [UInt8]
    /// The time from which this step goes ahead of newer ones, so that it does not starve. The delay is just over the
    /// five seconds after which clients of release 0.5.0 give up. A client that is still connected then has a longer
    /// timeout, and so is worth serving.
    let starvesAt: Moment = Clock.now() + .milliseconds(5_500)

    var isGone: Bool { link.isGone.load(ordering: .relaxed) }
  }

  private final class PendingSteps: Sendable {
    /// The queued steps, at most one per connection.
    let steps = Mutex(HandshakeQueue<HandshakeStep>())
    /// Wakes the thread.
    let signal = BlockingQueue<Void>(capacity: 1)

    /// Blocks until a handshake step is queued, and returns it. Returns nil once the reactor has shut down.
    func next() -> HandshakeStep? {
      repeat {
        let step = steps.withLock { $0.next(dropping: { $0.isGone }, isStarving: { $0.starvesAt <= Clock.now() }) }
        if let step { return step }
      } while signal.takeFirst() != nil
      return nil
    }
  }

  let news: Mailbox<HandshakeEvent>
  private let waiting = PendingSteps()

  init(waking waker: Waker) throws(NetworkError) {
    news = Mailbox(waking: waker)
    _ = try WorkerThread(name: "tls") { [waiting, news] in
      while let step = waiting.next() {
        let session = step.link.session
        step.received.withUnsafeBytes { session.receive($0) }
        news.put(.stepped(step.connection, Result { () throws(TLSError) in try session.handshake() }))
      }
    }
  }

  deinit { waiting.signal.close() }

  func compute(_ connection: ConnectionID, _ link: TLSLink, received: [UInt8]) {
    precondition(!link.isAway, "\(connection) already has a handshake step in progress")
    link.isAway = true
    link.handedOver = Clock.now()
    let step = HandshakeStep(connection: connection, link: link, received: received)
    waiting.steps.withLock { $0.add(step, isUrgent: link.options.isUrgent, isBegun: link.hasSent) }
    waiting.signal.put(())
  }
}
