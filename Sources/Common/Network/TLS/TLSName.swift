public import QuartetBase

/// Whom a certificate names: one URI in the form of a SPIFFE ID, such as
/// `spiffe://a.encounters.example/node/england/england-1`.
public struct TLSName: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: String, Hashable, Sendable {
    case node
    case service
    case person
  }

  /// The first part of the host, as ``label(ofSupplier:)`` writes it.
  public let supplier: String
  /// The rest of the host.
  public let cluster: String
  public let kind: Kind
  /// Only nodes have one.
  public let nation: Nation?
  public let name: String

  static let scheme = "spiffe://"

  /// Returns nil for any other form. Ports, user names and escapes are refused, so that OpenSSL's check of name
  /// constraints sees the same host.
  public init?(uri: String) {
    guard uri.hasPrefix(Self.scheme) else { return nil }
    let parts = uri.dropFirst(Self.scheme.count).split(separator: "/", omittingEmptySubsequences: false).map(
      String.init)
    guard parts.count >= 3, Self.isHost(parts[0]), let dot = parts[0].firstIndex(of: "."),
      let kind = Kind(rawValue: parts[1]), parts.count == (kind == .node ? 4 : 3)
    else { return nil }
    supplier = String(parts[0][..<dot])
    cluster = String(parts[0][dot...].dropFirst())
    self.kind = kind
    name = parts[parts.count - 1]
    nation = kind == .node ? Nation(parts[2]) : nil
    guard name.utf8.count <= 63, name.allSatisfy(\.isASCII), Self.isHost(name.lowercased()) else { return nil }
    guard kind != .node || nation != nil && NodeID(name) != nil else { return nil }
  }

  package init?(host: String, kind: Kind, nation: Nation? = nil, name: String) {
    self.init(uri: "\(Self.scheme)\(host)/\(kind)/\(nation.map { "\($0)/" } ?? "")\(name)")
  }

  public var host: String { "\(supplier).\(cluster)" }
  public var uri: String { "\(Self.scheme)\(host)/\(kind)/\(nation.map { "\($0)/" } ?? "")\(name)" }
  /// The URI of the authority that issues this name.
  package var authorityURI: String { Self.scheme + host }
  public var description: String { "\(kind) \(name) (\(nation.map { "\($0), " } ?? "")supplier \(supplier))" }

  /// How a supplier's name stands in a host: in lower case, with `--` for a dot.
  public static func label(ofSupplier supplier: String) -> String { Principal.label(ofSupplier: supplier) }

  /// The name in grants and in the record of writers.
  public var principal: Principal {
    Principal(supplier: supplier, kind: kind == .node ? .node : kind == .person ? .person : .service, name: name)
  }

  /// Why this is not the name of that node; nil if it is.
  package func mismatch(node: String, nation: String, supplier: String) -> String? {
    let label = Self.label(ofSupplier: supplier)
    if kind == .node, name == node, self.nation?.description == nation, self.supplier == label { return nil }
    return "the certificate is of \(self), not of node \(node) (\(nation), supplier \(label))"
  }

  /// Why a text that ``isHost(_:)`` accepts is no proper domain name, which RFC 5280 and Java demand; nil if it is one.
  /// - Parameter isWhole: false if further labels follow it.
  package static func domainProblem(_ text: String, isWhole: Bool = true) -> String? {
    let labels = text.split(separator: ".")
    if text.contains("_") { return "it has a '_'" }
    if labels.contains(where: { $0.hasPrefix("-") || $0.hasSuffix("-") }) { return "a label begins or ends with '-'" }
    if labels.contains(where: { $0.count > 63 }) { return "a label has more than 63 characters" }
    return isWhole && labels.last?.first?.isNumber == true ? "its last label begins with a digit" : nil
  }

  /// Whether it consists of lower-case letters, digits, `-` and `_`, with single dots between.
  package static func isHost(_ text: String) -> Bool {
    text.utf8.count <= 255
      && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
        !part.isEmpty && part.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-" || $0 == "_") }
      }
  }
}
