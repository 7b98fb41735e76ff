import QuartetAdministration
package import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

extension ControlEditor {
  private static let readsAtOnce: Int = 32

  /// Returns who made each secret, by its hash. The leader recorded that with the row, so no issuer can forge it.
  ///
  /// A renewal rewrites the row of the old secret, so only the first version counts. A compaction may have removed it.
  package func tokenIssuers() async throws -> [Digest: String] {
    let system = client.keyspace(ControlKey.keyspace)
    return try await withThrowingTaskGroup(of: (Digest, String?).self) { group in
      var issuers: [Digest: String] = [:]
      for (place, hash) in rows.tokens.keys.enumerated() {
        if place >= Self.readsAtOnce, let (hash, issuer) = try await group.next() { issuers[hash] = issuer }
        group.addTask {
          let versions = try await system.history(ControlKey.token(hash).key).value.items
          let writer = versions.first { $0.item.version == 1 }?.stamp?.writer.name
          return (hash, writer?.isEmpty == false ? writer : nil)
        }
      }
      for try await (hash, issuer) in group { issuers[hash] = issuer }
      return issuers
    }
  }
}
