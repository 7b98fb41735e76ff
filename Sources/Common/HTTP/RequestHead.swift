import QuartetBase

/// The request line and the header fields, read and judged: what body follows, and what happens to the connection.
struct RequestHead {
  enum Framing: Equatable {
    case length(Int)
    case chunked
  }

  var request: HTTPRequest
  var framing = Framing.length(0)
  var expectsContinue = false

  private static let methodBytesMax = 32

  /// - Parameter bytes: from the method to the empty line's end, every line ended by CR LF.
  init(_ bytes: Span<UInt8>, limits: HTTPLimits) throws(HTTPRefusal) {
    var lines = LineReader()
    guard let requestLine = lines.next(in: bytes) else { throw HTTPRefusal(.badRequest, "the request line is missing") }
    request = try Self.requestLine(bytes, requestLine)
    request.headers = try readFields(bytes, &lines, limits: limits)
    try judgeHost()
    try judgeFraming(limits)
    try judgeConnection()
  }

  private static func requestLine(_ bytes: Span<UInt8>, _ line: Range<Int>) throws(HTTPRefusal) -> HTTPRequest {
    let blank = UInt8(ascii: " ")
    guard let first = bytes.firstIndex(of: blank, in: line) else {
      throw HTTPRefusal(.badRequest, "the request line has no target")
    }
    guard let second = bytes.firstIndex(of: blank, in: first + 1..<line.upperBound) else {
      throw HTTPRefusal(.badRequest, "the request line has no version")
    }
    let isHTTP11 = try version(bytes, second + 1..<line.upperBound)
    let method = line.lowerBound..<first
    guard !method.isEmpty, method.count <= methodBytesMax, method.allSatisfy({ isTokenByte(bytes[$0]) }) else {
      throw HTTPRefusal(.badRequest, "the HTTP method is malformed")
    }
    let target = first + 1..<second
    guard !target.isEmpty, target.allSatisfy({ bytes[$0] > 0x20 && bytes[$0] < 0x7f && bytes[$0] != UInt8(ascii: "#") })
    else { throw HTTPRefusal(.badRequest, "the target is empty or has a character that must be encoded") }
    var request = HTTPRequest(method: HTTPMethod(bytes.text(method)), path: "")
    request.isHTTP11 = isHTTP11
    let path = try originForm(bytes, target, method: request.method)
    let mark = bytes.firstIndex(of: UInt8(ascii: "?"), in: path)
    request.path =
      path.isEmpty || path.lowerBound == mark ? "/" : bytes.text(path.lowerBound..<(mark ?? path.upperBound))
    request.query = mark.map { bytes.text($0 + 1..<path.upperBound) }
    return request
  }

  /// True for HTTP/1.1 and later 1.x, false for 1.0.
  private static func version(_ bytes: Span<UInt8>, _ range: Range<Int>) throws(HTTPRefusal) -> Bool {
    let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    guard range.count == 8, bytes.text(range.lowerBound..<range.lowerBound + 5) == "HTTP/",
      bytes[range.lowerBound + 6] == UInt8(ascii: "."), digits.contains(bytes[range.lowerBound + 5]),
      digits.contains(bytes[range.lowerBound + 7])
    else { throw HTTPRefusal(.badRequest, "the version is malformed") }
    guard bytes[range.lowerBound + 5] == UInt8(ascii: "1") else {
      throw HTTPRefusal(.versionNotSupported, "only HTTP/1.0 and HTTP/1.1 are served")
    }
    return bytes[range.lowerBound + 7] != UInt8(ascii: "0")
  }

  /// The part of the target that is path and query, for each form of RFC 9112 §3.2.
  private static func originForm(
    _ bytes: Span<UInt8>, _ target: Range<Int>, method: HTTPMethod
  ) throws(HTTPRefusal) -> Range<Int> {
    if bytes[target.lowerBound] == UInt8(ascii: "/") { return target }
    if target.count == 1, bytes[target.lowerBound] == UInt8(ascii: "*"), method == .options { return target }
    let scheme = lowercaseASCII(bytes.text(target.lowerBound..<min(target.lowerBound + 8, target.upperBound)))
    guard let skip = scheme.hasPrefix("http://") ? 7 : scheme == "https://" ? 8 : nil else {
      throw HTTPRefusal(.badRequest, "the target is neither a path nor an http address")
    }
    let authority = target.lowerBound + skip
    let end = (authority..<target.upperBound).first {
      bytes[$0] == UInt8(ascii: "/") || bytes[$0] == UInt8(ascii: "?")
    }
    guard authority < (end ?? target.upperBound) else { throw HTTPRefusal(.badRequest, "the target names no host") }
    return (end ?? target.upperBound)..<target.upperBound
  }

  /// Exactly one Host in HTTP/1.1 (RFC 9112 §3.2): two could be told apart differently by a proxy and by us.
  private func judgeHost() throws(HTTPRefusal) {
    let hosts = request.headers.values(of: "host")
    guard hosts.count <= 1 else { throw HTTPRefusal(.badRequest, "there is more than one Host") }
    guard let host = hosts.first else {
      if request.isHTTP11 { throw HTTPRefusal(.badRequest, "Host is missing") }
      return
    }
    let forbidden = " \t/\\?#@,<>\"".utf8
    guard !host.utf8.contains(where: { forbidden.contains($0) || $0 >= 0x80 }) else {
      throw HTTPRefusal(.badRequest, "Host is malformed")
    }
  }

