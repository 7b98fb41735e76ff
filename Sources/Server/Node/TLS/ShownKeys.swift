import QuartetBase
import QuartetNetwork

/// The key hashes of the certificates and authorities that each supplier has presented to this node since it started.
///
/// Isolating a supplier revokes these keys permanently. They are collected in advance, because by then the supplier's
/// own machines may be gone or compromised.
struct ShownKeys {
  /// Once a supplier has this many recorded keys, further keys of its clients are ignored, because it can issue any
  /// number of certificates. Keys of nodes and authorities are still recorded until the count is twice as high, so that
  /// clients cannot crowd them out.
  private static let clientsMax = 200

  private var bySupplier: [String: Set<Digest>] = [:]

  subscript(supplier: String) -> [Digest] { Array(bySupplier[supplier] ?? []) }

  mutating func note(_ identity: TLSIdentity) {
    let count = bySupplier[identity.name.supplier]?.count ?? 0
    guard count < 2 * Self.clientsMax else { return }
    let own = identity.name.kind == .node || count < Self.clientsMax ? [identity.keyHash] : []
    bySupplier[identity.name.supplier, default: []].formUnion(identity.authorityHashes + own)
  }
}
