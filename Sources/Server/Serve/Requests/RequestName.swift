import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON
import QuartetRights

extension Call {
  /// Returns the id under which a write is carried out once, or nil if the caller gives none.
  ///
  /// Any other text than a UUID may come from a counter that begins anew. So it names a request only together with
  /// the caller, the path, the expected version and the body.
  func requestID() throws(Problem) -> Identifier? {
    guard let text = request.headers["x-request-id"], !text.isEmpty else { return nil }
    if let id = Identifier(text) {
      guard !id.isZero else { throw .badRequest("'X-Request-ID' is all zeros: give a new UUID") }
      return id
    }
    // The same text is gzipped differently each second.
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
  /// Returns the headers by which callers and proxies tie an answer to its request.
  mutating func echoNames(of request: HTTPRequest) {
    for name in ["x-request-id", "x-correlation-id"] where headers[name] == nil {
      if let text = request.headers[name], (1...200).contains(text.utf8.count) { headers.set(name, text) }
    }
  }
}
