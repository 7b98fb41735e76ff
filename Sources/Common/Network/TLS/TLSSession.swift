import CQuartetTLS
import QuartetBase

/// One end of a TLS connection, without a socket: bytes go in and come out through memory. OpenSSL's own socket code
/// would raise SIGPIPE in the program that uses the client library.
///
/// One thread at a time may use it.
final class TLSSession {
  let pointer: OpaquePointer
  private let incoming: OpaquePointer
  private let outgoing: OpaquePointer
  private let context: TLSContext
  private let options: TLSOptions
  private let isServer: Bool

  /// The peer's identity, set once its certificate is accepted. The peer has not proved possession of the private key
  /// until ``handshake()`` returns true.
  private(set) var identity: TLSIdentity?
  private var refusal: TLSError?
  private var alert: Int32?
  private var isComplete = false
  private var firstByte: UInt8?
  private var keyUpdates = 0
  private var plainBytes = 0

  /// Limits TLS key updates, because they are computed on the reactor. The peer may request this many, plus one for
  /// each MiB of data.
  private static let keyUpdatesMax = 64

  init(_ options: TLSOptions, isServer: Bool) {
    self.options = options
    self.isServer = isServer
    context = options.credentials.context
    pointer = OpenSSL.allocated(SSL_new(context.pointer))
    incoming = OpenSSL.allocated(BIO_new(BIO_s_mem()))
    outgoing = OpenSSL.allocated(BIO_new(BIO_s_mem()))
    SSL_set_bio(pointer, incoming, outgoing)
    SSL_set_ex_data(pointer, 0, Unmanaged.passUnretained(self).toOpaque())
    SSL_set_verify(pointer, SSL_VERIFY_PEER | (options.allowsAnonymous ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT), nil)
    if isServer { SSL_set_accept_state(pointer) } else { SSL_set_connect_state(pointer) }
  }

  deinit { SSL_free(pointer) }

  // MARK: The wire

  func receive(_ bytes: UnsafeRawBufferPointer) {
    guard !bytes.isEmpty else { return }
    if firstByte == nil { firstByte = bytes[0] }
    let taken = BIO_write(incoming, bytes.baseAddress, Int32(bytes.count))
    precondition(taken == bytes.count, "OpenSSL is out of memory")
  }

  /// Moves pending outgoing TLS records to the end of `bytes`. Any other method may produce output, even if it throws.
  func takeOutput(into bytes: inout [UInt8]) {
    let count = BIO_ctrl_pending(outgoing)
    guard count > 0 else { return }
    let end = bytes.count
    bytes.appendZeros(count)
    bytes.withUnsafeMutableBytes { _ = BIO_read(outgoing, $0.baseAddress?.advanced(by: end), Int32(count)) }
  }

  // MARK: Steps

  /// Advances the handshake as far as the received bytes allow, and returns whether it is complete. On a client, it
  /// completes before the server has verified the client's certificate.
  func handshake() throws(TLSError) -> Bool {
    if let firstByte, firstByte != SSL3_RT_HANDSHAKE, firstByte != SSL3_RT_ALERT {
      BIO_write(outgoing, TLSAlert.notTLS, Int32(TLSAlert.notTLS.count))
      throw TLSError("the other side does not speak TLS", isRefusal: true)
    }
    ERR_clear_error()
    let result = SSL_do_handshake(pointer)
    guard result == 1 || SSL_get_error(pointer, result) == SSL_ERROR_WANT_READ else { throw failure() }
    isComplete = result == 1
    // Idle connections give their record buffers back. Those between nodes are few and never idle, so they keep them.
    if isComplete, identity?.name.kind == .node, options.credentials.name.kind == .node {
      SSL_ctrl(pointer, SSL_CTRL_CLEAR_MODE, Int(SSL_MODE_RELEASE_BUFFERS), nil)
    }
    return isComplete
  }

  /// Decrypts everything received so far, because epoll does not report bytes that are buffered inside OpenSSL.
  /// - Returns: true if the peer has sent close_notify.
  func decrypt(into input: inout InputBuffer) throws(TLSError) -> Bool {
    Self.clearErrors()
    while BIO_ctrl_pending(incoming) > 0 || SSL_has_pending(pointer) == 1 {
      let count = input.fill(minimum: 2_048) { Int(SSL_read(pointer, $0.baseAddress, Int32(clamping: $0.count))) }
      plainBytes += max(count, 0)
      guard keyUpdates <= Self.keyUpdatesMax + plainBytes >> 20 else {
        throw TLSError("the other side sent too many TLS key updates")
      }
      if count > 0 { continue }
      switch SSL_get_error(pointer, Int32(count)) {
      case SSL_ERROR_WANT_READ: return false
      case SSL_ERROR_ZERO_RETURN: return true
      default: throw failure()
      }
    }
    return false
  }

