internal import QuartetBase
package import QuartetModel

/// Rows of one answer, up to a number of bytes. One row is always given: it alone is below every bound on a
/// frame.
package struct AnswerPage {
  package private(set) var bytes = 0
  package private(set) var isEmpty = true
  /// What ``add(_:)`` was given.
  package private(set) var result = RangeResult(items: [], more: false, count: 0)

  package init() {}

  /// Counts a row that is there, and shows it if those before it were shown and it fits.
  package mutating func add<Failure: Error>(_ item: () throws(Failure) -> KeyValue) throws(Failure) {
    result.count += 1
    guard !result.more else { return }
    let item = try item()
    if takes(item, bytesMax: Limits.readBytesMax) { result.items.append(item) } else { result.more = true }
  }

  /// Whether the row still fits; then it counts.
  package mutating func takes(_ item: KeyValue, bytesMax: Int = Limits.rangeBytesMax) -> Bool {
    let size = item.key.bytes.count + (item.value?.bytes.count ?? 0)
    guard isEmpty || bytes + size <= bytesMax else { return false }
    bytes += size
    isEmpty = false
    return true
  }
}
