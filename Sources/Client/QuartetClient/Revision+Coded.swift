public import QuartetBase

extension Revision {
  /// Makes a revision `Codable`, as a number.
  ///
  /// ```swift
  /// struct Progress: Codable {
  ///   @Revision.Coded var through: Revision
  /// }
  /// ```
  ///
  /// `Revision` itself is not `Codable`, because that would override the conformance that a service may have declared,
  /// and so change the format of what it has stored.
  @propertyWrapper
  public struct Coded: Codable, Hashable, Sendable {
    public var wrappedValue: Revision

    public init(wrappedValue: Revision) { self.wrappedValue = wrappedValue }

    public init(from decoder: any Decoder) throws {
      wrappedValue = Revision(try decoder.singleValueContainer().decode(UInt64.self))
    }

    public func encode(to encoder: any Encoder) throws {
      var container: any SingleValueEncodingContainer = encoder.singleValueContainer()
      try container.encode(wrappedValue.rawValue)
    }
  }
}
