/// Splits a stream into lines, without their line feeds.
struct LineReader {
  struct Line {
    /// The line number, starting at 1.
    var number: Int
    /// Nil when it is longer than ``ImportLimits/textBytesMax``.
    var bytes: [UInt8]?
  }

  private let stream: TextStream
  private var buffer: [UInt8] = []
  private var position = 0
  private var number = 0
  private var isAtEnd = false

  init(_ stream: TextStream) { self.stream = stream }

  /// The next line that is not blank.
  mutating func next() throws(ImportError) -> Line? {
    while let line = try nextRawLine() {
      if line.bytes?.isBlank ?? false { continue }
      return line
    }
    return nil
  }

  private mutating func nextRawLine() throws(ImportError) -> Line? {
    let blank = buffer.endOfRun(from: position)
    number += blank.lines
    position = blank.lineStart
    var searched = position
    var isOversize = false
    while true {
      if let end = buffer.lineEnd(from: searched) {
        number += 1
        let bytes = buffer[position..<end]
        position = end + 1
        return Line(number: number, bytes: isOversize ? nil : Array(bytes))
      }
      if isAtEnd {
        guard position < buffer.count || isOversize else { return nil }
        number += 1
        let bytes = buffer[position...]
        position = buffer.count
        return Line(number: number, bytes: isOversize ? nil : Array(bytes))
      }
      if buffer.count - position > ImportLimits.textBytesMax {
        isOversize = true
        position = buffer.count
      }
      buffer.removeFirst(position)
      position = 0
      searched = buffer.count
      if let chunk = try stream.next() { buffer += chunk } else { isAtEnd = true }
    }
  }
}
