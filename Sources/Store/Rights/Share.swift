import QuartetBase
package import QuartetWire

/// What one name may use of each keyspace.
package struct Share: Hashable, Sendable {
  /// The peak day of all four nations writes 70 KB a second on average. The other amounts are a tenth to a
  /// quarter of what a keyspace holds.
  package static let standard: ResourceAmounts = ResourceAmounts([
    .bytes: 2 << 20, .sessions: 1_000, .leases: 500, .watchers: 1_000, .remembered: 1_000_000,
  ])
  static let unbounded: ResourceAmounts = ResourceAmounts(
    Dictionary(uniqueKeysWithValues: SharedResource.allCases.map { ($0, ResourceAmounts.unbounded) }))

  /// What a role may set.
  package static func range(of resource: SharedResource) -> ClosedRange<Int> {
    (resource == .bytes ? 64 << 10 : 1)...(1 << 40)
  }

  /// The name whose use counts.
  package let name: String
  package let amounts: ResourceAmounts

  /// It is false for administrators and nodes, and for everybody while there is no grant.
  package var isBounded: Bool { amounts != Self.unbounded }
}
