import QuartetBenchmarking

/// One namespace for each node and one for the callers, joined by a bridge in a namespace of its own.
struct FaultNetwork {
  private let hub: NetworkNamespace
  private var machines: [String: NetworkNamespace] = [:]
  private let files: FaultRunDirectories

  /// Creates the namespaces. The calling thread stays in the clients' namespace permanently, so it must not belong to a
  /// shared thread pool.
  init(_ files: FaultRunDirectories) throws {
    self.files = files
    hub = try NetworkNamespace.enterNew()
    try configure(hub, ["link add name hub up type bridge"])
    for node in FaultTopology.nodes { try enterNewMachine(at: node.host) }
    try enterNewMachine(at: FaultTopology.callersHost)
    try apply(.open)
  }

  func apply(_ filter: PacketFilter) throws { try files.run(hub.command(["nft", filter.script])) }

  /// The command line that runs `words` on a node's machine.
  func command(_ words: [String], on node: FaultTopology.Node) -> [String] {
    guard let machine = machines[node.host] else { preconditionFailure("\(node.name) has no machine") }
    return machine.command(words)
  }

  private mutating func enterNewMachine(at host: String) throws {
    let machine = try NetworkNamespace.enterNew()
    let port = "port\(machines.count)"
    machines[host] = machine
    try configure(hub, ["link add name \(port) up master hub type veth peer name eth0 netns \(machine.path)"])
    // `gso_max_segs 1` disables segmentation offload, with which the packet filter would see many packets as one.
    try configure(machine, ["link set lo up", "address add \(host)/24 dev eth0", "link set eth0 gso_max_segs 1 up"])
  }

  private func configure(_ namespace: NetworkNamespace, _ commands: [String]) throws {
    let batch = "\(files.data)/ip.batch"
    try System.write(commands.joined(separator: "\n") + "\n", to: batch)
    try files.run(namespace.command(["ip", "-batch", batch]))
  }
}
