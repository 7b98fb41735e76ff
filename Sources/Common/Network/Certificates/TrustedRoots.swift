import CQuartetTLS
import QuartetBase

/// A cluster's root certificates, and the verification of certificate chains against them.
///
/// A leaf certificate must pass OpenSSL's checks, and come from an authority that the root has constrained to the
/// leaf's supplier. So one supplier cannot issue certificates in the name of another.
package final class TrustedRoots: @unchecked Sendable {
  // Sendable because OpenSSL does its own locking of an X509_STORE.
  let store: OpaquePointer
  package let certificates: [Certificate]

  /// Why a chain is refused.
  struct Refusal: Error {
    /// One of OpenSSL's `X509_V_ERR` numbers. It decides which alert the other side gets.
    let code: Int32
    let reason: String
  }

  package convenience init(path: String) throws(TLSError) { try self.init(try SmallFileContents(path)) }

  convenience init(_ file: SmallFileContents) throws(TLSError) {
    let certificates = try Certificate.all(in: file)
    if let other = certificates.first(where: { !$0.isRoot }) {
      throw TLSError(
        "'\(file.path)' holds \(other.title), which is not a root: put only roots in the root file, and put "
          + "the holder's certificate, followed by its authority's, in the certificate file")
    }
    self.init(certificates)
  }

  package init(_ certificates: [Certificate]) {
    self.certificates = certificates
    store = OpenSSL.allocated(X509_STORE_new())
    for root in certificates { X509_STORE_add_cert(store, root.pointer) }
  }

  deinit { X509_STORE_free(store) }

  /// Verifies a chain as a handshake would. The leaf certificate comes first, followed by its authorities.
  /// - Returns: the verified chain, including its root.
  @discardableResult
  package func verify(_ chain: [Certificate], checksDates: Bool = true) throws(TLSError) -> [Certificate] {
    let context = OpenSSL.allocated(X509_STORE_CTX_new())
    let others = OPENSSL_sk_new_null()
    defer {
      X509_STORE_CTX_free(context)
      OPENSSL_sk_free(others)
      ERR_clear_error()
      withExtendedLifetime(chain) {}
    }
    for other in chain.dropFirst() { OPENSSL_sk_push(others, UnsafeRawPointer(other.pointer)) }
    try OpenSSL.require(
      X509_STORE_CTX_init(context, store, chain[0].pointer, others) == 1, "cannot start verifying the certificate")
    if !checksDates { X509_STORE_CTX_set_flags(context, UInt(X509_V_FLAG_NO_CHECK_TIME)) }
    do throws(Refusal) {
      let whole = try Self.chain(verifying: context)
      guard !chain[0].isAuthority else { return whole }
      let isNode = try Self.identity(of: whole).name.kind == .node
      let purposes = [X509_PURPOSE_SSL_CLIENT] + (isNode ? [X509_PURPOSE_SSL_SERVER] : [])
      guard purposes.allSatisfy({ X509_check_purpose(chain[0].pointer, $0, 0) == 1 }) else {
        throw Refusal(
          code: X509_V_ERR_INVALID_PURPOSE,
          reason: "\(chain[0].title) needs the key usage clientAuth\(isNode ? " and serverAuth" : "")")
      }
      for authority in whole.dropFirst() {
        guard purposes.contains(where: { X509_check_purpose(authority.pointer, $0, 1) == 0 }) else { continue }
        throw Refusal(
          code: X509_V_ERR_INVALID_PURPOSE, reason: "the key usage of \(authority.title) excludes \(chain[0].title)")
      }
      return whole
    } catch {
      throw TLSError(error.reason, isRefusal: true)
    }
  }

  /// Runs OpenSSL's checks of signatures, dates, purposes and name constraints. Returns the verified chain.
  static func chain(verifying context: OpaquePointer) throws(Refusal) -> [Certificate] {
    X509_STORE_CTX_set_flags(context, UInt(X509_V_FLAG_X509_STRICT))
    X509_STORE_CTX_set_depth(context, 3)
    // Level 2 refuses SHA-1 and RSA keys below 2,048 bits.
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), 2)
    guard X509_verify_cert(context) == 1 else { throw refusal(of: context) }
    return OpenSSL.elements(of: X509_STORE_CTX_get0_chain(context)).map { Certificate(sharing: OpaquePointer($0)) }
  }

  /// Runs Quartet's own checks on a verified chain, and returns the holder's identity. The leaf must have exactly one
  /// name, and the root must have constrained its authority to that name's supplier.
  static func identity(of chain: [Certificate]) throws(Refusal) -> TLSIdentity {
    guard let name = chain[0].name, !chain[0].isAuthority else {
      throw Refusal(
        code: X509_V_ERR_INVALID_PURPOSE,
        reason: "the certificate must have exactly one URI, which names a node, a service or a person")
    }
    // OpenSSL accepts a chain without name constraints, so require one here. It must be on the authority that the root
    // signed, because the supplier itself controls any certificate below that.
    guard chain.count >= 3, chain[chain.count - 2].permittedHosts == [name.host] else {
      throw Refusal(
        code: X509_V_ERR_PERMITTED_VIOLATION,
        reason: "\(chain[0].title) was not issued by an authority whose name constraint is limited to \(name.host)")
    }
    let parts = chain.map { TLSIdentity.CertificateSummary(keyHash: $0.keyHash, validity: $0.validity) }
    var identity = TLSIdentity(
      name: name, keyHash: parts[0].keyHash, authorityHashes: parts.dropFirst().dropLast().map(\.keyHash),
      expires: WallTime(milliseconds: parts.map(\.validity.until.milliseconds).min() ?? 0),
      isAdministrator: name.kind == .person && chain[chain.count - 2].certifiesAdministrators)
    identity.chain = parts
    return identity
  }

  /// Returns the identity that a handshake would get from this chain, ignoring its dates. Returns nil if it is invalid.
  package func holder(of chain: [Certificate]) -> TLSIdentity? {
    try? Self.identity(of: try verify(chain, checksDates: false))
  }

  private static func refusal(of context: OpaquePointer) -> Refusal {
    let code = X509_STORE_CTX_get_error(context)
    let own = Certificate(sharing: X509_STORE_CTX_get0_cert(context))
    switch code {
    case X509_V_ERR_CERT_HAS_EXPIRED, X509_V_ERR_CERT_NOT_YET_VALID:
      let faulty = X509_STORE_CTX_get_current_cert(context).map { Certificate(sharing: $0) } ?? own
      let title =
        X509_STORE_CTX_get_error_depth(context) == 0 ? own.title : "\(faulty.title) in the chain of \(own.title)"
      let problem = faulty.validity.problem(at: Clock.wall()) ?? "is not valid now"
      // The alert certificate_expired also covers a certificate that is not valid yet (RFC 8446 §6.2).
      return Refusal(code: X509_V_ERR_CERT_HAS_EXPIRED, reason: "\(title) \(problem), by the clock of this machine")
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
      X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
      X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return Refusal(code: code, reason: missingIssuer(of: own, in: context))
    case X509_V_ERR_PERMITTED_VIOLATION, X509_V_ERR_EXCLUDED_VIOLATION:
      return Refusal(
        code: code, reason: "\(own.title) has a name or an address that its authority is not permitted to certify")
    default:
      let words = String(cString: X509_verify_cert_error_string(Int(code)))
      return Refusal(code: code, reason: "\(own.title) is not valid: \(words)")
    }
  }

  /// Says why no chain leads from `own` to a root.
  private static func missingIssuer(of own: Certificate, in context: OpaquePointer) -> String {
    let verdicts = OpenSSL.elements(of: X509_STORE_CTX_get0_untrusted(context)).map {
      X509_check_issued(OpaquePointer($0), own.pointer)
    }
    let mismatches = [X509_V_ERR_AKID_SKID_MISMATCH, X509_V_ERR_AKID_ISSUER_SERIAL_MISMATCH]
    if !verdicts.contains(X509_V_OK), verdicts.contains(where: mismatches.contains) {
      return "the authority key identifier in \(own.title) does not match the authority in its file: issue it again "
        + "under that authority's certificate"
    }
    return "\(own.title) does not lead to a root that is trusted here: it belongs to another cluster, "
      + "or its file lacks the authority's certificate, which must come after it"
  }
}
