import CQuartetTLS
import Glibc
import QuartetBase
import QuartetTestSupport
import Testing

@testable import QuartetNetwork

@Suite struct WebCertificateTests {
  private typealias Kind = WebCertificate.Problem.Kind

  private static let host: String = "fhir.example.org"
  private static let valid: Validity = Validity(days: 10)
  private static let expired: Validity = Validity(fromDay: -20, days: -1)

  private let directory: TemporaryDirectory
  private let key: PrivateKey
  private let root: CertificateIssuer
  private let intermediate: CertificateIssuer

  init() throws {
    directory = try TemporaryDirectory()
    key = try PrivateKey()
    root = try CertificateIssuer(rootOf: "web", Self.valid)
    let own = try PrivateKey()
    intermediate = CertificateIssuer(try Self.authority(.key(own), by: root), key: own)
  }

  private static func authority(
    _ subject: CertificateIssuer.PublicKeySource, by issuer: CertificateIssuer, _ validity: Validity = valid
  ) throws -> Certificate {
    let made = try CertificateIssuer.draft("an authority", subject, validity)
    try issuer.sign(made, [(NID_basic_constraints, "critical,CA:TRUE"), (NID_key_usage, "keyCertSign")])
    return made
  }

  private func leaf(
    _ validity: Validity = valid, names: String = "DNS:\(host)", key: PrivateKey? = nil,
    by issuer: CertificateIssuer? = nil, with extensions: CertificateIssuer.Extensions = []
  ) throws -> Certificate {
    let made = try CertificateIssuer.draft(Self.host, .key(key ?? self.key), validity)
    try (issuer ?? intermediate).sign(made, [(NID_subject_alt_name, names)] + extensions)
    return made
  }

  @discardableResult
  private func write(_ bytes: [UInt8], to name: String) throws -> String {
    let path = "\(directory.path)/\(name)"
    let file = try #require(fopen(path, "w"))
    fwrite(bytes, 1, bytes.count, file)
    fclose(file)
    chmod(path, 0o600)
    return path
  }

  private func load(_ file: [Certificate], key: PrivateKey? = nil, isTrusted: Bool = false) throws -> WebCertificate {
    try WebCertificate(
      certificate: try write(file.flatMap(\.pem), to: "web.crt"), key: try write((key ?? self.key).pem, to: "web.key"),
      roots: TrustedRoots(isTrusted ? [root.certificate] : []))
  }

  private func problems(_ file: [Certificate], key: PrivateKey? = nil, isTrusted: Bool = false) throws -> [Kind] {
    try load(file, key: key, isTrusted: isTrusted).problems(for: [Self.host, "127.0.0.1"]).map(\.kind)
  }

  /// Returns why a server that shows `old` refuses `new`, or nil if it takes it.
  private func refusal(of new: [Certificate], after old: [Certificate], isTrusted: Bool = false) throws -> String? {
    let working = try load(old, isTrusted: isTrusted)
    #expect(try working.replacement(for: [Self.host]) == nil)
    try write(new.flatMap(\.pem), to: "web.crt")
    do {
      let replacement = try working.replacement(for: [Self.host])
      return replacement == nil ? "no change was seen" : nil
    } catch {
      return error.description
    }
  }

  private func key(on curve: String) throws -> PrivateKey {
    let context = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
    var made: OpaquePointer?
    defer {
      EVP_PKEY_CTX_free(context)
      EVP_PKEY_free(made)
    }
    EVP_PKEY_keygen_init(context)
    EVP_PKEY_CTX_set_group_name(context, curve)
    try #require(EVP_PKEY_generate(context, &made) == 1)
    let pem = OpenSSL.written { PEM_write_bio_PrivateKey($0, made, nil, nil, 0, nil, nil) }
    return try PrivateKey(path: try write(pem, to: "other.key"))
  }

