import QuartetAdministration
package import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

extension ControlEditor {
  private static let readsAtOnce: Int = 32

  /// Returns the issuer of each token secret, keyed by the secret's hash. The issuer is the writer that the leader
  /// stamped on the row, so it cannot be forged.
  ///
  /// Only the row's first version counts, because a renewal rewrites the row of the old secret. If compaction has
  /// removed that version, the secret is missing from the result.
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
