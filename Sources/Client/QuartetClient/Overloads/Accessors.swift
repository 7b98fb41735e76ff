public import QuartetBase
public import QuartetModel

// These accessors throw if the bytes cannot be decoded, so that nil always means that there is no value.

extension Key {
  /// The key as text. It throws `undecodable` if the key is not UTF-8.
  @_disfavoredOverload
  public var string: String {
    get throws(QuartetError) { try text(of: bytes, called: "key") }
  }
}

extension Value {
  /// The value as text. It throws `undecodable` if the value is not UTF-8.
  @_disfavoredOverload
  public var string: String {
    get throws(QuartetError) { try text(of: bytes, called: "value") }
  }
}

extension KeyValue {
  /// The value as text. It is nil for a deletion, or if only keys were read.
  @_disfavoredOverload
  public var string: String? {
    get throws(QuartetError) { try value?.string }
  }

  /// Decodes the value from JSON. It is nil for a deletion, or if only keys were read.
  @_disfavoredOverload
  public func json<Content: Decodable>(as type: Content.Type = Content.self) throws(QuartetError) -> Content? {
    try value?.json(as: type)
  }
}

extension Reply where Value == KeyValue? {
  /// The value as text, or nil if the key does not exist.
  @_disfavoredOverload
  public var string: String? {
    get throws(QuartetError) { try value?.string }
  }

  /// Decodes the value from JSON. It is nil if the key does not exist.
  @_disfavoredOverload
  public func json<Content: Decodable>(as type: Content.Type = Content.self) throws(QuartetError) -> Content? {
    try value?.json(as: type)
  }
}

extension QuartetError {
  static func undecodable(_ message: String) -> QuartetError {
    QuartetError(code: .undecodable, outcome: .notApplied, message: message)
  }
}

private func text(of bytes: [UInt8], called name: String) throws(QuartetError) -> String {
  guard let text = String(validating: bytes, as: UTF8.self) else {
    throw .undecodable("the \(name) is not UTF-8: read its 'bytes' instead")
  }
  return text
}
