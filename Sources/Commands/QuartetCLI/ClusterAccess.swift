package import QuartetEncounters
package import QuartetNetwork
package import QuartetOperating

/// Finds the cluster file, the certificate and the key file for another program, by the same rules as `quartet`.
package struct ClusterAccess: Sendable {
  package let path: String
  package let file: ClusterFile
  /// The caller's certificate files, or nil for a cluster without TLS.
  package let tls: TLSFiles?
  private let invocation: Invocation

  package init(_ command: ParsedCommand) throws(CommandFailure) {
    let engine = Engine { _ in throw CommandFailure.internal("this program cannot run a node") }
    invocation = Invocation(command: command, console: .standard, engine: engine)
    let found: ClusterDiscovery.Found = try invocation.findCluster()
    path = found.path
    file = found.cluster
    tls = try invocation.tlsFiles(for: found)
  }

  /// Reads the key file. Returns nil if neither the option nor the environment names one.
  package func keys() throws(CommandFailure) -> IndexKeys? {
    let file = try IndexKeyFile(invocation, isSecret: tls != nil)
    return file.path == nil ? nil : file.keys
  }
}
