import CQuartetTLS

/// Interprets TLS alerts (RFC 8446 §6). An alert is the only explanation that a peer gives for rejecting a handshake.
enum TLSAlert {
  /// The fatal alert protocol_version: the answer to a client that speaks plaintext.
  static let notTLS: [UInt8] = [21, 3, 3, 0, 2, 2, 70]

  /// Turns an alert from a caller of a server with a ``WebCertificate`` into an error.
  static func errorOfWebCaller(_ alert: Int32) -> TLSError {
    let words: String = String(cString: SSL_alert_desc_string_long(alert))
    let refusals: [Int32] = [
      SSL3_AD_BAD_CERTIFICATE, SSL3_AD_UNSUPPORTED_CERTIFICATE, SSL3_AD_CERTIFICATE_REVOKED,
      SSL3_AD_CERTIFICATE_EXPIRED, SSL3_AD_CERTIFICATE_UNKNOWN, TLS1_AD_UNKNOWN_CA,
    ]
    guard refusals.contains(alert) else { return TLSError("the other side ended TLS: \(words)") }
    return TLSError("the other side refuses the web certificate: \(words)", isRefusal: true)
  }

  /// Turns an alert from the peer into an error. `chain` is this side's own certificate chain.
  static func error(_ alert: Int32, own chain: [Certificate]) -> TLSError {
    let why: String
    switch alert {
    case SSL3_AD_CERTIFICATE_EXPIRED:
      let now = Clock.wall()
      let problems = chain.compactMap { one in
        one.validity.problem(at: now).map { "\(one === chain[0] ? "it" : one.title) \($0)" }
      }
      why = problems.first ?? "it is expired or not yet valid by the other side's clock; compare the clocks"
    case SSL3_AD_CERTIFICATE_REVOKED: why = "it or its authority is revoked"
    case TLS1_AD_UNKNOWN_CA: why = "it belongs to another cluster, or its file lacks the authority's certificate"
    case SSL3_AD_UNSUPPORTED_CERTIFICATE: why = "the holder's kind, name, nation or supplier is not the expected one"
    case SSL3_AD_CERTIFICATE_UNKNOWN:
      why = "its authority is not permitted to issue a certificate with this name or form"
    case SSL3_AD_BAD_CERTIFICATE, TLS1_AD_DECRYPT_ERROR, TLS13_AD_CERTIFICATE_REQUIRED:
      why = "certificate verification failed"
    default: return TLSError("the other side ended TLS: \(String(cString: SSL_alert_desc_string_long(alert)))")
    }
    return TLSError("the other side refuses \(chain[0].title): \(why)", isRefusal: true)
  }
}
