import QuartetBenchmarking

/// The parts of setting up a cluster that differ between Quartet and etcd.
protocol FaultTarget {
  /// The URL path of the JSON API for the keyspace under test.
  var basePath: String { get }

  /// Writes any settings that the node needs, and returns the command line that starts it.
  func prepare(_ node: FaultTopology.Node) throws -> [String]

  /// Whether the next node may be started after this one.
  func mayStartNext(after node: FaultTopology.Node) -> Bool

  /// Makes a cluster of the nodes, which have just been started.
  func bootstrap() throws

  func transferLeadership(from leader: FaultTopology.Node, to successor: FaultTopology.Node) throws
}
