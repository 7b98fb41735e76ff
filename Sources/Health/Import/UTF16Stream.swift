/// Converts UTF-16, which PowerShell and Notepad write, to UTF-8. A truncated code unit or an unpaired surrogate
/// becomes an invalid UTF-8 byte, so that the JSON parser rejects the text.
final class UTF16Stream: ImportStream {
  enum ByteOrder: Hashable {
    case littleEndian
    case bigEndian
  }

  private let stream: any ImportStream
  private let order: ByteOrder
  /// The pending first byte of a code unit, and the pending lead surrogate. Either may carry over to the next chunk.
  private var half: UInt8?
  private var surrogate: UInt16?

  private static let invalid: UInt8 = 0xFF

  init(_ stream: any ImportStream, _ order: ByteOrder) {
    self.stream = stream
    self.order = order
  }

  /// Detects the byte order from the byte order mark, or from the zero byte of the first character, which is ASCII in
  /// JSON. Returns nil if the text is not UTF-16.
  static func order(of start: [UInt8]) -> ByteOrder? {
    guard start.count >= 2 else { return nil }
    switch (start[0], start[1]) {
    case (0xFF, 0xFE): return .littleEndian
    case (0xFE, 0xFF): return .bigEndian
    case (1..., 0): return .littleEndian
    case (0, 1...): return .bigEndian
    default: return nil
    }
  }

  func next() throws(ImportError) -> [UInt8]? {
    var text: [UInt8] = []
    while text.isEmpty {
      guard let part = try stream.next() else {
        let isCut = half != nil || surrogate != nil
        (half, surrogate) = (nil, nil)
        return isCut ? [Self.invalid] : nil
      }
      text.reserveCapacity(part.count)
      var position = 0
      while position < part.count {
        if half == nil, surrogate == nil { position = takeASCII(part, from: position, &text) }
        if position < part.count { take(part[position], &text) }
        position += 1
      }
    }
    return text
  }

  /// Converts a run of ASCII characters in bulk, and returns where it ends. The byte-by-byte path is slow in debug
  /// builds.
  private func takeASCII(_ part: [UInt8], from start: Int, _ text: inout [UInt8]) -> Int {
    let (low, high, last) = order == .littleEndian ? (0, 1, part.count - 1) : (1, 0, part.count - 1)
    var position = start
    part.withUnsafeBufferPointer { part in
      guard let bytes = part.baseAddress else { return }
      while position < last, bytes[position + high] == 0, bytes[position + low] < 0x80 { position += 2 }
      let count = (position - start) / 2
      text += [UInt8](unsafeUninitializedCapacity: count) { buffer, done in
        guard let ascii = buffer.baseAddress else { return }
        while done < count {
          ascii[done] = bytes[start + 2 * done + low]
          done += 1
        }
      }
    }
    return position
  }

  private func take(_ byte: UInt8, _ text: inout [UInt8]) {
    guard let first = half else {
      half = byte
      return
    }
    half = nil
    let unit = order == .littleEndian ? UInt16(byte) << 8 | UInt16(first) : UInt16(first) << 8 | UInt16(byte)
    if let high = surrogate {
      surrogate = nil
      if UTF16.isTrailSurrogate(unit) {
        return append(0x1_0000 + (UInt32(high) - 0xD800) << 10 + UInt32(unit) - 0xDC00, &text)
      }
      text.append(Self.invalid)
    }
    if UTF16.isLeadSurrogate(unit) { surrogate = unit } else { append(UInt32(unit), &text) }
  }

  private func append(_ code: UInt32, _ text: inout [UInt8]) {
    if code < 0x80 { return text.append(UInt8(code)) }
    guard let bytes = Unicode.Scalar(code).flatMap(UTF8.encode) else { return text.append(Self.invalid) }
    text.append(contentsOf: bytes)
  }
}
