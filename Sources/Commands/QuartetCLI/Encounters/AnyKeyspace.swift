import QuartetBase
import QuartetModel
import QuartetClient
import QuartetWire

/// Any keyspace, so that one table of commands serves a cluster and the tests' keyspaces in memory.
struct AnyKeyspace: ChangeSource {
  private let store: any KeyValueStore
  private let warning: SealWarning?

  init(_ store: any KeyValueStore, warning: SealWarning? = nil) {
    self.store = store
    self.warning = warning
  }

  var name: String { store.name }

  func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try await store.read(query, options: options)
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await store.readStale(query, within: bound, options: options)
  }

  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    guard let source = store as? any ChangeSource else {
      throw QuartetError(code: .unsupported, outcome: .notApplied, message: "this view of the keyspace cannot be watched")
    }
    return try await source.changes(query, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    warning?.give(before: command)
    return try await store.write(command, options: options)
  }
}
