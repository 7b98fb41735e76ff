import Glibc

/// Searches over buffers that may hold megabytes. They use raw pointers, so that they are fast in debug builds too.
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

  /// Skips bytes up to the value `highest`, which by default means whitespace and control characters.
  /// - Returns: the index after the skipped bytes, the number of line feeds skipped, and the index after the last line
  ///   feed.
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
