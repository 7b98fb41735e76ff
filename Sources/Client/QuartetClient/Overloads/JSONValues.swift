import FoundationEssentials
public import QuartetBase
public import QuartetModel

extension Value {
  /// Encodes with the default strategies of `JSONEncoder`. Fields are sorted, so that a retry has the same bytes.
  /// - Throws: `invalidArgument` if the value has no JSON form, such as an infinite number.
  @_disfavoredOverload
  public init<Content: Encodable>(json content: Content) throws(QuartetError) {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do {
      self.init([UInt8](try encoder.encode(content)))
    } catch {
      let message = "cannot encode \(Content.self) as JSON: \(redactedCause(of: error))"
      throw QuartetError(code: .invalidArgument, outcome: .notApplied, message: message)
    }
  }

  /// Decodes with the default strategies of `JSONDecoder`.
  /// - Throws: `undecodable` if the bytes are not the JSON of such a type.
  @_disfavoredOverload
  public func json<Content: Decodable>(as type: Content.Type = Content.self) throws(QuartetError) -> Content {
    do {
      return try JSONDecoder().decode(type, from: Data(bytes))
    } catch {
      throw .undecodable("cannot decode the value as \(type): \(redactedCause(of: error))")
    }
  }
}

extension QuartetModel.Operation {
  /// A step of a transaction that sets `key` to the JSON of `content`.
  public static func put(
    key: some KeyConvertible, json content: some Encodable, wantsPrevious: Bool = false
  ) throws(QuartetError) -> Self {
    .put(key: key.asKey, value: try Value(json: content), wantsPrevious: wantsPrevious)
  }
}

extension KeyValueStore {
  /// Reads the JSON of `key`. The reply's value is nil if the key does not exist.
  public func get<Content: Decodable & Sendable>(
    _ key: some KeyConvertible, as type: Content.Type, options: ReadOptions = .standard
  ) async throws(QuartetError) -> Reply<Content?> {
    try await get(key, options: options).map { row throws(QuartetError) in try row?.json(as: type) }
  }

  /// Sets `key` to the JSON of `content`, like ``put(_:_:lease:expecting:fence:wantsPrevious:options:)``.
  @discardableResult
  public nonisolated(nonsending) func put(
    _ key: some KeyConvertible, json content: some Encodable, lease: LeaseID? = nil,
    expecting revision: Revision = .unchecked, fence: Compare? = nil, wantsPrevious: Bool = false,
    options: WriteOptions = .standard
  ) async throws(QuartetError) -> Reply<PutResult> {
    try await put(
      key, Value(json: content), lease: lease, expecting: revision, fence: fence, wantsPrevious: wantsPrevious,
      options: options)
  }
}

/// Describes a coding error without its data. Foundation's own descriptions quote the data, which may be a patient's.
private func redactedCause(of error: any Error) -> String {
  switch error {
  case DecodingError.keyNotFound(let key, let context): "\(field(at: context.codingPath + [key])) is missing"
  case DecodingError.valueNotFound(_, let context): "\(field(at: context.codingPath)) is null"
  case DecodingError.typeMismatch(let type, let context): "\(field(at: context.codingPath)) is not of type \(type)"
  case DecodingError.dataCorrupted(let context) where context.codingPath.isEmpty:
    "it is not JSON, or holds a number or a name that the type does not allow"
  case DecodingError.dataCorrupted(let context): "\(field(at: context.codingPath)) has an invalid value"
  case EncodingError.invalidValue(_, let context): "\(field(at: context.codingPath)) has an invalid value"
  default: "its Codable implementation threw \(type(of: error))"
  }
}

/// Formats a coding path for an error message. Keys other than `CodingKeys` cases, such as a dictionary's, are replaced
/// by `*`, because they come from the data.
private func field(at path: [any CodingKey]) -> String {
  let names = path.map { key in
    let mirror = Mirror(reflecting: key)
    return mirror.displayStyle == .enum && mirror.children.isEmpty ? key.stringValue : "*"
  }
  return names.isEmpty ? "the top level" : "the field '\(names.joined(separator: "."))'"
}
