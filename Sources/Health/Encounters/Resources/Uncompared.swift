/// Wraps a property to exclude its value from the containing type's equality, hash and description.
package struct Uncompared<Value: Sendable>: Hashable, Sendable, CustomStringConvertible {
  package var value: Value?

  package var description: String { "…" }

  package static func == (left: Self, right: Self) -> Bool { true }
  package func hash(into hasher: inout Hasher) {}
}
