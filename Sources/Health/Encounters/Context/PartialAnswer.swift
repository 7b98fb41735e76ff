public import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// A result that covers only the reachable nations.
public struct PartialAnswer<Value> {
  public var value: Value
  /// The nations that did not answer. Their resources are missing from `value`.
  public var silent: [Nation]
}

extension PartialAnswer: Sendable where Value: Sendable {}

extension StoreContext {
  package func despiteSilence<Value>(_ read: (StoreContext) async throws -> Value) async throws -> PartialAnswer<Value>
  {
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
}

extension PartialAnswer: Encodable where Value: Encodable {}
