/// A stream with a look-ahead.
final class PeekableStream: ImportStream {
  private let stream: any ImportStream
  private var ahead: [UInt8] = []

  init(_ stream: any ImportStream) { self.stream = stream }

  /// The next bytes, without consuming them; fewer at the end.
  func peek(_ count: Int) throws(ImportError) -> [UInt8] {
    while ahead.count < count, let chunk = try stream.next() { ahead += chunk }
    return Array(ahead.prefix(count))
  }

  func next() throws(ImportError) -> [UInt8]? {
    guard ahead.isEmpty else {
      defer { ahead = [] }
      return ahead
    }
    return try stream.next()
  }
}
