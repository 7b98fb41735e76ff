import QuartetBase
package import QuartetJSON
import QuartetRights

// The values of the rows `c/role/`, `c/grant/` and `c/token/`.

extension RowReader {
  mutating func roleNames() throws(RowError) -> [String] {
    let names = try texts("roles", "names of roles") { Principal.isPart($0) ? $0 : nil }
    guard !names.isEmpty else { throw .missing("roles") }
    return names
  }
}

extension Role {
  init(_ name: String, from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    guard let elements = try reader.value("rights").array else { throw .invalid("rights", expected: "an array") }
    var rights: [Right] = []
    for element in elements {
      var right = try RowReader(element, named: "rights")
      let access = try right.text("access", "read, write, delete or delete-ranges") { word in
        Right.Access.allCases.first { $0.word == word }
      }
      let keyspace = try right.text("keyspace", "a keyspace or *") { $0 }
      rights.append(Right(access, in: keyspace == "*" ? nil : keyspace, try right.text("prefix", "a text") { $0 }))
    }
    self.init(name, rights)
  }

  /// The rights, as the row has them.
  package var rightsJSON: JSONValue {
    .array(
      rights.map {
        ["access": .string($0.access.word), "keyspace": .string($0.keyspace ?? "*"), "prefix": .string($0.prefix)]
      })
  }
}

extension AccessRules.Token {
  init(from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    self.init(
      principal: try reader.text("name", "SUPPLIER/token/NAME") {
        Principal($0).flatMap { $0.kind == .token ? $0 : nil }
      },
      roles: try reader.roleNames(), expires: WallTime(milliseconds: try reader.milliseconds("expires_ms")))
  }

  var json: JSONValue {
    [
      "name": .string(principal.description), "roles": .array(roles.map { .string($0) }),
      "expires_ms": .integer(expires.milliseconds),
    ]
  }
}
