public import QuartetBase
import QuartetJSON

/// The row `c/revoked/SHA256`: a certificate or an authority that every node refuses. The row's existence revokes it,
/// whatever its value. A row `c/revoked-name/PRINCIPAL` has the same format.
public struct RevokedRow: Hashable, Sendable {
  /// The name in the certificate.
  public let name: String
  /// Who revoked it, when and why.
  public let by: String
  public let at: String
  public let reason: String
  /// If the row revokes a name: the hashes of the new public keys that are allowed to use that name again.
  public var accepted: [Digest] = []

  /// The start of `name` in a row that ends OpenID Connect sessions. Its hash is that of no key, so it means nothing to
  /// nodes.
  package static let sessionsPrefix: String = "the sessions of "
  package var endsSessions: Bool { name.hasPrefix(Self.sessionsPrefix) }

  public init(name: String, by: String, at: String, reason: String) {
    self.name = name
    self.by = by
    self.at = at
    self.reason = reason
  }

  /// Never fails: a certificate stays revoked even if the notes about it cannot be read.
  public init(from bytes: [UInt8]) {
    let value = try? JSONValue(parsing: bytes)
    func text(_ name: String) -> String { value?[name]?.string ?? "" }
    self.init(name: text("name"), by: text("by"), at: text("at"), reason: text("reason"))
    accepted = (value?["accepted"]?.array ?? []).compactMap { $0.string.flatMap { Digest(hexadecimal: $0) } }
  }

  public var bytes: [UInt8] {
    row(
      [
        "name": .string(name), "by": .string(by), "at": .string(at), "reason": .string(reason),
        "accepted": hashes(accepted),
      ], []
    ).serialized()
  }
}

/// Encodes digests as a sorted JSON array. Returns nil if there are none, so that the field is omitted.
func hashes(_ digests: [Digest]) -> JSONValue? {
  digests.isEmpty ? nil : .array(digests.map(\.description).sorted().map { .string($0) })
}
