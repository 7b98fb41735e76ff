/// Rules for dropping packets at the network bridge between the machines. Packets within one supplier always pass.
///
/// The rules apply at the bridge because a rule on the sender's machine would report each drop to its TCP stack, which
/// a real network does not do.
public struct PacketFilter: Hashable, Sendable {
  /// Expressions of nftables. A packet that matches one of them is dropped.
  public let matches: [String]

  public static let open = PacketFilter(matches: [])

  static func inbound(at supplier: FaultTopology.Supplier, matching condition: String? = nil) -> PacketFilter {
    let hosts = set(supplier.nodes.map(\.host))
    return PacketFilter(matches: [match(from: "!= \(hosts)", to: hosts, condition)])
  }

  static func bothWays(at supplier: FaultTopology.Supplier, matching condition: String? = nil) -> PacketFilter {
    let hosts = set(supplier.nodes.map(\.host))
    let others = "!= \(hosts)"
    return PacketFilter(matches: [match(from: others, to: hosts, condition), match(from: hosts, to: others, condition)])
  }

  static func between(_ supplier: FaultTopology.Supplier, andCallersAt other: FaultTopology.Supplier) -> PacketFilter {
    let hosts = set(supplier.nodes.map(\.host))
    let others = set(other.nodes.map(\.host) + [FaultTopology.callersHost])
    return PacketFilter(matches: [match(from: others, to: hosts), match(from: hosts, to: others)])
  }

  /// Commands for `nft` that replace the previous filter in one transaction.
  public var script: String {
    let emptyChain = [
      "add table bridge faults",
      "add chain bridge faults traffic { type filter hook forward priority 0; }",
      "flush table bridge faults",
    ]
    let rules = matches.map { "add rule bridge faults traffic \($0) drop" }
    return (emptyChain + rules).joined(separator: "; ")
  }

  private static func match(from source: String, to destination: String, _ condition: String? = nil) -> String {
    let route = "ip saddr \(source) ip daddr \(destination)"
    guard let condition else { return route }
    return "\(route) \(condition)"
  }

  private static func set(_ hosts: [String]) -> String { "{ \(hosts.joined(separator: ", ")) }" }
}
