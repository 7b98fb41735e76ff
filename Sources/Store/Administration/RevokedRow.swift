import QuartetJSON

/// The row `c/revoked/SHA256`: a certificate or an authority that every node refuses. The key alone decides.
public struct RevokedRow: Hashable, Sendable {
  /// The name in the certificate.
  public let name: String
  /// Who revoked it, when and why.
  public let by: String
  public let at: String
  public let reason: String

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
  }

  public var bytes: [UInt8] {
    row(["name": .string(name), "by": .string(by), "at": .string(at), "reason": .string(reason)], []).serialized()
  }
}
