import QuartetBase
import QuartetJSON
import QuartetNetwork

extension Certificate {
  private var kind: String { isRoot ? "root" : isAuthority ? "authority" : name?.kind.rawValue ?? "unknown" }

  var json: JSONValue {
    [
      "kind": .string(kind), "uri": uris.first.map { .string($0) } ?? .null,
      "addresses": .array(addresses.map { .string($0) }), "key_sha256": .string("\(keyHash)"),
      "valid_from": .string(UTCText.time(validity.from)), "valid_until": .string(UTCText.time(validity.until)),
      "certifies_administrators": .bool(certifiesAdministrators),
    ]
  }

  var text: String {
    var lines = [([kind] + uris).joined(separator: " ")]
    if !addresses.isEmpty { lines.append("  addresses    \(addresses.joined(separator: ", "))") }
    lines.append("  valid        \(UTCText.time(validity.from)) to \(UTCText.time(validity.until))")
    lines.append("  key SHA-256  \(keyHash)")
    return lines.page
  }
}
