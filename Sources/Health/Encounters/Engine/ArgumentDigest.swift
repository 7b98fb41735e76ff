import QuartetBase
package import QuartetJSON

/// The digest of an operation's arguments: of its name and of every property that it encodes, in order. A property that is
/// nil leaves no trace, so that an operation may be given further optional properties later.
struct ArgumentDigest {
  /// - Parameter sorting: whether the members of resources are sorted first, so that their order does not count.
  static func of(_ operation: some EncounterOperation, sorting: Bool = false) -> Digest {
    let sink = Sink(isSorting: sorting)
    sink.token("operation", type(of: operation).name)
    do {
      try operation.encode(to: Tokens(sink: sink))
    } catch {
      preconditionFailure("an operation of kind \(type(of: operation).name) cannot be encoded: \(error)")
    }
    return sink.finish()
  }

  /// Whether any text of the arguments has too many combining marks in a row.
  static func hasExcessiveMarks(_ operation: some EncounterOperation) -> Bool {
    let sink = Sink(isSorting: false)
    sink.checksMarks = true
    do { try operation.encode(to: Tokens(sink: sink)) } catch {
      preconditionFailure("an operation of kind \(type(of: operation).name) cannot be encoded: \(error)")
    }
    return sink.hasExcessiveMarks
  }

  private final class Sink {
    let isSorting: Bool
    var checksMarks = false
    private(set) var hasExcessiveMarks = false
    private var writer = ByteWriter()
    init(isSorting: Bool) { self.isSorting = isSorting }
    func token(_ kind: String, _ text: String) {
      guard !checksMarks else { return hasExcessiveMarks = hasExcessiveMarks || CombiningMarks.areExcessive(in: text) }
      writer.text(kind)
      writer.text(text)
    }
    /// The same without a text made of them.
    func token(_ kind: String, utf8 bytes: [UInt8]) {
      guard !checksMarks else { return token(kind, String(decoding: bytes, as: UTF8.self)) }
      writer.text(kind)
      writer.blob(bytes)
    }
    func finish() -> Digest { Digest(of: writer.bytes) }
  }

  private struct Tokens: Encoder {
    let sink: Sink
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
      sink.token("object", "")
      return KeyedEncodingContainer(Keyed<Key>(sink: sink))
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer {
      sink.token("list", "")
      return Unkeyed(sink: sink)
    }
    func singleValueContainer() -> any SingleValueEncodingContainer { Single(sink: sink) }
  }

  private struct Single: SingleValueEncodingContainer {
    let sink: Sink
    var codingPath: [any CodingKey] { [] }
    mutating func encodeNil() { sink.token("nil", "") }
    mutating func encode<Value: Encodable>(_ value: Value) throws {
      if sink.isSorting, let json = value as? JSONValue ?? (value as? any R4Resource)?.json {
        return sink.token("text", utf8: json.withSortedMembers.serialized())
      }
      switch value {
      case let text as String: sink.token("text", text)
      // These two keep the forms in which earlier releases digested them.
      case let id as ResourceID: sink.token("text", id.text)
      case let patient as R4.Patient: sink.token("text", NumberVerification.asWrittenByOlderClients(patient.json).text())
      case let json as JSONValue: sink.token("text", utf8: json.serialized())
      case let flag as Bool: sink.token("flag", flag ? "1" : "0")
      case let number as any FixedWidthInteger: sink.token("number", "\(number)")
      case let number as Double: sink.token("double", String(number.bitPattern, radix: 16))
      default: try value.encode(to: Tokens(sink: sink))
      }
    }
  }

  private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let sink: Sink
    var codingPath: [any CodingKey] { [] }
    mutating func encodeNil(forKey key: Key) {}
    mutating func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
      guard Value.self != UndigestedFlag.self else { return }
      sink.token("key", key.stringValue)
      var single = Single(sink: sink)
      try single.encode(value)
    }
    mutating func nestedContainer<Nested: CodingKey>(
      keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
      sink.token("key", key.stringValue)
      return Tokens(sink: sink).container(keyedBy: type)
    }
    mutating func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
      sink.token("key", key.stringValue)
      return Tokens(sink: sink).unkeyedContainer()
    }
    mutating func superEncoder() -> any Encoder { Tokens(sink: sink) }
    mutating func superEncoder(forKey key: Key) -> any Encoder {
      sink.token("key", key.stringValue)
      return Tokens(sink: sink)
    }
  }

  private struct Unkeyed: UnkeyedEncodingContainer {
    let sink: Sink
    var codingPath: [any CodingKey] { [] }
    var count = 0
    init(sink: Sink) { self.sink = sink }
    mutating func encodeNil() throws {
      count += 1
      sink.token("nil", "")
    }
    mutating func encode<Value: Encodable>(_ value: Value) throws {
      count += 1
      sink.token("item", "")
      var single = Single(sink: sink)
      try single.encode(value)
    }
    mutating func nestedContainer<Nested: CodingKey>(
      keyedBy type: Nested.Type
    ) -> KeyedEncodingContainer<Nested> {
      count += 1
      return Tokens(sink: sink).container(keyedBy: type)
    }
    mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
      count += 1
      return Tokens(sink: sink).unkeyedContainer()
    }
    mutating func superEncoder() -> any Encoder { Tokens(sink: sink) }
  }
}

/// A property that is stored with an operation, but is no part of its digest.
struct UndigestedFlag: Codable {
  var isSet: Bool
}

extension JSONValue {
  package var withSortedMembers: JSONValue {
    if let array { return .array(array.map(\.withSortedMembers)) }
    guard let members else { return self }
    return .object(members.map { JSONMember($0.name, $0.value.withSortedMembers) }.sorted { $0.name < $1.name })
  }
}
