import CQuartetTLS
import QuartetNetwork

/// The client side of a TLS session for HTTPS. It works on memory buffers, and the caller does the socket I/O.
///
/// The reactor's built-in TLS cannot be used, because it accepts only the cluster's certificates. A FHIR server may
/// have one from a public CA, which this class verifies against the host name, as a browser does.
final class ClientTLS {
  /// The CAs that the client trusts, and its own certificate.
  final class Context: @unchecked Sendable {
    // Sendable because threads may share an SSL_CTX that stays unchanged after setup (SSL_CTX_new(3)).
    let pointer: OpaquePointer? = SSL_CTX_new(TLS_client_method())

    /// - Parameter authority: nil for the system's CAs, which `SSL_CERT_FILE` overrides.
    init(authority: String?, own: TLSFiles?) throws {
      guard pointer != nil else { throw Problem("cannot set up TLS") }
      let loaded: Int32 =
        authority.map { SSL_CTX_load_verify_locations(pointer, $0, nil) } ?? SSL_CTX_set_default_verify_paths(pointer)
      guard loaded == 1 else { throw Problem("cannot read PEM certificates from \(authority ?? "the system's store")") }
      SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER, nil)
      guard let own else { return }
      guard SSL_CTX_use_certificate_chain_file(pointer, own.certificate) == 1,
        SSL_CTX_use_PrivateKey_file(pointer, own.key, SSL_FILETYPE_PEM) == 1
      else { throw Problem("cannot use \(own.certificate) with \(own.key) for HTTPS: both must be plain PEM files") }
    }

    deinit { SSL_CTX_free(pointer) }
  }

  private let session: OpaquePointer?
  private let incoming: OpaquePointer? = BIO_new(BIO_s_mem())
  private let outgoing: OpaquePointer? = BIO_new(BIO_s_mem())
  /// What the server has sent, decrypted.
  var plaintext: InputBuffer = InputBuffer()

  /// Begins the handshake.
  init(_ context: Context, host: String) {
    session = SSL_new(context.pointer)
    precondition(session != nil && incoming != nil && outgoing != nil, "OpenSSL is out of memory")
    SSL_set_bio(session, incoming, outgoing)
    if X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host) != 1 {
      guard SSL_set1_host(session, host) == 1 else { preconditionFailure("OpenSSL rejected a validated host name") }
      host.withCString { name in
        _ = SSL_ctrl(
          session, SSL_CTRL_SET_TLSEXT_HOSTNAME, Int(TLSEXT_NAMETYPE_host_name), UnsafeMutablePointer(mutating: name))
      }
    }
    SSL_connect(session)
  }

  deinit { SSL_free(session) }

  var isEstablished: Bool { SSL_is_init_finished(session) == 1 }

  /// Takes bytes from the socket. It continues the handshake, and adds to ``plaintext``.
  func receive(_ bytes: [UInt8]) throws(Problem) {
    ERR_clear_error()
    BIO_write(incoming, bytes, Int32(bytes.count))
    let last: Int32 = withUnsafeTemporaryAllocation(byteCount: 16 << 10, alignment: 1) { record in
      while true {
        let count: Int32 = SSL_read(session, record.baseAddress, Int32(record.count))
        guard count > 0 else { return count }
        plaintext.append(record[..<Int(count)])
      }
    }
    if [SSL_ERROR_WANT_READ, SSL_ERROR_ZERO_RETURN].contains(SSL_get_error(session, last)) { return }
    let verdict: Int = SSL_get_verify_result(session)
    guard verdict == X509_V_OK else {
      let cause = String(cString: X509_verify_cert_error_string(verdict))
      throw Problem(
        "the server's certificate was rejected (\(cause)): check the host name, and --fhir-ca for a FHIR server")
    }
    throw Problem(
      "TLS failed (\(ERR_reason_error_string(ERR_get_error()).map { String(cString: $0) } ?? "no reason given"))")
  }

  /// Encrypts these bytes, and returns all that must go to the socket.
  func output(adding bytes: [UInt8] = []) -> [UInt8] {
    if !bytes.isEmpty { SSL_write(session, bytes, Int32(bytes.count)) }
    let pending: Int = BIO_ctrl_pending(outgoing)
    return [UInt8](unsafeUninitializedCapacity: pending) { buffer, count in
      count = max(0, Int(BIO_read(outgoing, buffer.baseAddress, Int32(pending))))
    }
  }
}
