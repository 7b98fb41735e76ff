public import QuartetBase

/// Turns answers into bytes (RFC 9112 §4, §6).
enum ResponseWriter {
  static let continueLine = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

  /// What of the request decides the answer's form.
  struct Context {
    var isHead = false
    var isHTTP11 = true
    /// False ends the connection after this answer, and says so.
    var keepsAlive = true
  }

  /// - Parameter date: of now, see ``HTTPDate``.
  static func append(_ response: HTTPResponse, _ context: Context, date: String, to bytes: inout [UInt8]) {
    bytes.append(contentsOf: "HTTP/1.1 \(response.status.code) ".utf8)
    bytes.append(contentsOf: response.status.reason.utf8)
    var hasDate = false
    for field in response.headers.fields {
      switch field.name {
      // Framing is this function's own matter: a handler's mistake must not desynchronise the connection.
      case "content-length", "transfer-encoding", "connection", "keep-alive", "upgrade": continue
      case "date": hasDate = true
      default: break
      }
      append(field.name, field.value, field.original, to: &bytes)
    }
    if !hasDate { append("date", date, to: &bytes) }
    if response.stream != nil {
      // Without this field, nginx holds a stream's pieces back until its buffer is full.
      append("x-accel-buffering", "no", to: &bytes)
      if context.isHTTP11 { append("transfer-encoding", "chunked", to: &bytes) }
    } else if response.status.allowsBody {
      append("content-length", String(response.body.count), to: &bytes)
    }
    if !context.keepsAlive {
      append("connection", "close", to: &bytes)
    } else if !context.isHTTP11 {
      append("connection", "keep-alive", to: &bytes)
    }
    bytes.append(contentsOf: "\r\n\r\n".utf8)
    if response.status.allowsBody && !context.isHead { bytes.append(contentsOf: response.body) }
  }

  /// An empty chunk ends the body. HTTP/1.0 has no chunks, so there the end of the connection does.
  static func append(chunk: [UInt8], _ context: Context, to bytes: inout [UInt8]) {
    if context.isHTTP11 { bytes.append(contentsOf: "\(String(chunk.count, radix: 16))\r\n".utf8) }
    bytes.append(contentsOf: chunk)
    if context.isHTTP11 { bytes.append(contentsOf: "\r\n".utf8) }
  }

  /// - Parameter original: the value's own bytes, where they are not those of the text.
  private static func append(_ name: String, _ value: String, _ original: [UInt8]? = nil, to bytes: inout [UInt8]) {
    bytes.append(contentsOf: "\r\n".utf8)
    bytes.append(contentsOf: name.utf8)
    bytes.append(contentsOf: ": ".utf8)
    if let original { bytes.append(contentsOf: original) } else { bytes.append(contentsOf: value.utf8) }
  }
}

/// Dates in the form of HTTP (RFC 9110 §5.6.7).
public enum HTTPDate {
  /// `Sun, 06 Nov 1994 08:49:37 GMT`.
  public static func text(_ time: WallTime) -> String {
    let (day, clock, _) = UTCText.parts(milliseconds: time.milliseconds)
    let weekday = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"][(day.daysSince1970 % 7 + 7) % 7]
    let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
    return "\(weekday), \(padded(Int64(day.day), 2)) \(months[day.month - 1]) \(day.year) \(clock) GMT"
  }
}
