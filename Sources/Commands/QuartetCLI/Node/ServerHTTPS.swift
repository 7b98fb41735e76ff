import QuartetBase
import QuartetNetwork
import QuartetServe

/// The HTTPS side of `quartet serve`: its web certificate, and the credentials with which its listener shows that.
struct ServerHTTPS: Sendable {
  let credentials: TLSCredentials
  private(set) var certificate: WebCertificate
  /// The server's own credentials. Their roots verify callers' certificates.
  private let own: TLSCredentials
  private let acceptsTLS12: Bool
  /// The hosts by which callers can reach the server. It is empty if no `--url` says which name they use.
  private let hosts: [String]

  /// Returns nil if the server has no HTTPS.
  init?(_ invocation: Invocation, _ settings: FHIRServer.Settings) throws(TLSError) {
    guard let own = settings.credentials, let path = invocation.text("--http-certificate"),
      let key = invocation.text("--http-key")
    else { return nil }
    self.own = own
    acceptsTLS12 = invocation.text("--http-min-tls")?.trimmed == "1.2"
    hosts = settings.url.flatMap(Self.host(of:)).map { [$0, settings.address.host] } ?? []
    certificate = try WebCertificate(certificate: path, key: key)
    let context = try certificate.context(trusting: own.context.roots, acceptsTLS12: acceptsTLS12)
    credentials = TLSCredentials(context, name: own.name)
  }

  var problems: [WebCertificate.Problem] { certificate.problems(for: hosts) }

  /// Takes up changed roots and a changed certificate. Returns whether the certificate has changed.
  /// - Throws: why the changed certificate is not used.
  mutating func reload() throws(TLSError) -> Bool {
    // The roots come first, so that a refused certificate does not keep a removed root trusted.
    if credentials.context.roots !== own.context.roots { try show(certificate) }
    guard let replacement = try certificate.replacement(for: hosts) else { return false }
    try show(replacement)
    certificate = replacement
    return true
  }

  private func show(_ certificate: WebCertificate) throws(TLSError) {
    credentials.use(try certificate.context(trusting: own.context.roots, acceptsTLS12: acceptsTLS12))
  }

  /// Returns nil for a URL without HTTPS, whose callers see no certificate.
  private static func host(of url: String) -> String? {
    guard url.hasPrefix("https://") else { return nil }
    let authority: String = String(url.split(separator: "/")[1])
    return (HostAndPort(authority) ?? HostAndPort("\(authority):443"))?.host
  }
}
