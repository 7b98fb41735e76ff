package import QuartetBase

/// A person's account at an OpenID Connect provider. Only the exact issuer and subject together identify it (OpenID
/// Connect Core §5.7).
package struct OpenIDAccount: Hashable, Sendable, CustomStringConvertible {
  /// The supplier in these accounts' principals. No real supplier has it, because their labels never contain a dot.
  package static let label: String = "oidc.user"

  package let issuer: String
  let subject: String
  /// The account's name at the nodes. It is a hash, because principals ignore letter case and subjects do not. Its kind
  /// is `token`, to which no grant applies.
  package let principal: Principal

  init?(issuer: String, subject: String) {
    guard (1...255).contains(subject.utf8.count), subject.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
      return nil
    }
    self.issuer = issuer
    self.subject = subject
    let hash: Substring = Digest(of: Array("\(issuer)#\(subject)".utf8)).description.prefix(32)
    principal = Principal(supplier: Self.label, kind: .token, name: String(hash))
  }

  /// Parses `ISSUER#SUBJECT`.
  package init?(_ text: String) {
    let parts: [String] = text.split(separator: "#", maxSplits: 1).map(String.init)
    guard parts.count == 2, Self.isIssuer(parts[0]) else { return nil }
    self.init(issuer: parts[0], subject: parts[1])
  }

  package var description: String { "\(issuer)#\(subject)" }

  /// An issuer is a URL without a query or fragment, so `#` can separate it from a subject.
  static func isIssuer(_ text: String) -> Bool {
    text.utf8.count <= 255 && !text.contains { "#?".contains($0) } && OpenIDSettings.isSecureURL(text)
  }
}
