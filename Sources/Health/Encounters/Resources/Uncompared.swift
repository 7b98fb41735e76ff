/// A property that takes no part in its owner's equality or its description, so that adding it changes neither.
package struct Uncompared<Value: Sendable>: Hashable, Sendable, CustomStringConvertible {
  package var value: Value?

  package var description: String { "…" }

  package static func == (left: Self, right: Self) -> Bool { true }
  package func hash(into hasher: inout Hasher) {}
}
