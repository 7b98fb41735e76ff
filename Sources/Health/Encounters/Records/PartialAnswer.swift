public import QuartetBase
public import QuartetClient
public import QuartetModel
public import QuartetWire

/// A result that covers only the reachable nations.
public struct PartialAnswer<Value> {
  public var value: Value
  /// The nations that did not answer. Their resources are missing from `value`.
  public var silent: [Nation]
}

extension PartialAnswer: Sendable where Value: Sendable {}

extension EncounterStore {
  /// Runs `read` even if some nations are unreachable. `read` gets a store in which their keyspaces appear empty.
  /// - Throws: `unavailable` if no nation answers, or if `read` fails to find something that may be in an unreachable
  ///   nation.
  public func despiteSilence<Value>(
    timeout: Interval = .seconds(5),
    _ read: (EncounterStore<AnsweringKeyspace<Store>>) async throws -> Value
  ) async throws -> PartialAnswer<Value> {
    // Probe for at most half the timeout, so that an unreachable nation leaves time to read from the others.
    let silent = try await silentNations(within: min(timeout / 2, .seconds(3)))
    do {
      return PartialAnswer(value: try await read(without(silent)), silent: silent)
    } catch let error as EncounterError where error.code == .notFound && !silent.isEmpty {
      let names = silent.map { "'\($0)'" }.joined(separator: " and ")
      throw EncounterError(
        .unavailable, "\(names) did not answer, and the resource was not found in the other nations: try again",
        about: error.about)
    }
  }

  /// - Throws: `unavailable` if no nation answers.
  package func silentNations(within patience: Interval) async throws(EncounterError) -> [Nation] {
    try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.get(Keys.indexKeys, options: ReadOptions(timeout: patience)).revision
    }.silent.map(\.nation)
  }

  /// Returns a store for reading in which the keyspaces of these nations are empty.
  ///
  /// - Parameter lastKnown: nations among `silent` that are served by stale reads instead of appearing empty.
  package func without(_ silent: [Nation], lastKnown: [Nation] = []) -> EncounterStore<AnsweringKeyspace<Store>> {
    over { nation, store in
      AnsweringKeyspace(
        store: store, isSilent: silent.contains(nation),
        lastKnown: lastKnown.contains(nation) ? LastKnownKeyspace(store, maxAge: AbsenceWatch.staleAgeMax) : nil)
    }
  }
}

/// A read-only view of a keyspace that appears empty if its nation is unreachable.
public struct AnsweringKeyspace<Store: KeyValueStore>: KeyValueStore {
  fileprivate let store: Store
  fileprivate let isSilent: Bool
  fileprivate let lastKnown: LastKnownKeyspace<Store>?

  public var name: String { store.name }

  public func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    if let lastKnown { return try await lastKnown.read(query, options: options) }
    guard isSilent else { return try await store.read(query, options: options) }
    return Reply(
      .range(RangeResult(items: [], more: false, count: 0)),
      origin: Origin(keyspace: name, revision: .zero, node: "", nation: "", cluster: .zero, term: 0))
  }

  public func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try await store.readStale(query, within: bound, options: options)
  }

  public func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    throw QuartetError(
      code: .unsupported, outcome: .notApplied, message: "a view that omits unreachable nations is read-only")
  }
}
