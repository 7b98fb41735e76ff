import QuartetBase
import QuartetBenchmarking
import QuartetNetwork
import QuartetSystem

/// Issues the TLS certificates of one run, for Quartet or etcd. The expiry fault needs a certificate that lasts only
/// seconds, which `quartet cert` cannot issue.
struct FaultCertificates {
  private static let cluster = "bench.example"
  private let directory: String
  private let validity = Validity(days: 90)
  private var authorities: [String: CertificateIssuer] = [:]

  init(in directory: String) throws {
    self.directory = directory
    let root = try CertificateIssuer(rootOf: Self.cluster, validity)
    try LocalFiles.replace("\(directory)/root.pem", with: root.certificate.pem)
    for owner in FaultTopology.Supplier.allCases.map({ $0.rawValue.lowercased() }) + ["health"] {
      let key = try PrivateKey()
      let certificate = try root.authority(
        of: "\(owner).\(Self.cluster)", .key(key), validity, ofAdministrators: owner == "health")
      authorities[owner] = CertificateIssuer(certificate, key: key)
    }
    for holder in FaultTopology.nodes.map(files) + [administrator, probe] {
      try LocalFiles.createSecret(holder.key, with: PrivateKey().pem)
    }
    try issue(administrator, by: "health", to: "person/administrator", validity)
    try issue(probe, by: "c", to: "service/probe", validity)
    for node in FaultTopology.nodes { try issue(to: node) }
  }

  var administrator: TLSFiles { TLSFiles(certificate: "\(directory)/administrator.pem") }
  var probe: TLSFiles { TLSFiles(certificate: "\(directory)/probe.pem") }

  func files(of node: FaultTopology.Node) -> TLSFiles { TLSFiles(certificate: "\(directory)/\(node.name).pem") }

  /// Writes or replaces a node's certificate. Both systems load the new file while they run.
  func issue(to node: FaultTopology.Node, expiring expiry: WallTime? = nil) throws {
    var validity = validity
    if let expiry { validity.until = expiry }
    let owner = node.supplier.rawValue.lowercased()
    try issue(files(of: node), by: owner, to: "node/\(node.nation)/\(node.name)", validity, addresses: [node.host])
  }

  /// Returns one certificate for all members of a cluster on loopback.
  func issueForLoopback() throws -> TLSFiles {
    let files: TLSFiles = files(of: FaultTopology.nodes[0])
    try issue(files, by: "a", to: "node/england/member", validity, addresses: ["127.0.0.1"])
    return files
  }

  private func issue(
    _ files: TLSFiles, by owner: String, to holder: String, _ validity: Validity, addresses: [String] = []
  ) throws {
    guard let authority = authorities[owner], let name = TLSName(uri: "spiffe://\(owner).\(Self.cluster)/\(holder)")
    else { preconditionFailure("\(owner) cannot certify \(holder)") }
    let key = try PrivateKey(path: files.key)
    let certificate = try authority.certificate(of: name, .key(key), validity, addresses: addresses)
    try LocalFiles.replace(files.certificate, with: certificate.pem + authority.certificate.pem)
  }
}
