import QuartetBase
import QuartetClient
import QuartetNetwork
import QuartetOperating
import Synchronization

extension OptionSpec {
  /// The TLS options of every command that connects to a cluster.
  package static let tls = [
    OptionSpec("--tls-certificate", "FILE", "Your certificate; see 'quartet help tls'."),
    OptionSpec("--tls-key", "FILE", "The private key, if it is not next to your certificate."),
    OptionSpec("--tls-root", "FILE", "The root CA certificate, if it is not next to yours."),
  ]
}

extension Invocation {
  /// Returns the TLS files from the options, or else the environment, or else the cluster file. Nil means plaintext.
  func tlsFiles(for found: ClusterDiscovery.Found?) throws(CommandFailure) -> TLSFiles? {
    let given = text("--tls-certificate").map { TLSFiles(certificate: $0) }
    guard var files = given ?? TLSFiles.environment ?? found.flatMap({ $0.cluster.tls?.relative(toFile: $0.path) })
    else {
      guard has("--tls-key") || has("--tls-root") else { return nil }
      throw .usage("--tls-key and --tls-root need --tls-certificate")
    }
    files.key = text("--tls-key") ?? files.key
    files.root = text("--tls-root") ?? files.root
    return files
  }

  /// The caller's certificate. It is nil without TLS.
  func credentials() throws -> TLSCredentials? { try tlsFiles(for: try findCluster()).map { try TLSCredentials($0) } }

  /// Creates a client that authenticates with the certificate in `tls`, or uses plaintext if that is nil.
  func client(
    nodes: [String], tls: TLSFiles?, timeout: Interval, refusing refused: QuartetClient.RefusedSuppliers = .init()
  ) throws -> QuartetClient {
    var options = QuartetClient.Options(name: "quartet \(command.path.first ?? "")", timeout: timeout)
    options.refused = refused
    let warned = Mutex<Set<String>>([])
    return try QuartetClient(
      nodes: nodes, options: options, credentials: try tls.map { try TLSCredentials($0) }, reloads: true
    ) { [console] mismatch in
      if warned.withLock({ $0.insert(mismatch).inserted }) { console.warn(mismatch) }
    }
  }

  func client(of found: ClusterDiscovery.Found, timeout: Interval) throws -> QuartetClient {
    try client(nodes: found.addresses, tls: try tlsFiles(for: found), timeout: timeout, refusing: found.cluster.refused)
  }
}
