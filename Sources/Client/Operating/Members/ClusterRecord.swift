package import QuartetAdministration
import QuartetBase
package import QuartetClient
import QuartetModel
package import QuartetWire

/// What a command reads before it writes control rows.
package struct ClusterRecord {
  package let rows: ControlRows
  package let genesis: Genesis
  package let view: ClusterView

  package init(_ client: QuartetClient, _ file: ClusterFile) async throws {
    let read: Reply<RangeResult>
    do {
      read = try await client.keyspace(ControlKey.keyspace).range(RangeQuery(range: ControlKey.range))
    } catch {
      // The last refusal may be that of a blank node, which says nothing of the cause.
      guard error.isTemporary else { throw error }
      let view = await ClusterView.ask(client, file)
      guard view.isAnswered, !view.writesPossible else { throw error }
      throw OperatingError(
        .unavailable, error.code.name, "nothing was changed: this needs a working majority. \(view.summary)")
    }
    guard !read.value.more else {
      throw OperatingError.refused("there are too many keys under 'c/' in keyspace 'system': move your own elsewhere")
    }
    do { rows = try ControlRows(read.value.items) } catch {
      throw OperatingError.refused("\(error); correct it with 'quartet kv put --keyspace system'")
    }
    // The file may name only some of the founders.
    var file = file
    for node in try await client.cluster().nodes where file.node(node.name) == nil {
      file.nodes.append(ClusterFile.Node(node))
    }
    var view = await ClusterView.ask(client, file)
    // An election, a transfer or a restart is no reason to refuse a command.
    for _ in 0..<5 where Self.isUnsettled(view) {
      try await Task.sleep(nanoseconds: 400_000_000)
      view = await ClusterView.ask(client, file)
    }
    self.view = view
    guard let member = view.nodes.first(where: { $0.status?.cluster == read.origin.cluster }) else {
      throw OperatingError(.unavailable, "unavailable", "no node tells its status; try again")
    }
    genesis = try Genesis(decoding: try await client.identity(at: member.file.client).genesis)
  }

  private static func isUnsettled(_ view: ClusterView) -> Bool {
    view.keyspaces.contains { keyspace in
      keyspace.leader == nil
        || keyspace.voters.subtracting(keyspace.working).contains {
          keyspace.replica($0) != nil && view.revoked[$0] == nil
        }
    }
  }

  /// Nodes whose program knows nothing of control rows.
  var outdated: [String] { view.nodes.filter { $0.status != nil && $0.status?.detail == nil }.map(\.file.name) }

  /// Writes `changes` unless the rows have changed since they were read.
  package func write(_ changes: [ControlRows.Change], _ client: QuartetClient) async throws -> Revision {
    guard outdated.isEmpty else {
      throw OperatingError.refused(
        "upgrade \(WriteProblem.list(outdated)) first: the program there is too old for this")
    }
    let written = try await client.keyspace(ControlKey.keyspace).transaction(
      rows.transaction(changes), options: .control)
    guard written.value.succeeded else {
      throw OperatingError(
        .notApplied, "conflict", "another change was recorded meanwhile; look at 'quartet cluster status' and repeat")
    }
    return written.revision
  }
}

extension WriteOptions {
  /// For control rows: without a session, because a stolen key of a service could use up all sessions of `system`.
  package static let control = WriteOptions(resending: .once)
}
