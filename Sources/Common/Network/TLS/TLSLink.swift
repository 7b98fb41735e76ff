import QuartetBase
import Synchronization

/// What a reactor keeps of a connection's TLS.
final class TLSLink: @unchecked Sendable {
  // Sendable because the thread of handshakes uses only `isGone` and, while `isAway` is set, `session`.
  lazy var session = TLSSession(options, isServer: listener != nil)
  let options: TLSOptions
  let peer: Address
  /// nil of a connection that was dialled.
  let listener: ListenerID?
  /// The connection is closed: its handshake need not be computed.
  let isGone = Atomic<Bool>(false)

  /// Encrypted bytes that wait for the socket.
  var sealed = OutputBuffer()
  /// The session is with the thread of handshakes.
  var isAway = false
  var handshakeBegun = Moment.never
  /// When the session last went to the handshake thread, or came back from it.
  var handedOver: Moment = .zero
  /// The time that finished steps have spent with the handshake thread, in its queue or being computed.
  var timeAway: Interval = .zero
  var hasReceived = false
  var hasSent = false
  /// The first byte of this side's answer was sent before the answer was computed.
  var hasSentFirstByte = false
  /// Set when the handshake is complete, if the other side has shown a certificate.
  var identity: TLSIdentity?
  /// The session must not be used any more.
  var hasFailed = false
  var hasSentEnd = false

  init(_ options: TLSOptions, peer: Address, listener: ListenerID?) {
    self.options = options
    self.peer = peer
    self.listener = listener
  }

  /// When the handshake is given up. Up to half a minute in this side's own queue does not count, because the other side
  /// would only dial again and lengthen that queue.
  func handshakeDeadline(timeout: Interval) -> Moment {
    let allowance: Interval = .seconds(30)
    return handshakeBegun + timeout + (isAway ? allowance : min(timeAway, allowance))
  }
}
