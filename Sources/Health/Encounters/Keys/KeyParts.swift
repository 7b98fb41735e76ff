package import QuartetBase
package import QuartetModel

extension KeyValue {
  package var json: JSONValue? { value.flatMap { try? JSONValue(parsing: $0.bytes) } }

  /// Returns the resource that the row of a unit or a slot names, or nil if it names none of this type.
  func holder(_ type: String, at nation: Nation) -> ResourceID? {
    guard let holder = LocalReference(String(decoding: value?.bytes ?? [], as: UTF8.self)), holder.type == type else {
      return nil
    }
    return ResourceID(holder.id.text, at: nation)
  }
}

extension Key {
  /// The key's slash-separated components. It splits bytes, because a String would merge a slash with a following
  /// combining accent.
  package var parts: [String] {
    bytes.withUnsafeBufferPointer { bytes in
      var parts: [String] = []
      parts.reserveCapacity(6)
      var start = 0
      for end in 0...bytes.count where end == bytes.count || bytes[end] == UInt8(ascii: "/") {
        parts.append(bytes.text(in: start..<end))
        start = end + 1
      }
      return parts
    }
  }

  /// The component after the last slash.
  var lastPart: String? { part(fromEnd: 0) }

  func part(fromEnd count: Int) -> String? { parts.dropLast(count).last }

  /// Returns the resource whose type and id end the key, or nil if the key ends otherwise.
  func resource(at nation: Nation) -> ResourceName? {
    let parts = parts
    guard let id = parts.last.flatMap({ ResourceID($0, at: nation) }), let type = keyPart(parts.dropLast().last) else {
      return nil
    }
    return ResourceName(type: type, id: id)
  }
}

extension UnsafeBufferPointer<UInt8> {
  func text(in range: Range<Int>) -> String { String(decoding: Self(rebasing: self[range]), as: UTF8.self) }
}

extension Instant {
  init?(sortText: String) {
    guard let milliseconds = Int64(sortText) else { return nil }
    self.init(milliseconds: milliseconds)
  }
  init?(reverseSortText: String) {
    guard let reversed = Int64(reverseSortText), reversed >= 0 else { return nil }
    self.init(milliseconds: 999_999_999_999_999 - reversed)
  }
}
