public import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire
import Synchronization

/// The result of stale reads, which individual nodes answered from their local state. It may be out of date.
public struct LastKnown<Value> {
  public var staleValue: Value
  /// The age of the oldest part of the answer.
  public var age: Interval
  /// True if the data may be even older than `age`, because a node that answered could not reach a leader.
  public var isAgeLeast: Bool
  /// The names of the nodes that answered, sorted.
  public var nodes: [String]
}

extension LastKnown: Sendable where Value: Sendable {}

extension String {
  /// The text, marked as stale. The marker is a prefix, so that a narrow column does not truncate it.
  package var markedAsLastKnown: String { "last known: " + self }
}

extension StoreContext {
  package func lastKnown<Value>(maxAge: Interval, _ read: (StoreContext) async throws -> Value) async rethrows
    -> LastKnown<Value>
  {
    let log = GapLog(within: gaps)
    return log.dating(try await read(logging(to: log).readingStale(Nation.allCases, maxAge: maxAge)))
  }
}
