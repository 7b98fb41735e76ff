internal import QuartetBase
package import QuartetModel

/// Collects the rows of one reply, up to a size limit. The first row is always accepted, because a single row fits in
/// any frame.
package struct AnswerPage: Hashable, Sendable {
  package private(set) var bytes = 0
  package private(set) var isEmpty = true
  /// The rows collected by ``add(_:)``.
  package private(set) var result = RangeResult(items: [], more: false, count: 0)

  package init() {}

  /// Counts an existing row, and includes it in the result if it and all earlier rows fit.
  package mutating func add<Failure: Error>(_ item: () throws(Failure) -> KeyValue) throws(Failure) {
    result.count? += 1
    guard !result.more else { return }
    let item = try item()
    if takes(item, bytesMax: Limits.readBytesMax) { result.items.append(item) } else { result.more = true }
  }

  /// Adds the row's size to the total and returns true, or returns false if the row does not fit.
  package mutating func takes(_ item: KeyValue, bytesMax: Int = Limits.rangeBytesMax) -> Bool {
    let size = item.key.bytes.count + (item.value?.bytes.count ?? 0)
    guard isEmpty || bytes + size <= bytesMax else { return false }
    bytes += size
    isEmpty = false
    return true
  }
}
