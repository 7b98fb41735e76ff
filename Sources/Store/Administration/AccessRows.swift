import QuartetBase
package import QuartetJSON
import QuartetRights
import QuartetWire

// The JSON encoding of the metadata rows under `c/role/`, `c/grant/` and `c/token/`.

extension MetadataRowParser {
  mutating func roleNames() throws(RowError) -> [String] {
    let names = try texts("roles", "names of roles") { Principal.isPart($0) ? $0 : nil }
    guard !names.isEmpty else { throw .missing("roles") }
    return names
  }
}

extension Role {
  init(_ name: String, from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    guard let elements = try reader.value("rights").array else { throw .invalid("rights", expected: "an array") }
    var rights: [Right] = []
    for element in elements {
      var right = try MetadataRowParser(element, named: "rights")
      let access = try right.text("access", "read, write, delete or delete-ranges") { word in
        Right.Access.allCases.first { $0.word == word }
      }
      let keyspace = try right.text("keyspace", "a keyspace or *") { $0 }
      rights.append(Right(access, in: keyspace == "*" ? nil : keyspace, try right.text("prefix", "a text") { $0 }))
    }
    var share = ResourceAmounts()
    var amounts = try MetadataRowParser(reader.optional("share") ?? [:], named: "share")
    for resource in SharedResource.allCases {
      guard let value = amounts.optional(resource.word) else { continue }
      let range = Share.range(of: resource)
      guard let amount = value.int64.map(Int.init), range.contains(amount) else {
        throw .invalid(resource.word, expected: "a number from \(range.lowerBound) to \(range.upperBound)")
      }
      share[resource] = amount
    }
    self.init(name, rights, share: share)
  }

  var json: JSONValue { share.isEmpty ? ["rights": rightsJSON] : ["rights": rightsJSON, "share": shareJSON] }

  /// The role's quotas as JSON. Null means unlimited, which only built-in roles can be.
  package var shareJSON: JSONValue {
    .object(
      SharedResource.allCases.filter { share[$0] > 0 }.map {
        JSONMember($0.word, share[$0] == ResourceAmounts.unbounded ? .null : .integer(share[$0]))
      })
  }

  /// The role's permissions, in the JSON form in which they are stored.
  package var rightsJSON: JSONValue {
    .array(
      rights.map {
        ["access": .string($0.access.word), "keyspace": .string($0.keyspace ?? "*"), "prefix": .string($0.prefix)]
      })
  }
}

extension AccessRules.Token {
  init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    self.init(
      principal: try reader.text("name", "SUPPLIER/token/NAME") {
        Principal($0).flatMap { $0.kind == .token ? $0 : nil }
      },
      roles: try reader.roleNames(), expires: WallTime(milliseconds: try reader.milliseconds("expires_ms")))
    // Ignore an invalid `issued_ms`. Older versions do not read this field, and all nodes must agree on whether the row
    // is valid.
    issued = (try? reader.milliseconds("issued_ms")).map { WallTime(milliseconds: $0) }
  }

  var json: JSONValue {
    .object(present: [
      "name": .string(principal.description), "roles": .array(roles.map { .string($0) }),
      "expires_ms": .integer(expires.milliseconds), "issued_ms": issued.map { .integer($0.milliseconds) },
    ])
  }
}
