import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetSystem
import QuartetTopology
import QuartetWire

/// `quartet cluster init`
enum InitCommand {
  static let spec = CommandSpec(
    "init", "Bootstrap a cluster from running, uninitialised nodes",
    discussion: """
      Records the nodes' names and data directory ids permanently on each node. Safe to repeat. With --nodes, peer and \
      HTTP ports are assumed to be the two above the client port, as with base-port; otherwise use --topology.

      If the nodes use TLS, run this with an administrator's certificate. --write saves that certificate's paths in \
      the cluster file, for other commands to use. A new cluster with TLS must survive the loss of any supplier, unless \
      the topology has other goals, and needs backup writers at two suppliers. You become its first administrator, \
      the master rules are started beside the cluster file, and history is kept for 35 days. With a key file, the \
      nations are bound to it. A restored or running cluster keeps what it has.
      """,
    options: [
      OptionSpec("--topology", "FILE", "A topology file that describes the nodes."),
      OptionSpec("--nodes", "ADDRESSES", "The nodes' client addresses, host:port, comma-separated."),
      OptionSpec("--restored", nil, "Start from the files of 'quartet restore', which a majority of nodes must have."),
      OptionSpec("--write", "FILE", "Also write a cluster.json for other commands."),
      IndexKeyFile.option,
      OptionSpec("--accept-loss-of", "LIST", "Accept that these failures stop writes, as in 'supplier A'."),
      OptionSpec("--backup-suppliers", "N", "Accept backups at fewer than two suppliers: 0 or 1.", .wholeNumber),
      OptionSpec("--timeout", "TIME", "How long it may take. Default 30s.", .duration),
    ] + OptionSpec.tls,
    examples: [
      .init(
        "quartet cluster init --topology cluster/five-nodes.topology --write .quartet/cluster.json",
        "Bootstrap from a topology file, and write a cluster file."),
      .init(
        "quartet cluster init --nodes 127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420",
        "Bootstrap the three nodes at these addresses."),
    ],
    action: .asynchronous { try await found($0) })

  private static func found(_ invocation: Invocation) async throws -> ExitCode {
    let timeout = try invocation.interval("--timeout") ?? .seconds(30)
    var cluster = try await founders(invocation, timeout)
    let given = invocation.text("--topology").map { ClusterDiscovery.Found(path: $0, cluster: cluster) }
    cluster.tls = try invocation.tlsFiles(for: given)?.relative(toFile: LocalFiles.workingDirectory() + "/")
    // Files that cannot be used end with the same exit code as in other commands.
    _ = try cluster.tls.map { try TLSCredentials($0) }
    let client = try invocation.client(nodes: cluster.nodes.map(\.client), tls: cluster.tls, timeout: timeout)
    defer { client.close() }
    try await FoundingCheck.run(cluster.nodes, client)
    var founder = ClusterFounder(nodes: cluster.nodes.map(\.mapNode), timeout: timeout, tls: cluster.tls)
    founder.restoration = try await FoundingCheck.restoration(of: cluster.nodes, client)
    try await checkRestored(invocation.has("--restored"), founder, client)
    if founder.restoration != nil { try await checkFormerCluster(replacedBy: cluster, invocation) }
    let setUp: SecureSetUp? = try await SecureSetUp(of: cluster, client, invocation)
    let genesis = try await founder.found()
    let rulesPlace: String? = invocation.text("--write") ?? invocation.text("--topology")
    try await setUp?.run(rulesBeside: rulesPlace.map { ClusterDiscovery.Found(path: $0, cluster: cluster) }, timeout)
    if let path = invocation.text("--write") {
      let members = cluster.nodes.map { Principal.label(ofSupplier: $0.supplier) }
      let refused = try cluster.write(to: path).labels.intersection(members).sorted()
      if !refused.isEmpty {
        invocation.console.warn(
          "'\(path)' still refuses supplier \(WriteProblem.list(refused)), which runs nodes of this cluster. "
            + "If the list belongs to an earlier cluster, remove \"refused\" from the file")
      }
    }
    if let path = invocation.text("--topology"), let file = try? TopologyFile(reading: path) {
      let apply = "after 'quartet cluster apply \(path)'."
      if file.goals?.isEmpty == false, setUp == nil { invocation.console.say("The file's goals take effect \(apply)") }
      if file.homeRules?.isEmpty == false { invocation.console.say("Local quorums take effect only \(apply)") }
    }
    if invocation.isJSON {
      invocation.console.json([
        "cluster": .string(genesis.cluster.description), "epoch": .integer(genesis.epoch),
        "nodes": .array(genesis.nodes.map { .string($0.name) }),
        "keyspaces": .array(genesis.groups.map { .string($0.keyspace) }),
      ])
    } else {
      invocation.console.line(
        "cluster \(genesis.cluster) has \(genesis.nodes.count) nodes and \(genesis.groups.count) keyspaces")
      for line in setUp?.lines ?? [] { invocation.console.line(line) }
    }
    return .ok
  }

