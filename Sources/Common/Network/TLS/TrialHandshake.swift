import CQuartetTLS

/// A TLS 1.3 handshake in memory, with a client that has OpenSSL's default settings.
///
/// OpenSSL loads keys with which no handshake can succeed, such as those on the curve secp256k1. Only a handshake shows
/// that. Clients and servers sign with the same algorithms, so the result also holds for a client's key.
enum TrialHandshake {
  /// The signatures that Chromium accepts. It cannot use a key on the curve P-521, nor an Ed25519 key.
  private static let browserSignatures: String = "ECDSA+SHA256:ECDSA+SHA384:rsa_pss_rsae_sha256"

  /// Throws if the context's key cannot complete a handshake with a browser. The chain is not verified here.
  static func run(against context: TLSContext) throws(TLSError) {
    let defaults: OpaquePointer = OpenSSL.allocated(SSL_CTX_new(TLS_client_method()))
    let client: OpaquePointer = OpenSSL.allocated(SSL_new(defaults))
    let server: OpaquePointer = OpenSSL.allocated(SSL_new(context.pointer))
    defer {
      SSL_free(client)
      SSL_free(server)
      SSL_CTX_free(defaults)
      ERR_clear_error()
    }
    let isLimited: Bool = browserSignatures.withCString {
      SSL_ctrl(client, SSL_CTRL_SET_SIGALGS_LIST, 0, UnsafeMutableRawPointer(mutating: $0)) == 1
    }
    try OpenSSL.require(isLimited, "TLS cannot be set up")
    // The context's callback expects a TLSSession, which this server does not have.
    SSL_set_msg_callback(server, nil)
    var clientEnd: OpaquePointer?
    var serverEnd: OpaquePointer?
    // The buffers hold a whole flight of messages, because OpenSSL's clients accept chains of at most 100 KiB.
    try OpenSSL.require(BIO_new_bio_pair(&clientEnd, 128 << 10, &serverEnd, 128 << 10) == 1, "TLS cannot be set up")
    SSL_set_bio(client, clientEnd, clientEnd)
    SSL_set_bio(server, serverEnd, serverEnd)
    SSL_set_connect_state(client)
    SSL_set_accept_state(server)
    ERR_clear_error()
    // A handshake takes two rounds, or three if the server asks for another key share.
    for side in [client, server, client, server, client, server] {
      let result: Int32 = SSL_do_handshake(side)
      guard result == 1 || SSL_get_error(side, result) == SSL_ERROR_WANT_READ else { break }
    }
    guard SSL_is_init_finished(server) == 1 else {
      throw TLSError(
        "browsers cannot use the key of \(context.chain[0].title): use a key on the curve P-256 or P-384, or an RSA key "
          + "(a trial handshake ended with '\(OpenSSL.takeError())')")
    }
  }
}
