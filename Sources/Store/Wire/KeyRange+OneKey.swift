package import QuartetBase

extension KeyRange {
  /// Whether it ends at the successor of its first key. This allocates nothing.
  package var isOneKey: Bool {
    guard let end, end.bytes.count == start.bytes.count + 1 else { return false }
    return end.bytes.last == 0 && end.bytes.starts(with: start.bytes)
  }
}
