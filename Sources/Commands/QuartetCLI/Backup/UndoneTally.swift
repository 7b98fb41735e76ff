import QuartetBase
import QuartetEncounters
import QuartetModel

/// Counts the requests that were carried out after the point of a restore, and passes them on to the list.
final class UndoneTally {
  /// It is nil for a plan.
  private let list: UndoneList?
  private(set) var requests: Int = 0
  /// How many of them have had each effect outside the store.
  private(set) var effects: [UndoneOperation.Effect: Int] = [:]

  init(list: UndoneList?) { self.list = list }

  /// Takes the rows of one revision. Returns the row that keeps their operation from running again.
  func add(_ keyspace: String, _ rows: [StateRow]) throws -> (key: Key, value: Value)? {
    guard let nation = Nation(keyspace) else { return nil }
    try list?.keepDetails(rows, of: nation)
    guard let operation = UndoneOperation(rows, in: nation) else { return nil }

    requests += 1
    for effect in operation.effects { effects[effect, default: 0] += 1 }
    try list?.add(operation, in: nation, firstRow: rows[0])
    return operation.marker
  }

  /// Takes a plain write that had a request id.
  func add(_ keyspace: String, _ request: Identifier, _ revision: Revision) throws {
    requests += 1
    try list?.add(plainWrite: request, in: keyspace, at: revision)
  }
}
