import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetRights
import QuartetWire

/// The server sends requests to the cluster with its own certificate, so the cluster cannot check the caller. The
/// server checks each read and write itself.
extension AuthenticatedCaller: RequestPermissions {
  var principal: Principal? { caller.principal }

  func require(_ query: ReadRequest.Query, in keyspace: String) throws(QuartetError) {
    if !query.isOfArchiveMarkers { try require(.read(query), in: keyspace) }
  }

  func admit(_ command: CommandBody, in keyspace: String, options: WriteOptions) async throws(QuartetError)
    -> WriteOptions
  {
    try require(.write(command.withoutSourceIDs), in: keyspace)
    try await writeQuota?.admit(command, of: caller.principal)
    var options = options
    // The actor is not encrypted, so nodes get only the hash of an OpenID Connect account.
    options.actor = caller.actor(claiming: signIn == nil ? options.actor.principal : "")
    return options
  }

  private func require(_ act: AccessRules.Act, in keyspace: String) throws(QuartetError) {
    guard let refusal = refusal(of: act, in: keyspace) else { return }
    throw QuartetError(code: .unauthorised, outcome: .notApplied, message: refusal.message)
  }
}

extension CommandBody {
  /// The part of the command that the caller needs permission for. It omits writes to the index that maps the ids of
  /// callers' own systems (source ids) to stored ids. The server adds those writes itself, so the caller only needs
  /// permission for the rest of the transaction.
  fileprivate var withoutSourceIDs: CommandBody {
    guard case .transaction(var transaction) = self else { return self }
    transaction.success.removeAll { if case .put(let key, _, _) = $0 { key.isOfSourceID } else { false } }
    return transaction.success.isEmpty ? self : .transaction(transaction)
  }
}

extension ReadRequest.Query {
  /// True if this reads only the archive horizon, or the reservations of archived ids. Such a read needs no permission.
  /// Any caller's search may have to warn of archived entries, and any caller's write may refer to one.
  fileprivate var isOfArchiveMarkers: Bool {
    guard case .rows(let keys, .zero) = self else { return false }
    return !keys.isEmpty && keys.allSatisfy { $0 == Keys.archiveHorizon || Keys.archivedIDs.contains($0) }
  }
}
