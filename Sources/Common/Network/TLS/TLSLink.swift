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
  var hasReceived = false
  var hasSent = false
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
}
