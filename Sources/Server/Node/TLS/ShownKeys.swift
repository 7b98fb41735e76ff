import QuartetBase
import QuartetNetwork

/// The keys and authorities that each supplier has shown to this node since its start. After an isolation they are
/// refused for ever, and by then the supplier's own machines may be gone or lying.
struct ShownKeys {
  /// A supplier can make any number of certificates. Those of its nodes and authorities have room of their own.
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
