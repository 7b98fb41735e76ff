import QuartetBase
import QuartetJSON

/// Reads one protobuf message out of JSON, as protobuf's JSON mapping has it: each field by its own name or its
/// lowerCamelCase one, `null` for absent. Every error names the field by its path, and holds nothing of its value.
struct MessageReader {
  /// How a client would name this message's place in its body; empty for the whole body.
  private let path: String
  private let members: [JSONMember]
  private var taken: [Bool]

  /// The largest transaction has fewer than 6,000 values.
  private static let limits = JSONLimits.input(depthMax: 32, valuesMax: 10_000)
  private static let messagesMax: Int = 128

  init(_ value: JSONValue, path: String = "") throws(GatewayError) {
    guard let members = value.members else {
      throw .invalid("\(path.isEmpty ? "the body" : "field '\(path)'") must be a JSON object")
    }
    self.path = path
    self.members = members
    taken = Array(repeating: false, count: members.count)
  }

  /// The body of a request. An empty one is the message without fields, as it is for grpc-gateway.
  ///
  /// - Parameter tooMany: etcd's words for a body with too many values.
  init(body: [UInt8], tooMany: String = EtcdText.tooLarge) throws(GatewayError) {
    let values = try Self.values(of: body, tooMany: tooMany)
    guard values.count == 1 else {
      throw .invalid("the body has \(values.count) messages, and only watch and lease/keepalive take more than one")
    }
    try self.init(values[0])
  }

  /// The body of a request that is a stream in gRPC. Its messages follow each other.
  static func stream(body: [UInt8]) throws(GatewayError) -> [MessageReader] {
    let values = try values(of: body, tooMany: EtcdText.tooLarge)
    guard values.count <= messagesMax else {
      throw .invalid("the body has more than \(messagesMax) messages: send the others in another request")
    }
    return try values.map { (value) throws(GatewayError) in try MessageReader(value) }
  }

  private static func values(of body: [UInt8], tooMany: String) throws(GatewayError) -> [JSONValue] {
    guard !body.isEmpty else { return [.object([])] }
    do {
      return try JSONValue.sequence(parsing: body, limits: limits)
    } catch {
      guard !error.hasTooManyValues else { throw .invalid("the body is too large: \(error.problem)", error: tooMany) }
      throw .invalid("the body is not valid JSON: \(error)")
    }
  }

  /// How an error names the field.
  func name(of field: String) -> String { path.isEmpty ? field : "\(path).\(field)" }

  /// How an error names this message.
  var place: String { path.isEmpty ? "the body" : "field '\(path)'" }

  /// The field's value, for the caller to read.
  mutating func take(_ field: String) throws(GatewayError) -> JSONValue? {
    var found: JSONValue?
    for place in members.indices where !taken[place] {
      let member = members[place]
      guard member.name == field || Self.isLowerCamel(member.name, of: field) else { continue }
      taken[place] = true
      if member.value.isNull { continue }
      guard found == nil else { throw .invalid("field '\(name(of: field))' is given twice") }
      found = member.value
    }
    return found
  }

  mutating func bytes(_ field: String) throws(GatewayError) -> [UInt8]? {
    guard let value = try take(field) else { return nil }
    guard let given = value.string else { throw .invalid("field '\(name(of: field))' must be a string in Base64") }
    // etcd's reader skips line breaks, which `base64` and MIME put in, and takes Base64 without its padding too.
    let text = given.removingLineBreaks()
    let missing = (4 - text.utf8.count % 4) % 4
    let padded = missing == 1 || missing == 2 ? text + String(repeating: "=", count: missing) : text
    guard let bytes = Base64.decode(padded) else { throw .invalid("field '\(name(of: field))' is not valid Base64") }
    return bytes
  }

  mutating func int64(_ field: String) throws(GatewayError) -> Int64? {
    guard let value = try take(field) else { return nil }
    guard let number = value.protobufInt64 else {
      throw .invalid("field '\(name(of: field))' must be a 64-bit integer, as a number or a string")
    }
    return number
  }

  /// A number that cannot sensibly be negative.
  mutating func uint64(_ field: String) throws(GatewayError) -> UInt64? {
    guard let number = try int64(field) else { return nil }
    guard number >= 0 else { throw .invalid("field '\(name(of: field))' must not be negative") }
    return UInt64(number)
  }

  mutating func bool(_ field: String) throws(GatewayError) -> Bool {
    guard let value = try take(field) else { return false }
    guard let bool = value.bool else { throw .invalid("field '\(name(of: field))' must be true or false") }
    return bool
  }

  /// An enumeration's value by name or number; the first one when absent.
  /// - Parameter error: etcd's words for another one.
  mutating func choice<Choice: EtcdEnumeration>(
    _ field: String, error: String? = nil
  ) throws(GatewayError) -> Choice {
    guard let value = try take(field) else { return Choice.first }
    let found: Choice? =
      switch value {
      case .string(let name): Choice.allCases.first { $0.name == name }
      case .number(let number): number.int64.flatMap { Int(exactly: $0) }.flatMap(Choice.init(rawValue:))
      default: nil
      }
    guard let found else {
      let names = Choice.allCases.map(\.name).joined(separator: ", ")
      throw .invalid("field '\(name(of: field))' must be one of \(names), or its number", error: error)
    }
    return found
  }

  mutating func message(_ field: String) throws(GatewayError) -> MessageReader? {
    guard let value = try take(field) else { return nil }
    return try MessageReader(value, path: name(of: field))
  }

  mutating func messages(_ field: String) throws(GatewayError) -> [MessageReader] {
    guard let value = try take(field) else { return [] }
    guard let elements = value.array else { throw .invalid("field '\(name(of: field))' must be an array") }
    var messages: [MessageReader] = []
    messages.reserveCapacity(elements.count)
    for (place, element) in elements.enumerated() {
      messages.append(try MessageReader(element, path: "\(name(of: field))[\(place)]"))
    }
    return messages
  }

  /// Refuses fields that nobody took: a misspelt `prev_kv` must not be overlooked.
  func finish() throws(GatewayError) {
    guard let first = taken.firstIndex(of: false) else { return }
    let unknown = members[first].name
    // A member's name comes from outside. One that does not look like a field's may be somebody's data.
    guard Self.isFieldName(unknown) else {
      throw .invalid("\(place) has an unknown field")
    }
    throw .invalid("field '\(name(of: unknown))' is not known")
  }

  private static func isFieldName(_ text: String) -> Bool {
    guard (1...40).contains(text.utf8.count) else { return false }
    return text.utf8.allSatisfy { byte in
      (0x61...0x7A).contains(byte) || (0x41...0x5A).contains(byte) || byte == UInt8(ascii: "_")
    }
  }

  private static func isLowerCamel(_ name: String, of field: String) -> Bool {
    var letters = name.utf8.makeIterator()
    var raises = false
    for byte in field.utf8 {
      defer { raises = byte == UInt8(ascii: "_") }
      guard byte == UInt8(ascii: "_") || letters.next() == (raises ? byte & ~0x20 : byte) else { return false }
    }
    return letters.next() == nil
  }
}

/// An enumeration of etcd's: its numbers are the raw values, from 0, and absent means 0.
protocol EtcdEnumeration: CaseIterable, RawRepresentable<Int> {
  static var first: Self { get }
  var name: String { get }
}
