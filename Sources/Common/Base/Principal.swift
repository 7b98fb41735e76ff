/// An authenticated caller's name: `SUPPLIER/KIND/NAME`, as in `b/service/booking`. Roles are granted to this name, and
/// writes are attributed to it.
public struct Principal: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: String, Hashable, Sendable, CaseIterable {
    case node
    case service
    case person
    /// The holder of a token for HTTP.
    case token
  }

  public let supplier: String
  public let kind: Kind
  /// The whole name, in lower case.
  public let description: String

  /// The most bytes that a whole name can have.
  public static let bytesMax = 512

  /// Returns nil unless the text has the form `SUPPLIER/KIND/NAME`.
  public init?(_ text: String) {
    let parts = text.lowercased().split(separator: "/", omittingEmptySubsequences: false)
    guard text.utf8.count <= Self.bytesMax, parts.count == 3, parts.allSatisfy(Self.isPart),
      let kind = Kind(rawValue: String(parts[1]))
    else { return nil }
    self.init(supplier: String(parts[0]), kind: kind, name: String(parts[2]))
  }

  package init(supplier: String, kind: Kind, name: String) {
    self.supplier = supplier
    self.kind = kind
    description = "\(supplier)/\(kind.rawValue)/\(name.lowercased())"
  }

  /// Returns a supplier's name as it appears in principals and host names: in lower case, with `--` for each dot.
  public static func label(ofSupplier supplier: String) -> String {
    supplier.lowercased().split(separator: ".", omittingEmptySubsequences: false).joined(separator: "--")
  }

  /// Whether the text consists of lower-case letters, digits, `-`, `_` and `.`.
  public static func isPart(_ text: some StringProtocol) -> Bool {
    !text.isEmpty
      && text.utf8.allSatisfy { (0x61...0x7A).contains($0) || (0x30...0x39).contains($0) || "-_.".utf8.contains($0) }
  }
}