  @Test("Each problem is found, whether or not this machine trusts the root", arguments: [false, true])
  func eachProblem(isTrusted: Bool) throws {
    let issuer = intermediate.certificate
    let oldIssuer = try Self.authority(.holder(issuer), by: root, Self.expired)
    let cases: [(file: [Certificate], problems: [Kind])] = [
      ([try leaf(), issuer], []),
      ([try leaf(), issuer, root.certificate], []),
      ([try leaf(by: root)], []),
      ([try leaf(names: "DNS:*.example.org"), issuer], []),
      ([try leaf(names: "IP:127.0.0.1"), issuer], []),
      ([try leaf(), oldIssuer, issuer], []),
      ([try leaf(Self.expired), issuer], [.dates]),
      ([try leaf(Validity(fromDay: 2, days: 9)), issuer], [.dates]),
      ([try leaf(), oldIssuer], [.dates]),
      ([try leaf(names: "DNS:other.example.org"), issuer], [.names]),
      ([try leaf(names: "URI:urn:only-the-common-name-has-the-host"), issuer], [.names]),
      ([try leaf(with: [(NID_ext_key_usage, "clientAuth")]), issuer], [.usage]),
      ([try leaf(with: [(NID_key_usage, "keyAgreement")]), issuer], [.usage]),
      ([try leaf(), root.certificate], [.chain]),
      ([try leaf(with: [(NID_ct_precert_scts, "DER:04020000")])], [.chain]),
      ([try leaf(), root.certificate, issuer], []),
    ]
    for (index, one) in cases.enumerated() {
      #expect(try problems(one.file, isTrusted: isTrusted) == one.problems, "case \(index)")
    }
  }

  @Test("An expired cross-signed root is ignored, also by the warnings about expiry", arguments: [false, true])
  func crossSignedRoot(isTrusted: Bool) throws {
    let crossSigned = try Self.authority(
      .holder(root.certificate), by: try CertificateIssuer(rootOf: "former", Self.valid), Self.expired)
    let file = [try leaf(), intermediate.certificate, crossSigned]
    #expect(try problems(file, isTrusted: isTrusted) == [])
    let context = try load(file, isTrusted: isTrusted).context(trusting: TrustedRoots([]))
    #expect(context.chain.count == 3 && context.neededCertificates.map(\.der) == file.prefix(2).map(\.der))
  }

  @Test("A working certificate is replaced only by one that works too")
  func replacement() throws {
    let issuer = intermediate.certificate
    let good = [try leaf(), issuer]
    #expect(try refusal(of: [leaf(), issuer], after: good) == nil)
    #expect(try refusal(of: [leaf(Self.expired), issuer], after: good)?.contains("expired at") == true)
    #expect(try refusal(of: [leaf(names: "DNS:other"), issuer], after: good)?.contains(Self.host) == true)
    #expect(try refusal(of: [leaf()], after: good)?.contains("full chain") == true)
    #expect(try refusal(of: [leaf(names: "DNS:other"), issuer], after: [leaf(Self.expired), issuer]) == nil)
    let disordered = [try leaf(), root.certificate, issuer]
    #expect(try refusal(of: disordered, after: good) == nil)
    #expect(try load(disordered, isTrusted: false).context(trusting: TrustedRoots([])).chain[1].der == issuer.der)

    let ofPrivateRoot = [try leaf(by: try CertificateIssuer(rootOf: "private", Self.valid))]
    #expect(try refusal(of: ofPrivateRoot, after: good) == nil)
    #expect(try refusal(of: ofPrivateRoot, after: good, isTrusted: true)?.contains("this machine trusts") == true)
  }

  @Test("Behind a proxy, a certificate for another name can be renewed")
  func toleratedProblem() throws {
    let old = [try leaf(names: "DNS:internal", by: root)]
    #expect(try refusal(of: [leaf(names: "DNS:internal", by: root)], after: old) == nil)
    #expect(try refusal(of: [leaf(Self.expired, names: "DNS:internal", by: root)], after: old) != nil)
  }

  @Test("A key that browsers cannot use is refused")
  func browserKey() throws {
    let other = try key(on: "P-521")
    #expect(try problems([leaf(key: other), intermediate.certificate], key: other) == [.key])
  }

  @Test("A key that TLS cannot use is refused, for the web and for the cluster", arguments: ["secp256k1", "P-384"])
  func curves(curve: String) throws {
    let (other, isUsable) = (try key(on: curve), curve == "P-384")
    #expect(try problems([leaf(key: other), intermediate.certificate], key: other) == (isUsable ? [] : [.key]))

    let authority = try TestAuthority()
    for path in ["node/wales/wales-1", "service/booking"] {
      func install(_ key: PrivateKey) throws -> TLSFiles {
        let name = try #require(TLSName(uri: "spiffe://a.test/\(path)"))
        let own = try authority.issuer.certificate(of: name, .key(key), Self.valid)
        try write(authority.root.certificate.pem, to: "root.pem")
        try write(key.pem, to: "own.key")
        return TLSFiles(certificate: try write(own.pem + authority.issuer.certificate.pem, to: "own.pem"))
      }
      let credentials = try TLSCredentials(try install(key))
      _ = try install(other)
      #expect(((try? credentials.reload()) != nil) == isUsable)
      #expect(other.belongs(to: credentials.context.chain[0]) == isUsable)
    }
  }
}