  /// RFC 9112 §6.3, stricter where leniency is what request smuggling lives on.
  private mutating func judgeFraming(_ limits: HTTPLimits) throws(HTTPRefusal) {
    let lengths = request.headers.values(of: "content-length")
    let codings = request.headers.values(of: "transfer-encoding")
    if !codings.isEmpty {
      guard lengths.isEmpty else {
        throw HTTPRefusal(.badRequest, "Content-Length and Transfer-Encoding cannot be used together")
      }
      guard request.isHTTP11 else { throw HTTPRefusal(.badRequest, "HTTP/1.0 does not support Transfer-Encoding") }
      guard codings.count == 1 else { throw HTTPRefusal(.badRequest, "there is more than one Transfer-Encoding") }
      guard lowercaseASCII(codings[0]) == "chunked" else {
        throw HTTPRefusal(.notImplemented, "only 'Transfer-Encoding: chunked' is supported")
      }
      framing = .chunked
      return
    }
    guard let length = lengths.first else { return }
    guard lengths.count == 1 else { throw HTTPRefusal(.badRequest, "there is more than one Content-Length") }
    guard !length.isEmpty, length.utf8.allSatisfy({ $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }) else {
      throw HTTPRefusal(.badRequest, "Content-Length is not a number")
    }
    guard let count = Int(length), count <= limits.bodyBytesMax else {
      throw limits.longBody
    }
    framing = .length(count)
  }

  private mutating func judgeConnection() throws(HTTPRefusal) {
    let tokens = request.headers.tokens(of: "connection")
    request.keepsAlive = !tokens.contains("close") && (request.isHTTP11 || tokens.contains("keep-alive"))
    guard request.isHTTP11, let expectation = request.headers["expect"] else { return }
    guard lowercaseASCII(expectation) == "100-continue" else {
      throw HTTPRefusal(.expectationFailed, "only 'Expect: 100-continue' is supported")
    }
    expectsContinue = framing != .length(0)
  }
}

/// Reads field lines until the empty line (RFC 9112 §5), for headers and trailers alike.
func readFields(
  _ bytes: Span<UInt8>, _ lines: inout LineReader, limits: HTTPLimits
) throws(HTTPRefusal) -> HTTPHeaders {
  var headers = HTTPHeaders()
  while let line = lines.next(in: bytes), !line.isEmpty {
    guard headers.count < limits.headerCountMax else { throw limits.manyFields }
    guard !isBlank(bytes[line.lowerBound]) else {
      throw HTTPRefusal(.badRequest, "a header field is folded or begins with a blank")
    }
    guard let colon = bytes.firstIndex(of: UInt8(ascii: ":"), in: line) else {
      throw HTTPRefusal(.badRequest, "a header field has no colon")
    }
    // This also refuses a blank before the colon, which readers have understood in different ways.
    let name = line.lowerBound..<colon
    guard !name.isEmpty, name.allSatisfy({ isTokenByte(bytes[$0]) }) else {
      throw HTTPRefusal(.badRequest, "the name of a header field is malformed")
    }
    var value = colon + 1..<line.upperBound
    guard value.allSatisfy({ isFieldValueByte(bytes[$0]) }) else {
      throw HTTPRefusal(.badRequest, "a header field has a control character")
    }
    while let first = value.first, isBlank(bytes[first]) { value = value.dropFirst() }
    while let last = value.last, isBlank(bytes[last]) { value = value.dropLast() }
    let parsed = field(lowercaseASCII(bytes.text(name)), bytes, value)
    guard !CombiningMarks.areExcessive(in: parsed.value) else {
      throw HTTPRefusal(
        .badRequest, "a header field has too many combining marks in a row", limit: CombiningMarks.runMax)
    }
    headers.append(parsed: parsed)
  }
  return headers
}

/// Bytes above 0x7F are opaque to HTTP (RFC 9110 §5.5), so none of them refuses a request here.
private func field(_ name: String, _ bytes: Span<UInt8>, _ value: Range<Int>) -> HTTPHeaders.Field {
  if let text = bytes.validText(value) { return HTTPHeaders.Field(name: name, value: text) }
  let original = value.map { bytes[$0] }
  return HTTPHeaders.Field(name: name, value: TypedText.latin1(original), original: original)
}

/// Cuts bytes of which every line ends with CR LF into lines.
struct LineReader {
  private var position = 0

  /// The next line without its end, or nil.
  mutating func next(in bytes: Span<UInt8>) -> Range<Int>? {
    guard position < bytes.count, let end = bytes.firstIndex(of: UInt8(ascii: "\n"), in: position + 1..<bytes.count)
    else { return nil }
    defer { position = end + 1 }
    return position..<end - 1
  }
}

extension Span where Element == UInt8 {
  func firstIndex(of byte: UInt8, in range: Range<Int>) -> Int? {
    for index in range where self[index] == byte { return index }
    return nil
  }

  /// The range from `start` to the next `separator`, or to the end.
  func range(from start: Int, upTo separator: Unicode.Scalar) -> Range<Int> {
    start..<(firstIndex(of: UInt8(ascii: separator), in: start..<count) ?? count)
  }

  /// The bytes as text; what is not UTF-8 becomes the replacement character.
  func text(_ range: Range<Int>) -> String {
    extracting(range).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
  }

  func validText(_ range: Range<Int>) -> String? {
    // The validating initialiser is not specialised, and is much slower.
    if range.allSatisfy({ self[$0] < 0x80 }) { return text(range) }
    return extracting(range).withUnsafeBufferPointer { String(validating: $0, as: UTF8.self) }
  }
}
