/// Lets a service store a request's id with its other state, and retry the request after a crash.
extension Identifier: Codable {
  private enum Half: String, CodingKey { case high, low }

  /// Reads the hexadecimal string. It also reads `{"high": …, "low": …}`, because Swift ignores a service's own
  /// conformance in favour of this one, and the ids that such a service has stored must stay readable.
  public init(from decoder: any Decoder) throws {
    if let halves = try? decoder.container(keyedBy: Half.self), halves.contains(.high) {
      self.init(high: try halves.decode(UInt64.self, forKey: .high), low: try halves.decode(UInt64.self, forKey: .low))
      return
    }
    let container = try decoder.singleValueContainer()
    guard let identifier = Identifier(try container.decode(String.self)) else {
      throw DecodingError.dataCorruptedError(in: container, debugDescription: "expected 32 hexadecimal digits")
    }
    self = identifier
  }

  /// Writes ``description``, which `--request-id` and the HTTP APIs accept too.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(description)
  }
}
