import Glibc

/// A CIDR range, used in the name constraints that limit which IP addresses an authority may certify.
package struct IPNetwork {
  private let address: [UInt8]
  private let mask: [UInt8]

  /// Parses `10.1.0.0/16` or `fd00::/8`. Clears the host bits, because Java matches no address against a name
  /// constraint that has them set.
  package init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2, let bytes = Self.bytes(of: parts[0]), let length = Int(parts[1]),
      (0...bytes.count * 8).contains(length)
    else { return nil }
    mask = bytes.indices.map { ~(0xFF >> max(0, length - $0 * 8)) }
    address = zip(bytes, mask).map { $0 & $1 }
  }

  /// The name constraint as OpenSSL takes it, with a mask in place of the prefix length.
  package var constraint: String { "IP:\(Self.text(of: address))/\(Self.text(of: mask))" }

  package static func isAddress(_ text: String) -> Bool { bytes(of: text) != nil }

  private static func bytes(of text: String) -> [UInt8]? {
    var bytes = [UInt8](repeating: 0, count: text.contains(":") ? 16 : 4)
    return inet_pton(text.contains(":") ? AF_INET6 : AF_INET, text, &bytes) == 1 ? bytes : nil
  }

  /// Formats an IPv4 address (4 bytes) or an IPv6 address (16 bytes).
  static func text(of bytes: [UInt8]) -> String {
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, bytes, &text, socklen_t(text.count))
    return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}
