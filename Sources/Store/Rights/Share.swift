import QuartetBase
package import QuartetWire

/// A caller's quota, which applies to each keyspace separately.
package struct Share: Hashable, Sendable {
  /// The default quota. For comparison with its write rate, all four nations together average 70 KB/s on their peak
  /// day. The other amounts are a tenth to a quarter of a keyspace's capacity.
  package static let standard: ResourceAmounts = ResourceAmounts([
    .bytes: 2 << 20, .sessions: 1_000, .leases: 500, .watchers: 1_000, .remembered: 1_000_000,
  ])
  static let unbounded: ResourceAmounts = ResourceAmounts(
    Dictionary(uniqueKeysWithValues: SharedResource.allCases.map { ($0, ResourceAmounts.unbounded) }))

  /// The quota values that a role may set for a resource.
  package static func range(of resource: SharedResource) -> ClosedRange<Int> {
    (resource == .bytes ? 64 << 10 : 1)...(1 << 40)
  }

  /// The principal to which usage is charged.
  package let name: String
  package let amounts: ResourceAmounts

  /// Whether any limit applies. False for administrators and nodes, and for everybody while no grants exist.
  package var isBounded: Bool { amounts != Self.unbounded }
}
