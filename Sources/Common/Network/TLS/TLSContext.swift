import CQuartetTLS

/// An OpenSSL `SSL_CTX` for one set of roots, certificate chain and key. Reloading changed files creates a new context.
package final class TLSContext: @unchecked Sendable {
  // Sendable because threads may share an SSL_CTX that stays unchanged after setup (SSL_CTX_new(3)).
  let pointer: OpaquePointer
  package let roots: TrustedRoots
  /// This side's certificate, followed by its authorities.
  package let chain: [Certificate]
  /// Nil for the cluster's own certificates.
  let web: Web?

  /// What differs for a server that shows a ``WebCertificate``.
  struct Web {
    let path: [Certificate]
    let acceptsTLS12: Bool
  }

  /// The certificates of `chain` whose expiry would make the other side refuse it.
  package var neededCertificates: [Certificate] { web?.path ?? chain }

  package convenience init(roots: TrustedRoots, chain: [Certificate], key: PrivateKey) throws(TLSError) {
    try self.init(roots: roots, chain: chain, key: key, web: nil)
  }

  init(roots: TrustedRoots, chain: [Certificate], key: PrivateKey, web: Web?) throws(TLSError) {
    guard let made = SSL_CTX_new(TLS_method()) else { throw TLSError("TLS cannot be set up: \(OpenSSL.takeError())") }
    pointer = made
    self.roots = roots
    self.chain = chain
    self.web = web
    let oldest: Int32 = web?.acceptsTLS12 == true ? TLS1_2_VERSION : TLS1_3_VERSION
    try OpenSSL.require(
      SSL_CTX_ctrl(made, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(oldest), nil) == 1, "the TLS version is not available")
    if oldest == TLS1_2_VERSION {
      // Allow only what TLS 1.3 allows too: forward secrecy, authenticated encryption, and one handshake.
      try OpenSSL.require(SSL_CTX_set_cipher_list(made, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1, "TLS 1.2 has no cipher")
      SSL_CTX_set_options(made, QUARTET_SSL_OP_NO_RENEGOTIATION | QUARTET_SSL_OP_NO_TICKET)
    }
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

  /// Checks one of the cluster's certificates as its peers will: its chain, dates and key usage, and its key.
  /// - Returns: the verified chain, including its root.
  @discardableResult
  package func verify(checksDates: Bool = true) throws(TLSError) -> [Certificate] {
    let verified: [Certificate] = try roots.verify(chain, checksDates: checksDates)
    try TrialHandshake.run(against: self)
    return verified
  }

  deinit { SSL_CTX_free(pointer) }
}
