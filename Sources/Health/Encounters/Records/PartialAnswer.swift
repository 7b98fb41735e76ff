public import QuartetBase
public import QuartetClient
public import QuartetModel
public import QuartetWire

/// What the nations that answered know.
public struct PartialAnswer<Value> {
  public var value: Value
  /// The nations that did not answer. What is at home there is missing from `value`.
  public var silent: [Nation]
}

extension PartialAnswer: Sendable where Value: Sendable {}

extension EncounterStore {
  /// Answers although some nations are silent: `read` gets a store in which their keyspaces are empty.
  ///
  /// - Throws: `unavailable` if no nation answers, or if what `read` does not find may be in a silent one.
  public func despiteSilence<Value>(
    timeout: Interval = .seconds(5),
    _ read: (EncounterStore<AnsweringKeyspace<Store>>) async throws -> Value
  ) async throws -> PartialAnswer<Value> {
    // A silent nation must leave time to ask the others.
    let silent = try await silentNations(within: min(timeout / 2, .seconds(3)))
    do {
      return PartialAnswer(value: try await read(without(silent)), silent: silent)
    } catch let error as EncounterError where error.code == .notFound && !silent.isEmpty {
      let names = silent.map { "'\($0)'" }.joined(separator: " and ")
      throw EncounterError(
        .unavailable, "\(names) did not answer, and it was not found elsewhere: ask again", about: error.about)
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
  /// - Parameter lastKnown: those of them that answer with a single node's old state instead.
  package func without(_ silent: [Nation], lastKnown: [Nation] = []) -> EncounterStore<AnsweringKeyspace<Store>> {
    over { nation, store in
      AnsweringKeyspace(
        store: store, isSilent: silent.contains(nation),
        lastKnown: lastKnown.contains(nation) ? LastKnownKeyspace(store, maxAge: AbsenceWatch.staleAgeMax) : nil)
    }
  }
}

/// A keyspace for reading, which is empty if its nation is silent.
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
    throw QuartetError(code: .unsupported, outcome: .notApplied, message: "a partial view takes no writes")
  }
}
