import CQuartetTLS

/// An OpenSSL `SSL_CTX` for one set of roots, certificate chain and key. Reloading changed files creates a new context.
package final class TLSContext: @unchecked Sendable {
  // Sendable because threads may share an SSL_CTX that stays unchanged after setup (SSL_CTX_new(3)).
  let pointer: OpaquePointer
  package let roots: TrustedRoots
  /// This side's certificate, followed by its authorities.
  package let chain: [Certificate]

  package init(roots: TrustedRoots, chain: [Certificate], key: PrivateKey) throws(TLSError) {
    guard let made = SSL_CTX_new(TLS_method()) else { throw TLSError("TLS cannot be set up: \(OpenSSL.takeError())") }
    pointer = made
    self.roots = roots
    self.chain = chain
    try OpenSSL.require(
      SSL_CTX_ctrl(made, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_3_VERSION), nil) == 1, "TLS 1.3 is not available")
    // Disable session resumption, which would skip certificate verification.
    SSL_CTX_set_num_tickets(made, 0)
    SSL_CTX_ctrl(made, SSL_CTRL_SET_SESS_CACHE_MODE, Int(SSL_SESS_CACHE_OFF), nil)
    SSL_CTX_ctrl(made, SSL_CTRL_MODE, Int(SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN), nil)
    SSL_CTX_set1_cert_store(made, roots.store)
    // Advertise the roots' names, by which Java and Go clients choose among their certificates (RFC 8446 §4.2.4).
    // Setting the trust store does not send them.
    for root in roots.certificates {
      try OpenSSL.require(SSL_CTX_add_client_CA(made, root.pointer) == 1, "the root cannot be used")
    }
    TLSSession.installCallbacks(in: made)
    try OpenSSL.require(SSL_CTX_use_certificate(made, chain[0].pointer) == 1, "the certificate cannot be used")
    try OpenSSL.require(SSL_CTX_use_PrivateKey(made, key.pointer) == 1, "the key cannot be used")
    for authority in chain.dropFirst() {
      let added = SSL_CTX_ctrl(made, SSL_CTRL_CHAIN_CERT, 1, UnsafeMutableRawPointer(authority.pointer))
      try OpenSSL.require(added == 1, "the authority's certificate cannot be used")
    }
  }

  deinit { SSL_CTX_free(pointer) }
}
