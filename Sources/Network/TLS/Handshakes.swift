import Synchronization

/// The thread that computes a reactor's handshakes. Each takes milliseconds, so a few hundred clients that connect at
/// once would hold up the reactor for longer than followers wait for a leader. The sockets stay with the reactor.
final class Handshakes {
  enum News: Sendable {
    /// A step was computed; true if it completed the handshake.
    case stepped(ConnectionID, Result<Bool, TLSError>)
    /// The set of revoked keys has changed.
    case revoked
  }

  private struct Step: Sendable {
    let connection: ConnectionID
    let link: TLSLink
    let received: [UInt8]
  }

  let news: Mailbox<News>
  /// A connection has one step here at most.
  private let steps = BlockingQueue<Step>()

  init(waking waker: Waker) throws(NetworkError) {
    news = Mailbox(waking: waker)
    _ = try WorkerThread(name: "tls") { [steps, news] in
      while let step = steps.takeFirst() {
        guard !step.link.isGone.load(ordering: .relaxed) else { continue }
        let session = step.link.session
        step.received.withUnsafeBytes { session.receive($0) }
        news.put(.stepped(step.connection, Result { () throws(TLSError) in try session.handshake() }))
      }
    }
  }

  deinit { steps.close() }

  func compute(_ connection: ConnectionID, _ link: TLSLink, received: [UInt8]) {
    precondition(!link.isAway, "\(connection) has a step under way")
    link.isAway = true
    steps.put(Step(connection: connection, link: link, received: received), isUrgent: link.options.isUrgent)
  }
}
