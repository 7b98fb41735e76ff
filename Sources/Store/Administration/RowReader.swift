import QuartetBase
import QuartetJSON

/// Takes the known members out of an object; what is left belongs to newer programs and is written back as it was.
struct RowReader {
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

  /// The members that nobody took, by name: so that a row has one form whatever order it was written in.
  var others: [JSONMember] { members.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) } }

  mutating func optional(_ name: String) -> JSONValue? {
    guard let place = members.firstIndex(where: { $0.name == name }) else { return nil }
    return members.remove(at: place).value
  }

  mutating func value(_ name: String) throws(RowError) -> JSONValue {
    guard let value = optional(name) else { throw .missing(name) }
    return value
  }

  /// A string that `parse` accepts.
  mutating func text<Value>(_ name: String, _ expected: String, _ parse: (String) -> Value?) throws(RowError) -> Value {
    guard let parsed = try value(name).string.flatMap(parse) else { throw .invalid(name, expected: expected) }
    return parsed
  }

  /// An array of strings that `parse` accepts; empty when it is absent.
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

  /// A date or a length of time. The limit is the year 2248, so that it also fits as nanoseconds.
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

  /// Readers of JSON with doubles would round what is greater.
  static let replicaMax: UInt64 = 1 << 53 - 1
}
