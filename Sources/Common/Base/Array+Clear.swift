extension Array {
  /// Removes all elements and keeps the memory. Event loops do this to many arrays in each iteration. Most of those are
  /// empty already, and `removeAll` is not free even then.
  @inlinable
  package mutating func clear() { if !isEmpty { removeAll(keepingCapacity: true) } }
}
