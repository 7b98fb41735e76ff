import CQuartetTLS
import QuartetBase

/// The certificate chain of an HTTPS server, verified as its callers will verify it.
///
/// The callers' roots are unknown, because the chain may come from a private CA. So OpenSSL verifies it against this
/// machine's roots, and a chain that leads to none of them is verified as far as its file goes.
struct WebChain: Sendable {
  /// The certificates of the file that callers rely on, from the leaf upwards. A file may hold others too, such as an
  /// expired cross-signed root, which callers ignore.
  let path: [Certificate]
  /// Whether the chain leads to a root that this machine trusts.
  let isTrusted: Bool
  /// OpenSSL's first objection, other than one to the dates or to an unknown root.
  let objection: String?

  /// Loading the roots takes long, so it happens once. OpenSSL locks an `X509_STORE` itself.
  nonisolated(unsafe) private static let machineRoots: OpaquePointer = {
    let store: OpaquePointer = OpenSSL.allocated(X509_STORE_new())
    X509_STORE_set_default_paths(store)
    ERR_clear_error()
    return store
  }()

  /// The errors after which verification continues. The caller checks the dates, because OpenSSL skips those of the
  /// last certificate if it does not know the root.
  private static let toleratedErrors: Set<Int32> = [
    X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
    X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
    X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, X509_V_ERR_CERT_HAS_EXPIRED, X509_V_ERR_CERT_NOT_YET_VALID,
  ]

  /// - Parameter roots: replaces this machine's roots.
  init(_ file: [Certificate], roots: TrustedRoots? = nil) {
    defer { withExtendedLifetime(roots) {} }
    let store: OpaquePointer = roots?.store ?? Self.machineRoots
    self.init(verifying: file, in: store)
    guard !isTrusted else { return }
    // An expired certificate above the leaf's issuer may be a cross-signed copy of a root that callers trust directly.
    let now: WallTime = Clock.wall()
    let expired = path.dropFirst(2).firstIndex { !$0.isRoot && $0.validity.until.milliseconds <= now.milliseconds }
    if let expired { self = WebChain(verifying: Array(path[..<expired]), in: store) }
  }

  private init(verifying file: [Certificate], in store: OpaquePointer) {
    let context: OpaquePointer = OpenSSL.allocated(X509_STORE_CTX_new())
    let others: OpaquePointer = OpenSSL.allocated(OPENSSL_sk_new_null())
    defer {
      X509_STORE_CTX_free(context)
      OPENSSL_sk_free(others)
      ERR_clear_error()
      withExtendedLifetime(file) {}
    }
    for other in file.dropFirst() { OPENSSL_sk_push(others, UnsafeRawPointer(other.pointer)) }
    precondition(X509_STORE_CTX_init(context, store, file[0].pointer, others) == 1, "OpenSSL is out of memory")
    X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_SERVER)
    // Level 2 refuses SHA-1 and RSA keys below 2,048 bits.
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), 2)
    X509_STORE_CTX_set_verify_cb(context) { isValid, context in
      WebChain.toleratedErrors.contains(X509_STORE_CTX_get_error(context)) ? 1 : isValid
    }
    let isValid: Bool = X509_verify_cert(context) == 1
    objection = isValid ? nil : String(cString: X509_verify_cert_error_string(Int(X509_STORE_CTX_get_error(context))))
    let built: [UnsafeMutableRawPointer] = OpenSSL.elements(of: X509_STORE_CTX_get0_chain(context))
    isTrusted = Int(X509_STORE_CTX_get_num_untrusted(context)) < built.count
    let issuers: [Certificate] = built.dropFirst().compactMap { issuer in
      file.first { X509_cmp($0.pointer, OpaquePointer(issuer)) == 0 }
    }
    path = [file[0]] + issuers
  }
}
