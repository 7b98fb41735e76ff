package import QuartetBase

extension KeyRange {
  /// Whether the range covers exactly one key, so that `end` is the successor of `start`. The check does not allocate.
  package var isOneKey: Bool {
    guard let end, end.bytes.count == start.bytes.count + 1 else { return false }
    return end.bytes.last == 0 && end.bytes.starts(with: start.bytes)
  }
}
