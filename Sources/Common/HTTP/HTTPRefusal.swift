public import QuartetBase

/// Why the server itself answers, and not the handler: bytes are no request that it takes, something does not come in
/// time, or there is no room. The connection is closed after the answer, for where the next request would begin may be
/// unknown.
public struct HTTPRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  public let status: HTTPStatus
  public let reason: StaticText
  /// Whether it stands in the place of an answer: the request was carried out, and to send it again may be to do it twice.
  public let isCarriedOut: Bool
  /// The limit that the request exceeds, so that the caller knows what would work.
  private let limit: Int?

  init(_ status: HTTPStatus, _ reason: StaticText, limit: Int? = nil, isCarriedOut: Bool = false) {
    self.limit = limit
    self.status = status
    self.reason = reason
    self.isCarriedOut = isCarriedOut
  }

  package var message: String { limit.map { "\(reason): the limit is \($0)" } ?? "\(reason)" }
  public var description: String { "\(status): \(message)" }

  /// The answer that says so in plain text.
  public var response: HTTPResponse {
    var response = HTTPResponse.text(status, "\(message)\n")
    response.closesConnection = true
    return response
  }
}
