import Glibc
import QuartetBase
import QuartetNetwork

@testable import QuartetServerSupport

/// A test root CA, with an intermediate CA for each of the suppliers a, b, c and health. It can also issue invalid
/// certificates, which `quartet cert` refuses to do.
struct LabCertificates: Sendable {
  let directory: String
  private let root: CertificateIssuer
  private var authorities: [String: CertificateIssuer] = [:]

  init(in directory: String) throws {
    self.directory = directory
    try LabFiles.run("mkdir", "-p", directory)
    root = try CertificateIssuer(rootOf: "lab.test", Validity(days: 400))
    try LabFiles.write(root.certificate.pem, to: "\(directory)/root.pem")
    for supplier in ["a", "b", "c", "health"] { try makeAuthority(of: supplier) }
    try issue("health", "person/operator")
  }

  /// Creates or replaces a supplier's CA, with a new key.
  mutating func makeAuthority(of supplier: String) throws {
    let key = try PrivateKey()
    let certificate = try root.authority(
      of: "\(supplier).lab.test", .key(key), Validity(days: 300), ofAdministrators: supplier == "health")
    authorities[supplier] = CertificateIssuer(certificate, key: key)
    try LabFiles.write(certificate.pem, to: files(supplier).certificate)
  }

  func files(_ name: String) -> TLSFiles { TLSFiles(certificate: "\(directory)/\(name).pem") }
  var person: TLSFiles { files("operator") }

  /// Writes a certificate with a new key.
  /// - Parameters:
  ///   - path: as in the URI, such as `service/booking`.
  ///   - signer: another supplier than the one that is named.
  ///   - file: by default the last part of `path`.
  @discardableResult
  func issue(
    _ supplier: String, _ path: String, _ validity: Validity = Validity(days: 90), signer: String? = nil,
    file: String? = nil
  ) throws -> TLSFiles {
    guard let name = TLSName(uri: "spiffe://\(supplier.lowercased()).lab.test/\(path)"),
      let issuer = authorities[signer ?? supplier.lowercased()]
    else { throw LabFailure("no certificate for \(path) of \(supplier)") }
    let key = try PrivateKey()
    let certificate = try issuer.certificate(of: name, .key(key), validity, addresses: ["127.0.0.1"])
    let files = files(file ?? name.name)
    try LabFiles.write(key.pem, to: files.key)
    chmod(files.key, 0o600)
    try LabFiles.write(certificate.pem + issuer.certificate.pem, to: files.certificate)
    return files
  }

  /// Returns the `[tls]` section of a node's settings file.
  static func settings(_ files: TLSFiles) -> String {
    "\n[tls]\nroot = \"\(files.root)\"\ncertificate = \"\(files.certificate)\"\nkey = \"\(files.key)\"\n"
  }
}
