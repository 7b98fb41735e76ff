import QuartetBase
import QuartetClientCore
public import QuartetModel
public import QuartetWire

/// One keyspace of a cluster, over a ``QuartetClient``.
///
/// Its reads, writes and transactions are listed under ``KeyValueStore``, and its watches and locks under ``ChangeSource``.
public struct Keyspace: KeyValueStore {
  public let name: String
  let client: QuartetClient
  package var usesTLS: Bool { client.usesTLS }
  package var reporter: EventReporter? { client.reporter }

  init(client: QuartetClient, name: String) {
    self.client = client
    self.name = name
  }

  public func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    let reply = try await perform(query, .linearizable, options)
    guard case .read(let result) = reply.body, result.staleness == nil else { throw .unexpected(reply) }
    return Reply(result.value, origin: origin(of: reply))
  }

  public func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    let consistency = ReadConsistency.stale(maxAge: bound.maxAge, notBefore: bound.notBefore)
    let reply = try await perform(query, consistency, options)
    guard case .read(let result) = reply.body, let staleness = result.staleness else { throw .unexpected(reply) }
    return StaleReply(
      result.value, origin: origin(of: reply), age: staleness.age, isAgeLeast: staleness.isLeast)
  }

  private func perform(
    _ query: ReadRequest.Query, _ consistency: ReadConsistency, _ options: ReadOptions
  ) async throws(QuartetError) -> ClientReply {
    var request = ReadRequest(consistency: consistency, query: query)
    request.forwardedFor = options.forwardedFor
    let call = Call(.read(keyspace: name, request, node: options.node), timeout: options.timeout)
    do {
      try query.validate()
    } catch {
      throw client.refusing(call, QuartetError(error))
    }
    return try await client.perform(call)
  }

  public func write(
    _ command: CommandBody, options: WriteOptions
  ) async throws(QuartetError) -> Reply<CommandResult> {
    let write = Write(
      command, request: options.request, keepFor: options.keepFor, actor: options.actor,
      correlation: options.correlation, resending: options.resending == .once ? .once : .inSession)
    let call = Call(.write(keyspace: name, write), timeout: options.timeout)
    do { try options.check(command, in: name) } catch { throw client.refusing(call, error) }
    do {
      try write.validate()
    } catch {
      throw client.refusing(call, QuartetError(error))
    }
    let reply = try await client.perform(call, mayBeRepeat: !options.request.isZero && !options.isNew)
    guard case .applied(let bytes, let logTime) = reply.body else {
      throw .malformed("the response type does not match the command", outcome: .unknown, node: reply.header.node)
    }
    let result: CommandResult
    do {
      result = try CommandResult(bytes: bytes)
    } catch {
      throw .malformed("the result cannot be read: \(error)", outcome: .applied, node: reply.header.node)
    }
    return Reply(result, origin: origin(of: reply), logTime: logTime)
  }

  private func origin(of reply: ClientReply) -> Origin {
    var origin = Origin(reply.header)
    origin.isOverTLS = usesTLS
    return origin
  }
}

extension ReadRequest.Query {
  /// What a node would refuse whatever it holds.
  fileprivate func validate() throws(CommandInvalid) {
    switch self {
    case .range(let query): try query.validate()
    case .history(let key, _, let limit):
      try RangeQuery(range: KeyRange(only: key), limit: limit).validate()
    case .rows(let keys, _): for key in keys { try RangeQuery(range: KeyRange(only: key)).validate() }
    case .outcome, .sessionOutcome: break
    }
  }
}
