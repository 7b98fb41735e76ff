import QuartetBase
public import QuartetNetwork

/// A request that has arrived whole.
public struct HTTPRequest: Sendable {
  public var method: HTTPMethod
  /// The path as sent, percent-encoded, beginning with `/`; `*` for OPTIONS of the whole server.
  public var path: String
  /// What follows the `?`, as sent; nil without one.
  public var query: String?
  public var headers: HTTPHeaders
  public var body: [UInt8]
  /// Fields after a chunked body. They are never mixed into ``headers`` (RFC 9110 §6.5.1).
  public var trailers = HTTPHeaders()
  /// False for HTTP/1.0.
  public var isHTTP11 = true
  /// Whether the connection may serve another request afterwards (RFC 9112 §9.3).
  public var keepsAlive = true
  /// Who sent it, as far as the socket knows.
  public var peer: Address?
  /// The address of this machine that it came in on; nil for a request that came over no socket.
  public var local: Address?
  /// Whether it came over TLS.
  public var isEncrypted = false
  /// Who sent it, if a certificate was shown.
  public var identity: TLSIdentity?

  public init(
    method: HTTPMethod, path: String, query: String? = nil, headers: HTTPHeaders = [:], body: [UInt8] = []
  ) {
    self.method = method
    self.path = path
    self.query = query
    self.headers = headers
    self.body = body
  }

  /// The path cut at `/`, each part percent-decoded after the cut, so that `%2F` stays within its part; nil if a part
  /// is not validly encoded UTF-8 or is `.` or `..`. A trailing `/` gives an empty last part; `/` alone gives none.
  public var pathSegments: [String]? {
    guard path != "/" else { return [] }
    let text: String.UTF8View = path.utf8
    let bytes: Span<UInt8> = text.span
    var segments: [String] = []
    segments.reserveCapacity(6)
    var start: Int = min(1, bytes.count)
    while start <= bytes.count {
      let part: Range<Int> = bytes.range(from: start, upTo: "/")
      guard let segment = PercentEncoding.decode(bytes, part), segment != ".", segment != ".." else { return nil }
      segments.append(segment)
      start = part.upperBound + 1
    }
    return segments
  }

  /// The query as names and values in their order, `+` read as a blank; nil if it is not validly encoded UTF-8.
  public var queryItems: [(name: String, value: String)]? {
    guard let query else { return [] }
    let text: String.UTF8View = query.utf8
    let bytes: Span<UInt8> = text.span
    var items: [(name: String, value: String)] = []
    var start: Int = 0
    while start < bytes.count {
      let part: Range<Int> = bytes.range(from: start, upTo: "&")
      start = part.upperBound + 1
      guard !part.isEmpty else { continue }
      let cut: Int = bytes.firstIndex(of: UInt8(ascii: "="), in: part) ?? part.upperBound
      guard let name = PercentEncoding.decode(bytes, part.lowerBound..<cut, plusIsBlank: true),
        let value = PercentEncoding.decode(bytes, min(cut + 1, part.upperBound)..<part.upperBound, plusIsBlank: true)
      else { return nil }
      items.append((name, value))
    }
    return items
  }
}

/// Percent-encoding (RFC 3986 §2.1).
public enum PercentEncoding {
  /// Why decoding has failed, for an error message.
  package static let problem: String = "is not percent-encoded UTF-8, or \(CombiningMarks.problem)"

  /// Nil for a `%` without two hexadecimal digits, for what is not UTF-8 once decoded, and for too many combining marks
  /// in a row.
  public static func decode(_ text: String, plusIsBlank: Bool = false) -> String? {
    let utf8: String.UTF8View = text.utf8
    return decode(utf8.span, 0..<utf8.count, plusIsBlank: plusIsBlank)
  }

  static func decode(_ text: Span<UInt8>, _ range: Range<Int>, plusIsBlank: Bool = false) -> String? {
    unescape(text, range, plusIsBlank: plusIsBlank).flatMap { CombiningMarks.areExcessive(in: $0) ? nil : $0 }
  }

  private static func unescape(_ text: Span<UInt8>, _ range: Range<Int>, plusIsBlank: Bool) -> String? {
    guard range.contains(where: { text[$0] == UInt8(ascii: "%") || text[$0] == UInt8(ascii: "+") && plusIsBlank })
    else { return text.text(range) }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(range.count)
    var rest: Range<Int>.Iterator = range.makeIterator()
    while let index = rest.next() {
      if text[index] == UInt8(ascii: "%") {
        guard let first = rest.next(), let second = rest.next(), let high = hexDigit(text[first]),
          let low = hexDigit(text[second])
        else { return nil }
        bytes.append(high << 4 | low)
      } else {
        bytes.append(text[index] == UInt8(ascii: "+") && plusIsBlank ? UInt8(ascii: " ") : text[index])
      }
    }
    return bytes.span.validText(bytes.indices)
  }

  /// Encodes everything but unreserved characters (RFC 3986 §2.3), for one path segment or one part of a query.
  public static func encode(_ text: String) -> String {
    let digits = Array("0123456789ABCDEF".utf8)
    var bytes: [UInt8] = []
    bytes.reserveCapacity(3 * text.utf8.count)
    for byte in text.utf8 {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
        UInt8(ascii: "~"):
        bytes.append(byte)
      default:
        bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
