import Glibc

/// Searches that may cover megabytes. They stay quick in builds without optimisation.
extension [UInt8] {
  /// The position of the next line feed.
  func lineEnd(from start: Int) -> Int? {
    withUnsafeBytes { bytes in
      guard start < bytes.count, let base = bytes.baseAddress,
        let found = memchr(base + start, 0x0A, bytes.count - start)
      else { return nil }
      return UnsafeRawPointer(found) - base
    }
  }

  /// Passes over bytes that are no greater than `highest`: by default blanks and control characters.
  ///
  /// - Returns: where they end, how many line feeds are among them, and where the line after the last of these starts.
  func endOfRun(from start: Int, upTo highest: UInt8 = 0x20) -> (end: Int, lines: Int, lineStart: Int) {
    withUnsafeBufferPointer { buffer in
      var (end, lines, lineStart) = (start, 0, start)
      let count = buffer.count
      guard let bytes = buffer.baseAddress else { return (end, lines, lineStart) }
      while end < count, bytes[end] <= highest {
        if bytes[end] == 0x0A {
          lines += 1
          lineStart = end + 1
        }
        end += 1
      }
      return (end, lines, lineStart)
    }
  }

  var isBlank: Bool { endOfRun(from: 0).end == count }
}
