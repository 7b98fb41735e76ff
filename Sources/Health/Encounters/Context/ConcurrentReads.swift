import QuartetBase

// Reads that do not depend on each other are sent together, because each round trip between nations takes 10 to 30 ms.

extension Set where Element: Sendable {
  /// Maps the elements concurrently and omits nil results. Concurrency is limited, so that a large set does not starve
  /// other requests.
  func results<Value: Sendable>(atOnce concurrencyMax: Int = 16, of work: @escaping @Sendable (Element) async -> Value?)
    async -> [Element: Value]
  {
    await withTaskGroup(of: (Element, Value?).self) { group in
      var results: [Element: Value] = [:]
      for (count, element) in enumerated() {
        if count >= concurrencyMax, let done = await group.next() { results[done.0] = done.1 }
        group.addTask { (element, await work(element)) }
      }
      return await group.reduce(into: results) { $0[$1.0] = $1.1 }
    }
  }
}

extension Array where Element: Hashable & Sendable {
  /// Maps the elements concurrently, and returns the values or the error of the earliest element that fails.
  func concurrentMap<Value: Sendable>(_ work: @escaping @Sendable (Element) async throws(EncounterError) -> Value)
    async -> Result<[Value], EncounterError>
  {
    let results = await Set(self).results { element in
      await outcome { () async throws(EncounterError) in try await work(element) }
    }
    return Result { () throws(EncounterError) in
      try compactMap { results[$0] }.map { result throws(EncounterError) in try result.get() }
    }
  }
}

/// Returns the result of `work`. An `async let` needs this, because it would lose the error's type.
///
/// Await all results before throwing one's error. Leaving early cancels the other reads, and a server would report such
/// a cancelled read as the cause.
func outcome<Value, Failure>(of work: () async throws(Failure) -> Value) async -> Result<Value, Failure> {
  do { return .success(try await work()) } catch { return .failure(error) }
}

/// The keys of one request. They are of one type, because a node refuses all of them if the caller may not read one.
struct RowBatch: Hashable, Sendable {
  /// How many batches a query sends at once.
  static let atOnce: Int = 32

  let nation: Nation
  let type: String
  let keys: [Key]

  static func all(_ keys: [Key], type: String, of nation: Nation) -> [RowBatch] {
    stride(from: 0, to: keys.count, by: Limits.readKeysMax).map {
      RowBatch(nation: nation, type: type, keys: Array(keys[$0...].prefix(Limits.readKeysMax)))
    }
  }
}
