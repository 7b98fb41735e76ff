import QuartetBase
import QuartetClient
import QuartetOperating
import QuartetWire

/// Supports `--cluster HOST:PORT`, by asking that node for what a cluster file would list.
extension Invocation {
  /// Fetches the list of nodes if the cluster was given by address. A failure is kept until `findCluster()` is called,
  /// because some commands can do without the cluster.
  func fetchingCluster() async -> Invocation {
    guard command.spec.options.contains(CommandTree.clusterOption), let seeds = try? discovery().seeds else {
      return self
    }
    var invocation: Invocation = self
    do {
      invocation.fetchedCluster = .success(try await fetchCluster(from: seeds))
    } catch {
      var failure = CommandFailure(error)
      if failure.exit == .unavailable {
        let advice: String = "Check that the node is running, and that this is its client port (7400 by default)"
        failure = CommandFailure(.unreachable, "unreachable", "\(failure.message). \(advice)")
      }
      invocation.fetchedCluster = .failure(failure)
    }
    return invocation
  }

  private func fetchCluster(from seeds: [String]) async throws -> ClusterDiscovery.Found {
    let client: QuartetClient = try client(nodes: seeds, tls: try tlsFiles(for: nil), timeout: try timeout())
    defer { client.close() }
    let map: ClusterMap = try await client.cluster()
    let name: String = seeds.joined(separator: ",")
    guard !map.cluster.isZero else {
      throw CommandFailure(
        .unreachable, "noCluster", "the node at \(name) has not joined a cluster: give a member's address, or a file")
    }
    let nodes: [ClusterFile.Node] = map.nodes.map {
      ClusterFile.Node(
        name: $0.name, nation: $0.nation, supplier: $0.supplier, pid: 0, client: $0.client, peer: $0.peer, http: $0.http
      )
    }
    return ClusterDiscovery.Found(path: name, cluster: ClusterFile(nodes: nodes), seeds: seeds)
  }
}