  /// Encrypts `bytes` and appends the result to `output`.
  func encrypt(_ bytes: UnsafeRawBufferPointer, into output: inout [UInt8]) throws(TLSError) {
    Self.clearErrors()
    // Encrypt and drain one record at a time, because a memory BIO never shrinks.
    let record = Int(SSL3_RT_MAX_PLAIN_LENGTH)
    for start in stride(from: 0, to: bytes.count, by: record) {
      let count = Int32(min(record, bytes.count - start))
      guard SSL_write(pointer, bytes.baseAddress?.advanced(by: start), count) == count else { throw failure() }
      takeOutput(into: &output)
    }
    plainBytes += bytes.count
  }

  /// Queues a close_notify alert, which tells the peer that no more data follows.
  func end() {
    SSL_shutdown(pointer)
    ERR_clear_error()
  }

  /// `SSL_get_error` needs this thread's error queue to be empty. Looking is cheaper than clearing all of its slots.
  private static func clearErrors() { if ERR_peek_error() != 0 { ERR_clear_error() } }

  private func failure() -> TLSError {
    let code = ERR_GET_REASON(ERR_peek_error())
    let words = OpenSSL.takeError()
    if let refusal { return refusal }
    if let alert {
      guard context.web == nil else { return TLSAlert.errorOfWebCaller(alert) }
      var error = TLSAlert.error(alert, own: context.chain)
      // Trust a "revoked" alert only after the handshake is complete. Before that, anybody could have sent it.
      error.isOwnRevoked = alert == SSL3_AD_CERTIFICATE_REVOKED && isComplete
      return error
    }
    switch code {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return TLSError("the other side presented no certificate", isRefusal: true)
    case SSL_R_UNSUPPORTED_PROTOCOL, SSL_R_VERSION_TOO_LOW:
      let version: String = context.web?.acceptsTLS12 == true ? "1.2 or 1.3" : "1.3"
      let advice: String = context.web?.acceptsTLS12 == false ? ": to accept TLS 1.2, use --http-min-tls 1.2" : ""
      return TLSError("the other side does not speak TLS \(version)\(advice)", isRefusal: true)
    case SSL_R_NO_SHARED_CIPHER, SSL_R_NO_SHARED_GROUPS, SSL_R_NO_SUITABLE_KEY_SHARE,
      SSL_R_NO_SHARED_SIGNATURE_ALGORITHMS, SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
      return TLSError("the two sides have no algorithm in common: \(words)", isRefusal: true)
    default: return TLSError("the other side sent data that is not valid TLS: \(words)")
    }
  }

  // MARK: Calls from OpenSSL

  static func installCallbacks(in context: OpaquePointer) {
    SSL_CTX_set_cert_verify_callback(
      context,
      { chain, _ in
        guard let chain else { return 0 }
        let owner = X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx())
        return TLSSession.owner(of: OpaquePointer(owner)).accepts(chain) ? 1 : 0
      }, nil)
    SSL_CTX_set_msg_callback(context) { isSent, _, type, bytes, count, owner, _ in
      guard isSent == 0, count >= 2, type == SSL3_RT_ALERT || type == SSL3_RT_HANDSHAKE else { return }
      let message = UnsafeRawBufferPointer(start: bytes, count: count)
      if type == SSL3_RT_ALERT {
        TLSSession.owner(of: owner).alert = Int32(message[1])
      } else if message[0] == SSL3_MT_KEY_UPDATE || message[0] == SSL3_MT_NEWSESSION_TICKET {
        TLSSession.owner(of: owner).keyUpdates += 1
      }
    }
  }

  private static func owner(of pointer: OpaquePointer?) -> TLSSession {
    Unmanaged<TLSSession>.fromOpaque(SSL_get_ex_data(pointer, 0)).takeUnretainedValue()
  }

  /// Verifies the peer's certificate chain. All checks run inside the handshake, so that a rejected peer gets an alert
  /// with the reason.
  private func accepts(_ chain: OpaquePointer) -> Bool {
    do throws(TrustedRoots.Refusal) {
      let other = try TrustedRoots.identity(of: try TrustedRoots.chain(verifying: chain))
      let name = other.name
      guard name.cluster == options.credentials.name.cluster else {
        throw .init(
          code: X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT,
          reason: "the certificate of \(name) belongs to another cluster, \(name.cluster)")
      }
      if let error = other.revocationError(among: options.credentials.revocations) {
        refusal = error
        throw .init(code: X509_V_ERR_CERT_REVOKED, reason: error.description)
      }
      guard isServer || name.kind == .node else {
        throw .init(code: X509_V_ERR_INVALID_PURPOSE, reason: "the certificate belongs to \(name), not to a node")
      }
      if let reason = options.objection(name) { throw .init(code: X509_V_ERR_INVALID_PURPOSE, reason: reason) }
      identity = other
      return true
    } catch {
      refusal = refusal ?? TLSError(error.reason, isRefusal: true)
      X509_STORE_CTX_set_error(chain, error.code)
      return false
    }
  }
}
