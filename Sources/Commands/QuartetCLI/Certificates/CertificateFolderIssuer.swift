import QuartetBase
import QuartetNetwork
import QuartetSystem

/// Issues or renews the certificate in one `CertificateFolder`.
struct CertificateFolderIssuer {
  let folder: CertificateFolder
  /// The lifetime in days, or nil for the default of that kind of certificate.
  var days: Int?
  var wantsNewKey = false
  /// Allows a new name that is not a valid domain name, which Java rejects. A renewal keeps its name regardless.
  var allowsAnyName = false

  struct IssuedCertificate {
    var certificate: Certificate
    var hasNewKey: Bool
    /// The path where the previous certificate was kept, if the key has changed.
    var replaced: String?
    var isAdministrator = false
    /// True if a new key was generated because the issuing authority's key has changed.
    var followsNewAuthority = false
  }

  init(into folder: CertificateFolder) { self.folder = folder }

  @discardableResult
  func root(of cluster: String) throws -> IssuedCertificate {
    guard TLSName.isHost(cluster), cluster.utf8.count <= 128 else {
      throw CommandFailure.usage("--cluster must be a lower-case DNS name, such as encounters.example")
    }
    try requireDomain(cluster)
    if let path = [folder.files.key, folder.files.certificate].first(where: LocalFiles.exists) {
      throw CommandFailure(
        .notApplied, "exists", "'\(path)' exists, and a root is never replaced: choose another --out")
    }
    let root = try CertificateIssuer(rootOf: cluster, Validity(days: days ?? 3_650))
    _ = try folder.store([root.certificate], key: root.key, root: root.certificate)
    return IssuedCertificate(certificate: root.certificate, hasNewKey: true)
  }

  /// Issues or renews a supplier's intermediate CA.
  /// - Parameter request: the path of a certificate signing request. If given, no private key is generated here.
  @discardableResult
  func authority(
    of supplier: String, permitting: [String] = [], request: String? = nil, ofAdministrators: Bool = false,
    by root: CertificateFolder
  ) throws -> IssuedCertificate {
    let label = TLSName.label(ofSupplier: supplier)
    guard TLSName.isHost(label), supplier.utf8.count <= 63 else {
      throw CommandFailure.usage("SUPPLIER must be 1 to 63 letters and digits, optionally separated by '-' or '.'")
    }
    let (issuer, cluster, _) = try root.issuer()
    let host = "\(label).\(cluster)"
    let previous = try previous { $0.permittedHosts == [host] }
    if previous == nil { try requireDomain(label, isWhole: false) }
    let (subject, key) =
      try request.map { (.request(try SmallFileContents($0)), nil) } ?? subject(after: previous, isNew: wantsNewKey)
    let made = try issuer.authority(
      of: host, subject, Validity(days: days ?? 730), permitting: permitting, previous: previous,
      ofAdministrators: ofAdministrators || previous?.certifiesAdministrators == true)
    return try store([made], key: key, root: issuer.certificate)
  }

  @discardableResult
  func holder(
    _ kind: TLSName.Kind, _ text: String, nation: Nation? = nil, addresses: [String] = [],
    by authority: CertificateFolder
  ) throws -> IssuedCertificate {
    let (issuer, host, root) = try authority.issuer()
    guard let name = TLSName(host: host, kind: kind, nation: nation, name: text) else {
      let allowed = kind == .node ? "lower-case letters, digits and '-'" : "letters, digits, '-', '_' and dots between"
      throw CommandFailure.usage("NAME takes 1 to 63 \(allowed)")
    }
    let previous = try previous { $0.name == name }
    // If the authority has a new key, give the certificate's holder a new key too. The authority's key might have been
    // replaced because of an attack on the supplier, which could also have exposed the holder's key.
    let hasNewAuthority = previous?.isSigned(by: issuer.certificate) == false
    let (subject, key) = try subject(after: previous, isNew: wantsNewKey || hasNewAuthority)
    let made = try issuer.certificate(
      of: name, subject, Validity(days: days ?? 90),
      addresses: addresses.isEmpty ? previous?.addresses ?? [] : addresses)
    var issued = try store([made, issuer.certificate], key: key, root: root)
    issued.isAdministrator = kind == .person && issuer.certificate.certifiesAdministrators
    issued.followsNewAuthority = hasNewAuthority
    return issued
  }

  private func requireDomain(_ name: String, isWhole: Bool = true) throws(CommandFailure) {
    guard !allowsAnyName, let problem = TLSName.domainProblem(name, isWhole: isWhole) else { return }
    throw .usage(
      "'\(name)' is not a valid domain name, so Java could not use the certificate: \(problem). Choose another name, or add "
        + "--any-name if your cluster already uses this name")
  }

  private func previous(isSame: (Certificate) -> Bool) throws -> Certificate? {
    guard let present = try folder.present() else { return nil }
    guard isSame(present) else {
      throw CommandFailure(
        .notApplied, "exists",
        "'\(folder.files.certificate)' exists and was issued to \(present.uris.first ?? "another name"): "
          + "choose another --out"
      )
    }
    return present
  }

  /// Chooses the key to certify. Also returns the private key if it is newly generated and must be saved.
  private func subject(after previous: Certificate?, isNew: Bool) throws -> (
    CertificateIssuer.PublicKeySource, PrivateKey?
  ) {
    let hasKey = LocalFiles.exists(folder.files.key)
    if hasKey, !isNew { return (.key(try PrivateKey(path: folder.files.key)), nil) }
    // This is a renewal, but the private key is not in this folder: only its holder has it. Reuse the previous
    // certificate's public key, because the holder could not use a certificate for a different key.
    if let previous, !isNew { return (.holder(previous), nil) }
    guard !hasKey || previous != nil else {
      throw CommandFailure(.notApplied, "exists", "'\(folder.files.key)' exists without a certificate: move it away")
    }
    let key = try PrivateKey()
    return (.key(key), key)
  }

  private func store(_ chain: [Certificate], key: PrivateKey?, root: Certificate) throws -> IssuedCertificate {
    do {
      try TrustedRoots([root]).verify(chain)
    } catch {
      throw CommandFailure(.notApplied, "notValid", "nothing was written: \(error)")
    }
    return IssuedCertificate(
      certificate: chain[0], hasNewKey: key != nil, replaced: try folder.store(chain, key: key, root: root))
  }
}
