public import QuartetBase

/// Why the server itself answers, and not the handler: bytes are no request that it takes, something does not come in
/// time, or there is no room. The connection is closed after the answer, for where the next request would begin may be
/// unknown.
public struct HTTPRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  public let status: HTTPStatus
  public let reason: StaticText
  /// Whether it stands in the place of an answer: the request was carried out, and to send it again may be to do it twice.
  public let isCarriedOut: Bool

  init(_ status: HTTPStatus, _ reason: StaticText, isCarriedOut: Bool = false) {
    self.status = status
    self.reason = reason
    self.isCarriedOut = isCarriedOut
  }

  public var description: String { "\(status): \(reason)" }

  /// The answer that says so in plain text.
  public var response: HTTPResponse {
    var response = HTTPResponse.text(status, "\(reason)\n")
    response.closesConnection = true
    return response
  }
}
