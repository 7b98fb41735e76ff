import QuartetBase
import QuartetBenchmarking
import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// Sets up an etcd cluster for `quartet-bench faults`, with mutual TLS on its client and peer ports.
struct EtcdFaultTarget: FaultTarget {
  let usesQuartetTimeouts: Bool
  let files: FaultRunDirectories
  let certificates: FaultCertificates
  let basePath = "/v3"

  func prepare(_ node: FaultTopology.Node) -> [String] {
    let members = FaultTopology.nodes.map { "\($0.name)=https://\($0.peerAddress)" }
    var words = [
      "etcd",
      "--name=\(node.name)",
      "--data-dir=\(files.data)/\(node.name)",
      "--listen-client-urls=https://\(node.httpAddress)",
      "--advertise-client-urls=https://\(node.httpAddress)",
      "--listen-peer-urls=https://\(node.peerAddress)",
      "--initial-advertise-peer-urls=https://\(node.peerAddress)",
      "--initial-cluster=\(members.joined(separator: ","))",
      "--logger=zap",
    ]
    words += Self.tlsWords(certificates.files(of: node))
    if usesQuartetTimeouts { words += ["--heartbeat-interval=50", "--election-timeout=300"] }
    return words
  }

  static func tlsWords(_ tls: TLSFiles) -> [String] {
    ["--", "--peer-"].flatMap { prefix in
      [
        "\(prefix)cert-file=\(tls.certificate)",
        "\(prefix)key-file=\(tls.key)",
        "\(prefix)trusted-ca-file=\(tls.root)",
        "\(prefix)client-cert-auth",
      ]
    }
  }

  /// Returns true once the member has created its write-ahead log. Before that it queries the other members, and
  /// members that start together wait four seconds for each other's answers.
  func mayStartNext(after node: FaultTopology.Node) -> Bool {
    LocalFiles.exists("\(files.data)/\(node.name)/member/wal")
  }

  /// Does nothing, because etcd members bootstrap themselves from `--initial-cluster`.
  func bootstrap() {}

  func transferLeadership(from leader: FaultTopology.Node, to successor: FaultTopology.Node) throws {
    let client = try RetryingHTTPClient(certificates.probe, basePath: basePath)
    let deadline = Clock.now() + .seconds(2)
    let status = try client.post("maintenance/status", [:], to: [successor], until: deadline).body
    let id = status["header"]?["member_id"] ?? .null
    try client.post("maintenance/transfer-leadership", ["targetID": id], to: [leader], until: deadline)
  }
}
