import QuartetBenchmarking
import QuartetNetwork

/// Sets up a Quartet cluster with default settings for `quartet-bench faults`.
struct QuartetFaultTarget: FaultTarget {
  let program: String
  let keyspace: String
  let files: FaultRunDirectories
  let certificates: FaultCertificates

  var basePath: String { "/keyspaces/\(keyspace)/v3" }
  private var clusterFile: String { "\(files.data)/cluster.json" }

  func prepare(_ node: FaultTopology.Node) throws -> [String] {
    let tls = certificates.files(of: node)
    let settings = """
      \(identity(of: node))
      data = "\(files.data)/\(node.name)"

      [listen]
      \(addresses(of: node))

      [tls]
      root = "\(tls.root)"
      certificate = "\(tls.certificate)"
      key = "\(tls.key)"

      \(nodeTables)
      """
    let path = "\(files.data)/\(node.name).conf"
    try System.write(settings, to: path)
    return [program, "node", "--config", path]
  }

  func mayStartNext(after node: FaultTopology.Node) -> Bool { true }

  func bootstrap() throws {
    let topology = "\(files.data)/nodes.topology"
    try System.write("data = \"\(files.data)\"\n\n\(nodeTables)", to: topology)
    try administer(["init", "--topology", topology, "--write", clusterFile, "--backup-suppliers", "0"])
    for words in [["role", "set", "probe", "write:*:", "read:system:"], ["grant", "c/service/probe", "probe"]] {
      try files.run([program] + words + ["--cluster", clusterFile])
    }
  }

  func transferLeadership(from leader: FaultTopology.Node, to successor: FaultTopology.Node) throws {
    try administer(["transfer", keyspace, successor.name, "--cluster", clusterFile])
  }

  private func administer(_ words: [String]) throws {
    try files.run([program, "cluster"] + words + ["--tls-certificate", certificates.administrator.certificate])
  }

  private var nodeTables: String {
    let nodes = FaultTopology.Supplier.allCases.flatMap(\.nodes)
    return nodes.map { "[[node]]\n\(identity(of: $0))\n\(addresses(of: $0))\n" }.joined(separator: "\n")
  }

  private func identity(of node: FaultTopology.Node) -> String {
    """
    name = "\(node.name)"
    nation = "\(node.nation)"
    supplier = "\(node.supplier.rawValue)"
    """
  }

  private func addresses(of node: FaultTopology.Node) -> String {
    """
    client = "\(node.clientAddress)"
    peer = "\(node.peerAddress)"
    http = "\(node.httpAddress)"
    """
  }
}
