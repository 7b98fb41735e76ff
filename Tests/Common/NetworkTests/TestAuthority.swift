import QuartetBase
import Testing

@testable import QuartetNetwork

/// A root and one authority below it, in memory.
struct TestAuthority {
  let root: CertificateIssuer
  let host: String
  var issuer: CertificateIssuer

  init(_ host: String = "a.test", root: CertificateIssuer? = nil, _ validity: Validity = Validity(days: 50)) throws {
    self.host = host
    self.root = try root ?? CertificateIssuer(rootOf: "test", Validity(days: 100))
    let key = try PrivateKey()
    issuer = CertificateIssuer(try self.root.authority(of: host, .key(key), validity), key: key)
  }

  /// - Parameter names: overrides the certificate's alternative names. The default is the URI for `path`.
  func options(
    _ path: String = "service/booking", names: [String]? = nil, _ validity: Validity = Validity(days: 10),
    trusting: CertificateIssuer? = nil
  ) throws -> TLSOptions {
    let key = try PrivateKey()
    let names = names ?? ["URI:spiffe://\(host)/\(path)"]
    let own = try issuer.certificate("a test", names: names, serves: true, .key(key), validity)
    let roots = TrustedRoots([(trusting ?? root).certificate])
    let context = try TLSContext(roots: roots, chain: [own, issuer.certificate], key: key)
    return TLSOptions(TLSCredentials(context, name: try #require(TLSName(uri: "spiffe://a.test/\(path)"))))
  }

  func node() throws -> TLSOptions { try options("node/wales/wales-1") }
}
