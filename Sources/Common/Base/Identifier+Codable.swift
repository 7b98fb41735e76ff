/// Lets a service store a request's id with its other state, and retry the request after a crash.
extension Identifier: Codable {
  private enum LegacyCodingKey: String, CodingKey { case high, low }

  /// Decodes a hexadecimal string, or the form `{"high": …, "low": …}`.
  ///
  /// A service that declared its own `Codable` conformance may have stored ids in the second form. Swift ignores that
  /// conformance in favour of this one, so this one must read those ids.
  public init(from decoder: any Decoder) throws {
    if let halves = try? decoder.container(keyedBy: LegacyCodingKey.self), halves.contains(.high) {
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