  /// Nobody must get an empty cluster in place of a restored one, nor the reverse.
  private static func checkRestored(_ isWanted: Bool, _ founder: ClusterFounder, _ client: QuartetClient) async throws {
    func refusal(_ reason: String) -> CommandFailure {
      CommandFailure(.notApplied, "restoredStates", "the cluster was not bootstrapped: \(reason)")
    }
    guard isWanted != (founder.restoration != nil) else { return }
    guard isWanted else {
      throw refusal("the nodes have restored states. Give --restored, or remove the files restored-*.db")
    }
    for node in founder.nodes {
      guard case let record = try await client.identity(from: node).genesis, !record.isEmpty else { continue }
      // The founding is being repeated.
      if (try? Genesis(decoding: record))?.restoration != nil { return }
      throw refusal(
        "\(node.name) belongs to a cluster. Stop it, move its data directory away, and start it with the restored files"
      )
    }
    throw refusal(
      "no node has restored states. Copy the files restored-*.db into their data directories, and start them again")
  }

  /// Refuses if the cluster in the file that `--write` replaces still runs on other machines.
  private static func checkFormerCluster(replacedBy cluster: ClusterFile, _ invocation: Invocation) async throws {
    guard let path = invocation.text("--write"),
      let bytes = try? LocalFiles.contents(of: path, limit: ClusterFile.sizeMax),
      let former = try? ClusterFile(parsing: bytes)
    else { return }
    let reused = Set(cluster.nodes.map(\.client))
    let others = former.nodes.filter { !reused.contains($0.client) }
    // The client refuses the file's isolated suppliers, so that their nodes cannot prevent the restore.
    guard !others.isEmpty,
      let client = try? invocation.client(
        nodes: others.map(\.client), tls: cluster.tls, timeout: ClusterView.quickTimeout, refusing: former.refused)
    else { return }
    defer { client.close() }
    let answers = await ClusterView.answers(client, others)
    try FoundingCheck.requireStopped(answers, listedIn: path)
  }

  private static func founders(_ invocation: Invocation, _ timeout: Interval) async throws -> ClusterFile {
    switch (invocation.text("--topology"), invocation.text("--nodes")) {
    case (let path?, nil):
      do {
        let bytes: [UInt8] = try invocation.advising("Give the path of a topology file, or use --nodes ADDRESSES") {
          try LocalFiles.contents(of: path, limit: 4 << 20)
        }
        return try ClusterFile(parsing: bytes)
      } catch let failure as OperatingError {
        throw CommandFailure.badData("'\(path)': \(failure.message)")
      }
    case (nil, let list?):
      let addresses = list.split(separator: ",").map(String.init)
      let client = try invocation.client(nodes: addresses, tls: try invocation.tlsFiles(for: nil), timeout: timeout)
      defer { client.close() }
      var nodes: [ClusterFile.Node] = []
      for text in addresses {
        let identity = try await client.identity(at: text)
        guard let address = try? Address(parsing: text), address.port <= UInt16.max - 2 else {
          throw CommandFailure.usage("--nodes takes addresses with ports up to \(UInt16.max - 2)")
        }
        func neighbour(_ offset: UInt16) -> String { address.with(port: address.port + offset).description }
        nodes.append(
          ClusterFile.Node(
            name: identity.node, nation: identity.nation, supplier: identity.supplier, pid: 0, client: text,
            peer: neighbour(1), http: neighbour(2)))
      }
      return ClusterFile(nodes: nodes)
    default: throw CommandFailure.usage("give the nodes with either --topology FILE or --nodes ADDRESSES")
    }
  }
}
