import QuartetBase
import QuartetNetwork
import QuartetSystem
import QuartetTopology

/// The certificates of `quartet dev --tls`, laid out as `quartet cert` does.
struct DevCertificates {
  let directory: String

  private static let cluster = "dev.quartet.test"
  private static let administrators = "administrators"

  init(_ layout: DevLayout) { directory = "\(layout.directory)/tls" }

  /// The administrator's certificate, which `quartet` commands use.
  var person: TLSFiles { folder(Self.administrators, "developer", .person).files }

  /// The service certificate that the `quartet serve` processes use.
  var server: TLSFiles { folder(Self.administrators, "serve", .service).files }

  /// Issues a certificate in the name of a restored cluster's administrator. Only this cluster trusts its root.
  func issue(toAdministrator name: Principal) throws -> TLSFiles {
    let place: String = "\(directory)/restored"
    try LocalFiles.remove(place)
    let authority: CertificateFolder = CertificateFolder(place, stem: "authority")
    var issuing: CertificateFolderIssuer = CertificateFolderIssuer(into: authority)
    issuing.allowsAnyName = true
    try issuing.authority(of: name.supplier, ofAdministrators: true, by: CertificateFolder(directory, stem: "root"))
    let person: CertificateFolder = CertificateFolder("\(place)/person", stem: "person")
    try CertificateFolderIssuer(into: person).holder(
      .person, String(name.description.split(separator: "/")[2]), by: authority)
    return person.files
  }

  private func folder(_ supplier: String, _ name: String, _ kind: TLSName.Kind) -> CertificateFolder {
    CertificateFolder("\(directory)/\(TLSName.label(ofSupplier: supplier))/\(name)", stem: kind.rawValue)
  }

  /// Returns the `[tls]` section of a node's settings file.
  func settings(of node: NodeDescription) -> String {
    let files = folder(node.supplier.name, node.id.name, .node).files
    let lines = [("root", files.root), ("certificate", files.certificate), ("key", files.key)]
    return "\n[tls]\n" + lines.map { "\($0) = \(SettingsValue.text($1))\n" }.joined()
  }

  /// Issues missing certificates, and renews the others except the root. Keys are kept, so revocations stay in force.
  func issue(for nodes: [NodeDescription]) throws {
    let root = CertificateFolder(directory, stem: "root")
    if !LocalFiles.exists(root.files.certificate) { try CertificateFolderIssuer(into: root).root(of: Self.cluster) }
    func authority(_ supplier: String) -> CertificateFolder {
      CertificateFolder("\(directory)/\(TLSName.label(ofSupplier: supplier))", stem: "authority")
    }
    for supplier in Set(nodes.map(\.supplier.name) + [Self.administrators]) {
      var issuing = CertificateFolderIssuer(into: authority(supplier))
      issuing.allowsAnyName = true
      try issuing.authority(of: supplier, ofAdministrators: supplier == Self.administrators, by: root)
    }
    for node in nodes {
      // Normalise the host name for the certificate: lower case, and no trailing dot.
      let host = try Address(parsing: node.httpAddress).host.lowercased().split(separator: ".").joined(separator: ".")
      try CertificateFolderIssuer(into: folder(node.supplier.name, node.id.name, .node)).holder(
        .node, node.id.name, nation: node.nation, addresses: [host],
        by: authority(node.supplier.name))
    }
    try CertificateFolderIssuer(into: folder(Self.administrators, "developer", .person))
      .holder(.person, "developer", by: authority(Self.administrators))
    try CertificateFolderIssuer(into: folder(Self.administrators, "serve", .service))
      .holder(.service, "serve", by: authority(Self.administrators))
  }
}
