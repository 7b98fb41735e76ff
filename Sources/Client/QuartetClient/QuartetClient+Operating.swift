package import QuartetBase
import QuartetClientCore
import QuartetModel
package import QuartetWire

/// Requests used by the administration commands.
extension QuartetClient {
  /// Returns the next page of a keyspace's changes from its leader. The page ends on a revision boundary.
  ///
  /// - Throws: `compacted` if changes after `query.after` may be gone.
  package func changes(of keyspace: String, _ query: ChangeQuery) async throws(QuartetError) -> Reply<ChangePage> {
    var query = query
    var whole = ChangePage(through: query.after, compacted: .zero)
    while true {
      let reply = try await perform(
        Call(.ask(.changes(keyspace: keyspace, query, .linearizable), of: .leader(keyspace))))
      guard case .changes(let page, _) = reply.body else { throw .unexpected(reply) }
      whole.rows += page.rows
      whole.compactions += page.compactions
      (whole.through, whole.compacted) = (page.through, page.compacted)
      whole.more = whole.more || page.more
      guard page.skip > 0 else { return Reply(whole, origin: Origin(reply.header)) }
      // The page ended inside a revision. Fetch only the rest of that revision.
      (query.after, query.skip, query.limit) = (page.through, page.skip, 0)
      query.through = Revision(page.through.rawValue + 1)
    }
  }

  /// Returns the status of the keyspace's leader. Unlike a request to a given address, this one can go through a relay.
  package func status(ofLeaderOf keyspace: String, timeout: Interval) async throws(QuartetError) -> NodeStatus {
    let reply = try await perform(Call(.ask(.status, of: .leader(keyspace)), timeout: timeout))
    guard case .status(let status) = reply.body else { throw .unexpected(reply) }
    return status
  }

  /// The identity of the keyspace's leader, which has the genesis record.
  package func identity(ofLeaderOf keyspace: String) async throws(QuartetError) -> NodeIdentity {
    let reply = try await perform(Call(.ask(.identity, of: .leader(keyspace))))
    guard case .identity(let identity) = reply.body else { throw .unexpected(reply) }
    return identity
  }

  /// Sends a request to a node's client address. It fails if another node is there.
  func ask(
    _ body: ClientRequest.Body, from node: ClusterMap.Node, timeout: Interval? = nil
  ) async throws(QuartetError) -> ClientReply {
    try Self.check(address: node.client)
    return try await perform(Call(.ask(body, of: .address(node.client, expecting: node)), timeout: timeout))
  }

  package func status(from node: ClusterMap.Node, timeout: Interval? = nil) async throws(QuartetError) -> NodeStatus {
    let reply = try await ask(.status, from: node, timeout: timeout)
    guard case .status(let status) = reply.body else { throw .unexpected(reply) }
    return status
  }

  package func identity(from node: ClusterMap.Node) async throws(QuartetError) -> NodeIdentity {
    let reply = try await ask(.identity, from: node)
    guard case .identity(let identity) = reply.body else { throw .unexpected(reply) }
    return identity
  }

  /// Asks a node to write its backups now. Poll the node's status to learn when they are written.
  package func requestImmediateBackup(from node: ClusterMap.Node, wantsBase: Bool) async throws(QuartetError) {
    let reply = try await ask(.backup(wantsBase: wantsBase), from: node)
    guard case .done = reply.body else { throw .unexpected(reply) }
  }

  /// Sends a request about a supplier's isolation to one node. Returns the hashes of the keys and certificate
  /// authorities that the supplier has presented to that node.
  package func send(
    _ cut: SupplierCut, to node: ClusterMap.Node, timeout: Interval
  ) async throws(QuartetError) -> [Digest] {
    let reply = try await ask(.cut(cut), from: node, timeout: timeout)
    guard case .cut(_, let keys) = reply.body else { throw .unexpected(reply) }
    return keys
  }
}
