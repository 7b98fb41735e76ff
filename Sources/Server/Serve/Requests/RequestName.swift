import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON
import QuartetRights

extension RequestContext {
  private static let requestIDLengthMin: Int = 16

  /// Refuses an id that is too short to be unique. Two unidentified callers would otherwise get one encounter.
  var refusalOfRequestID: EncounterError? {
    guard let text = batchID ?? request.headers["x-request-id"], (1..<Self.requestIDLengthMin).contains(text.count)
    else {
      return nil
    }
    return EncounterError(
      .invalid,
      "'X-Request-ID' must have at least \(Self.requestIDLengthMin) characters: send a new UUID for each request")
  }

  /// Returns the write's idempotency key from `X-Request-ID`, or nil if the caller gives none.
  ///
  /// A value that is not a UUID might not be unique: it could come from a counter that restarts. So that a different
  /// write is not mistaken for a retry, such a value is hashed with the caller, method, path, expected version and
  /// body.
  func requestID() throws(Problem) -> Identifier? {
    guard let text = request.headers["x-request-id"], !text.isEmpty else { return nil }
    if let id = Identifier(text) {
      guard !id.isZero else { throw .badRequest("'X-Request-ID' is all zeros: give a new UUID") }
      return id
    }
    // Hash the decompressed body, because gzip embeds a timestamp, so a retry may have different bytes.
    let unpacked = (try? BodyText.utf8(request.body, bytesMax: Self.bodyLimits.bytesMax)) ?? request.body
    let body = try? JSONValue(parsing: unpacked, limits: Self.bodyLimits).withSortedMembers.serialized()
    let parts = [
      text, pass?.caller.principal.description ?? "", "\(request.method)", request.path,
      request.headers["if-match"] ?? "", "",
    ]
    let digest = cluster.secrets.digest(of: Array(parts.joined(separator: "\n").utf8) + (body ?? unpacked))
    return Identifier(high: digest.word0 | 1, low: digest.word1)
  }
}

extension HTTPResponse {
  /// Echoes the request's id headers, by which callers and proxies match a response to its request.
  mutating func echoRequestIDs(of request: HTTPRequest) {
    for name in ["x-request-id", "x-correlation-id"] where headers[name] == nil {
      if let text = request.headers[name], (1...200).contains(text.utf8.count) { headers.set(name, text) }
    }
  }
}
