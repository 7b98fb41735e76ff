import QuartetBase
import QuartetModel

extension KeyValue {
  var json: JSONValue? { value.flatMap { try? JSONValue(parsing: $0.bytes) } }
}

extension Key {
  /// What stands behind the last slash.
  var lastPart: String? { part(fromEnd: 0) }

  func part(fromEnd count: Int) -> String? {
    let parts = String(decoding: bytes, as: UTF8.self).split(separator: "/", omittingEmptySubsequences: false)
    return parts.count > count ? String(parts[parts.count - 1 - count]) : nil
  }
}

extension Instant {
  init?(sortText: String) {
    guard let milliseconds = Int64(sortText) else { return nil }
    self.init(milliseconds: milliseconds)
  }
  init?(reverseSortText: String) {
    guard let reversed = Int64(reverseSortText) else { return nil }
    self.init(milliseconds: 999_999_999_999_999 - reversed)
  }
}
