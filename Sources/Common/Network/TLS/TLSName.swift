public import QuartetBase

/// The name of a certificate's holder: a URI in the form of a SPIFFE ID, such as
/// `spiffe://a.encounters.example/node/england/england-1`.
public struct TLSName: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: String, Hashable, Sendable {
    case node
    case service
    case person
  }

  /// The first label of the URI's host, in the form that ``label(ofSupplier:)`` returns.
  public let supplier: String
  /// The URI's host without its first label.
  public let cluster: String
  public let kind: Kind
  /// A node's nation. Nil for services and persons.
  public let nation: Nation?
  public let name: String

  static let scheme = "spiffe://"

  /// Parses a URI, or returns nil if it is malformed. Ports, user names and percent escapes are rejected, so that this
  /// parser and OpenSSL's name constraint check agree on the host.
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

  /// Returns a supplier's name as it appears in a host name: in lower case, with `--` for each dot.
  public static func label(ofSupplier supplier: String) -> String { Principal.label(ofSupplier: supplier) }

  /// The name to which roles are granted and writes are attributed.
  public var principal: Principal {
    Principal(supplier: supplier, kind: kind == .node ? .node : kind == .person ? .person : .service, name: name)
  }

  /// Returns an error message unless this name matches the given node, nation and supplier.
  package func mismatch(node: String, nation: String, supplier: String) -> String? {
    let label = Self.label(ofSupplier: supplier)
    if kind == .node, name == node, self.nation?.description == nation, self.supplier == label { return nil }
    return "the certificate belongs to \(self), not to node \(node) (\(nation), supplier \(label))"
  }

  /// Checks a text that passed ``isHost(_:)`` against the stricter domain name rules of RFC 5280 and Java. Returns the
  /// problem, or nil if there is none.
  /// - Parameter isWhole: false if further labels follow it.
  package static func domainProblem(_ text: String, isWhole: Bool = true) -> String? {
    let labels = text.split(separator: ".")
    if text.contains("_") { return "it has a '_'" }
    if labels.contains(where: { $0.hasPrefix("-") || $0.hasSuffix("-") }) { return "a label begins or ends with '-'" }
    if labels.contains(where: { $0.count > 63 }) { return "a label has more than 63 characters" }
    return isWhole && labels.last?.first?.isNumber == true ? "its last label begins with a digit" : nil
  }

  /// True if the text consists of dot-separated labels of lower-case letters, digits, `-` and `_`.
  package static func isHost(_ text: String) -> Bool {
    text.utf8.count <= 255
      && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
        !part.isEmpty && part.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-" || $0 == "_") }
      }
  }
}
