/// One value of a search parameter: `CODE`, `SYSTEM|CODE`, `SYSTEM|` or `|CODE`.
package struct SearchToken: Hashable, Sendable {
  /// The part before `|`. Nil if the value has no `|`, and empty for `|CODE`.
  package let system: String?
  package let code: String

  package init(system: String?, code: String) {
    self.system = system
    self.code = code
  }

  /// Splits a comma-separated list, and resolves R4's escapes `\,`, `\|`, `\$` and `\\`. It skips empty values.
  ///
  /// - Returns: nil for any other use of a backslash, which R4 forbids.
  package static func list(_ text: String) -> [SearchToken]? {
    var tokens: [SearchToken] = []
    var system: String?
    var code: String = ""
    var scalars = text.unicodeScalars.makeIterator()
    while let scalar = scalars.next() {
      switch scalar {
      case "\\":
        guard let escaped = scalars.next(), #",|$\"#.unicodeScalars.contains(escaped) else { return nil }
        code.unicodeScalars.append(escaped)
      case "|" where system == nil:
        system = code
        code = ""
      case ",":
        tokens.append(SearchToken(system: system, code: code))
        system = nil
        code = ""
      default: code.unicodeScalars.append(scalar)
      }
    }
    tokens.append(SearchToken(system: system, code: code))
    return tokens.filter { $0.system != nil || !$0.code.isEmpty }
  }

  /// Unescapes the value of a parameter that takes a single value. Returns nil if it is a comma-separated list.
  package static func single(_ text: String) -> String? {
    // If the text has an invalid escape, take it literally, so that a user name such as `DOMAIN\user` works.
    guard let tokens = list(text) else { return text.contains(",") ? nil : text }
    guard tokens.count == 1 else { return nil }
    return [tokens[0].system, tokens[0].code].compactMap(\.self).joined(separator: "|")
  }
}
