package import QuartetBase
package import QuartetClient
import QuartetModel

extension KeyValueStore {
  /// Throws unless the caller is an administrator. Call it on the keyspace `system`, before work that the nodes'
  /// permission checks would allow to a lesser role, or that happens outside the cluster.
  ///
  /// The probe is a transaction that would delete the legal holds in a branch that never runs. Nodes check permissions
  /// for both branches.
  package func requireAdministrator(to action: String, timeout: Interval) async throws(EncounterError) {
    let probe: Transaction = Transaction(
      success: [], failure: [.delete(KeyRange(prefix: Key("retention/holds/")), wantsPrevious: false)])
    do { _ = try await transaction(probe, options: WriteOptions(timeout: timeout)) } catch {
      guard error.code == .unauthorised else { throw EncounterError(reading: error) }
      throw EncounterError(.unauthorised, "only an administrator may \(action)")
    }
  }
}
