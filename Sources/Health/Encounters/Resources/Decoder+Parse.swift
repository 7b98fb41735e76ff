extension Decoder {
  /// Decodes a value that is stored in a simpler form, and checks it as its initialiser does. The error does not quote
  /// the stored form, which may be a patient's data.
  func parse<Stored: Decodable, Value>(_ expected: String, _ make: (Stored) -> Value?) throws -> Value {
    guard let value = make(try singleValueContainer().decode(Stored.self)) else {
      throw DecodingError.dataCorrupted(.init(codingPath: codingPath, debugDescription: "expected \(expected)"))
    }
    return value
  }
}
