import QuartetBase
import QuartetNetwork

/// Makes or renews the certificate of one folder.
struct Issuing {
  let folder: CertificateFolder
  /// nil: the default of its kind.
  var days: Int?
  var wantsNewKey = false

  struct Issued {
    var certificate: Certificate
    var hasNewKey: Bool
    /// Where the certificate of the key before was put.
    var replaced: String?
    var isAdministrator = false
  }

  init(into folder: CertificateFolder) { self.folder = folder }

  @discardableResult
  func root(of cluster: String) throws -> Issued {
    guard TLSName.isHost(cluster), cluster.utf8.count <= 128 else {
      throw CommandFailure.usage("--cluster takes a name in lower case, such as encounters.example")
    }
    if let path = [folder.files.key, folder.files.certificate].first(where: LocalFiles.exists) {
      throw CommandFailure(.notApplied, "exists", "'\(path)' exists, and a root is never replaced: take another --out")
    }
    let root = try Issuer(rootOf: cluster, Validity(days: days ?? 3_650))
    _ = try folder.store([root.certificate], key: root.key, root: root.certificate)
    return Issued(certificate: root.certificate, hasNewKey: true)
  }

  /// - Parameter request: the file of a signing request, whose key stays with its owner.
  @discardableResult
  func authority(
    of supplier: String, permitting: [String] = [], request: String? = nil, ofAdministrators: Bool = false,
    by root: CertificateFolder
  ) throws -> Issued {
    let label = TLSName.label(ofSupplier: supplier)
    guard TLSName.isHost(label), supplier.utf8.count <= 63 else {
      throw CommandFailure.usage("SUPPLIER takes 1 to 63 letters, digits, '-', '_' and '.'")
    }
    let (issuer, cluster, _) = try root.issuer()
    let host = "\(label).\(cluster)"
    let previous = try previous { $0.permittedHosts == [host] }
    let (subject, key) = try request.map { (.request(try SmallFile($0)), nil) } ?? subject(after: previous)
    let made = try issuer.authority(
      of: host, subject, Validity(days: days ?? 730), permitting: permitting, previous: previous,
      ofAdministrators: ofAdministrators || previous?.certifiesAdministrators == true)
    return try store([made], key: key, root: issuer.certificate)
  }

  @discardableResult
  func holder(
    _ kind: TLSName.Kind, _ text: String, nation: Nation? = nil, addresses: [String] = [],
    by authority: CertificateFolder
  ) throws -> Issued {
    let (issuer, host, root) = try authority.issuer()
    guard let name = TLSName(host: host, kind: kind, nation: nation, name: text) else {
      let allowed = kind == .node ? "lower-case letters, digits and '-'" : "letters, digits, '-', '_' and dots between"
      throw CommandFailure.usage("NAME takes 1 to 63 \(allowed)")
    }
    let previous = try previous { $0.name == name }
    let (subject, key) = try subject(after: previous)
    let made = try issuer.certificate(
      of: name, subject, Validity(days: days ?? 90),
      addresses: addresses.isEmpty ? previous?.addresses ?? [] : addresses)
    var issued = try store([made, issuer.certificate], key: key, root: root)
    issued.isAdministrator = kind == .person && issuer.certificate.certifiesAdministrators
    return issued
  }

  private func previous(isSame: (Certificate) -> Bool) throws -> Certificate? {
    guard let present = try folder.present() else { return nil }
    guard isSame(present) else {
      throw CommandFailure(
        .notApplied, "exists",
        "'\(folder.files.certificate)' exists and is of \(present.uris.first ?? "another name"): take another --out")
    }
    return present
  }

  /// The key to certify, and the same again if it is new.
  private func subject(after previous: Certificate?) throws -> (Issuer.Subject, PrivateKey?) {
    let hasKey = LocalFiles.exists(folder.files.key)
    if hasKey, !wantsNewKey { return (.key(try PrivateKey(path: folder.files.key)), nil) }
    guard !hasKey || previous != nil else {
      throw CommandFailure(.notApplied, "exists", "'\(folder.files.key)' exists without a certificate: move it away")
    }
    let key = try PrivateKey()
    return (.key(key), key)
  }

  private func store(_ chain: [Certificate], key: PrivateKey?, root: Certificate) throws -> Issued {
    do {
      try TrustedRoots([root]).verify(chain)
    } catch {
      throw CommandFailure(.notApplied, "notValid", "nothing was written: \(error)")
    }
    return Issued(certificate: chain[0], hasNewKey: key != nil, replaced: try folder.store(chain, key: key, root: root))
  }
}
