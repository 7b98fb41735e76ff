import QuartetBase
import QuartetJSON

/// Parses a metadata row by consuming the known fields of its JSON object. The remaining fields come from newer
/// versions, and can be written back unchanged.
struct MetadataRowParser {
  private var members: [JSONMember]

  init(_ bytes: [UInt8]) throws(RowError) {
    let value: JSONValue
    do { value = try JSONValue(parsing: bytes) } catch { throw .notJSON(error) }
    try self.init(value, named: "row")
  }

  init(_ value: JSONValue, named name: String) throws(RowError) {
    guard let members = value.members else { throw .notAnObject(name) }
    self.members = members
  }

  /// The fields that have not been consumed. They are sorted by name, so that a row has one canonical encoding.
  var others: [JSONMember] { members.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) } }

  mutating func optional(_ name: String) -> JSONValue? {
    guard let place = members.firstIndex(where: { $0.name == name }) else { return nil }
    return members.remove(at: place).value
  }

  mutating func value(_ name: String) throws(RowError) -> JSONValue {
    guard let value = optional(name) else { throw .missing(name) }
    return value
  }

  /// Consumes a string field and converts it with `parse`. Throws if it is missing or invalid.
  mutating func text<Value>(_ name: String, _ expected: String, _ parse: (String) -> Value?) throws(RowError) -> Value {
    guard let parsed = try value(name).string.flatMap(parse) else { throw .invalid(name, expected: expected) }
    return parsed
  }

  /// Consumes an array of strings and converts each with `parse`. An absent field gives an empty array.
  mutating func texts<Value>(
    _ name: String, _ expected: String, _ parse: (String) -> Value?
  ) throws(RowError) -> [Value] {
    guard let value = optional(name) else { return [] }
    guard let elements = value.array else { throw .invalid(name, expected: "an array") }
    var parsed: [Value] = []
    for element in elements {
      guard let one = element.string.flatMap(parse) else { throw .invalid(name, expected: "an array of \(expected)") }
      parsed.append(one)
    }
    return parsed
  }

  /// Consumes a timestamp or duration. The limit is the year 2248, so that the value also fits in 64 bits as
  /// nanoseconds.
  mutating func milliseconds(_ name: String) throws(RowError) -> Int64 {
    guard let number = try value(name).int64, (0..<1 << 43).contains(number) else {
      throw .invalid(name, expected: "a number of milliseconds")
    }
    return number
  }

  mutating func replica(_ name: String) throws(RowError) -> ReplicaID {
    guard let number = try value(name).uint64, (1...Self.replicaMax).contains(number) else {
      throw .invalid(name, expected: "a replica id from 1 to \(Self.replicaMax)")
    }
    return ReplicaID(number)
  }

  /// The highest replica id. JSON parsers that use doubles would round larger numbers.
  static let replicaMax: UInt64 = 1 << 53 - 1
}
