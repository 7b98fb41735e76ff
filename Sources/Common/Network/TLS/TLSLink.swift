import QuartetBase
import Synchronization

/// A reactor's TLS state for one connection.
final class TLSLink: @unchecked Sendable {
  // Sendable because the handshake thread uses only `isGone` and, while `isAway` is set, `session`.
  lazy var session = TLSSession(options, isServer: listener != nil)
  let options: TLSOptions
  let peer: Address
  /// The listener that accepted the connection. Nil for an outgoing connection.
  let listener: ListenerID?
  /// Set if the connection closes during the handshake, so that the handshake thread skips its queued step.
  let isGone = Atomic<Bool>(false)

  /// Encrypted bytes that wait for the socket.
  var sealed = OutputBuffer()
  /// True while the handshake thread owns `session`.
  var isAway = false
  var handshakeBegun = Moment.never
  /// When the session last went to the handshake thread, or came back from it.
  var handedOver: Moment = .zero
  /// The time that finished steps have spent with the handshake thread, in its queue or being computed.
  var timeAway: Interval = .zero
  var hasReceived = false
  var hasSent = false
  /// True if the first byte of the ServerHello record was sent early, as a sign of life. See `signalQueuing`.
  var hasSentFirstByte = false
  /// Set when the handshake is complete, if the other side has shown a certificate.
  var identity: TLSIdentity?
  /// Set after a TLS error. The session must not be used any more.
  var hasFailed = false
  var hasSentEnd = false

  init(_ options: TLSOptions, peer: Address, listener: ListenerID?) {
    self.options = options
    self.peer = peer
    self.listener = listener
  }

  /// The time at which the handshake times out. Up to 30 seconds in the local handshake queue do not count, because a
  /// disconnected peer would only dial again and lengthen that queue.
  func handshakeDeadline(timeout: Interval) -> Moment {
    let allowance: Interval = .seconds(30)
    return handshakeBegun + timeout + (isAway ? allowance : min(timeAway, allowance))
  }
}
