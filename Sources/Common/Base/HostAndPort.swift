import Glibc

/// A parsed TCP address, such as `10.1.3.2:7400`, `[fd00::2]:7400` or `wales-1.example:7400`.
///
/// Settings, commands and sockets all use this parser, so any address that a settings file accepts can also be dialled.
package struct HostAndPort: Hashable, Sendable {
  /// The host name or IP address. An IPv6 address has no brackets here.
  package let host: String
  package let port: UInt16

  /// Returns nil if the text is not a valid `HOST:PORT`.
  package init?(_ text: String) {
    guard let colon = text.utf8.lastIndex(of: UInt8(ascii: ":")) else { return nil }
    let digits = text.utf8[colon...].dropFirst()
    guard digits.allSatisfy(Self.isDigit), let port = UInt16(String(decoding: digits, as: UTF8.self)) else {
      return nil
    }
    let written = text.utf8[..<colon]
    let isBracketed = written.first == UInt8(ascii: "[") && written.last == UInt8(ascii: "]")
    host = String(decoding: isBracketed ? written.dropFirst().dropLast() : written, as: UTF8.self)
    self.port = port
    guard isBracketed ? Self.isIPv6(host) : Self.isIPv4(host) || Self.isDomain(host) else { return nil }
  }

  /// Whether the resolver has to be asked for this host. `localhost` always means 127.0.0.1.
  package static func isName(_ host: String) -> Bool { host != "localhost" && isDomain(host) }

  /// True for `localhost` and loopback IP addresses. Any other host name gives false, even one that begins with `127.`.
  package static func isLoopback(_ host: String) -> Bool {
    // A listener on [::] sees its IPv4 connections with the prefix ::ffff:.
    host == "localhost" || host == "::1" || host.hasPrefix("::ffff:127.") || (host.hasPrefix("127.") && isIPv4(host))
  }

  package var isName: Bool { Self.isName(host) }
  package var isLoopback: Bool { Self.isLoopback(host) }
  /// True for the wildcard addresses, which make a listener accept connections on all interfaces.
  package var isWildcard: Bool { host == "0.0.0.0" || host == "::" }

  /// Validates a domain name. `_` is allowed because container names use it. The last label must not be a number,
  /// because the resolver would read `10.1.3` or `0x7f.1` as an IP address.
  private static func isDomain(_ host: String) -> Bool {
    let name = host.utf8.dropLast(host.utf8.last == UInt8(ascii: ".") ? 1 : 0)
    let labels = name.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    guard name.count <= 253, let last = labels.last, !last.allSatisfy(isDigit),
      !last.map({ $0 | 0x20 }).starts(with: "0x".utf8)
    else { return false }
    let hyphen = UInt8(ascii: "-")
    return labels.allSatisfy { label in
      (1...63).contains(label.count) && label.first != hyphen && label.last != hyphen
        && label.allSatisfy { isDigit($0) || isLetter($0) || $0 == hyphen || $0 == UInt8(ascii: "_") }
    }
  }

  private static func isIPv4(_ host: String) -> Bool { isAddress(host, of: AF_INET) }
  private static func isIPv6(_ host: String) -> Bool { isAddress(host, of: AF_INET6) }

  private static func isAddress(_ host: String, of family: Int32) -> Bool {
    var address = in6_addr()
    // C would end the text at a zero byte.
    return !host.utf8.contains(0) && inet_pton(family, host, &address) == 1
  }

  private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }
  private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- UInt8(ascii: "a") < 26 }
}
