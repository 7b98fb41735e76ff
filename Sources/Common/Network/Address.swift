import CQuartetLinux
import Glibc
import QuartetBase

/// A TCP address: a host name or a literal IPv4 or IPv6 address, and a port.
///
/// Nothing is looked up here. A ``Reactor`` resolves a name when it dials or listens.
public struct Address: Hashable, Sendable, CustomStringConvertible {
  /// `127.0.0.1`, `::1`, `wales-1.example`, or `localhost`, which always means 127.0.0.1.
  public let host: String
  public let port: UInt16

  /// - Throws: ``NetworkError/invalidAddress(_:)`` if `host` is no literal address.
  public init(host: String, port: UInt16) throws(NetworkError) {
    self.init(uncheckedHost: host, port: port)
    guard socketAddress() != nil else { throw .invalidAddress(description) }
  }

  /// Parses `127.0.0.1:7400`, `[::1]:7400` or `wales-1.example:7400`.
  public init(parsing text: String) throws(NetworkError) {
    guard let parsed = HostAndPort(text) else { throw .invalidAddress(text) }
    self.init(uncheckedHost: parsed.host, port: parsed.port)
  }

  /// The same host with another port.
  public func with(port: UInt16) -> Address { Address(uncheckedHost: host, port: port) }

  /// `127.0.0.1` with `port`; port 0 lets the system choose one.
  public static func loopback(port: UInt16) -> Address { Address(uncheckedHost: "127.0.0.1", port: port) }

  private init(uncheckedHost host: String, port: UInt16) {
    self.host = host
    self.port = port
  }

  public var description: String { host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)" }

  /// True for addresses that never leave this machine: the only ones on which plaintext may be served.
  /// False for a host name, which may resolve to anything.
  public var isLoopback: Bool { HostAndPort.isLoopback(host) }

  /// A literal address as the system writes it.
  package var canonical: Address { socketAddress().map { Address($0) } ?? self }

  /// Whether the host has to be resolved.
  public var isName: Bool { HostAndPort.isName(host) }
}

/// A `sockaddr` of either family with its length.
package struct SocketAddress {
  var storage = sockaddr_storage()
  var length = socklen_t(MemoryLayout<sockaddr_storage>.size)

  package var family: Int32 { Int32(storage.ss_family) }

  package var bytes: [UInt8] { withUnsafeBytes(of: storage) { Array($0.prefix(Int(length))) } }

  func withPointer<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
    withUnsafePointer(to: storage) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) }
    }
  }

  mutating func withMutablePointer<Result>(
    _ body: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Result
  ) -> Result {
    withUnsafeMutablePointer(to: &storage) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, &length) }
    }
  }
}

extension Address {
  /// nil of a host name.
  package func socketAddress() -> SocketAddress? {
    var result = SocketAddress()
    var four = sockaddr_in()
    if inet_pton(AF_INET, host == "localhost" ? "127.0.0.1" : host, &four.sin_addr) == 1 {
      four.sin_family = sa_family_t(AF_INET)
      four.sin_port = port.bigEndian
      withUnsafeMutableBytes(of: &result.storage) { $0.storeBytes(of: four, as: sockaddr_in.self) }
      result.length = socklen_t(MemoryLayout<sockaddr_in>.size)
      return result
    }
    var six = sockaddr_in6()
    if inet_pton(AF_INET6, host, &six.sin6_addr) == 1 {
      six.sin6_family = sa_family_t(AF_INET6)
      six.sin6_port = port.bigEndian
      withUnsafeMutableBytes(of: &result.storage) { $0.storeBytes(of: six, as: sockaddr_in6.self) }
      result.length = socklen_t(MemoryLayout<sockaddr_in6>.size)
      return result
    }
    return nil
  }

  /// What the kernel reported; `0.0.0.0:0` for a family that is not TCP's.
  init(_ address: SocketAddress) {
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    switch address.family {
    case AF_INET:
      var four = withUnsafeBytes(of: address.storage) { $0.loadUnaligned(as: sockaddr_in.self) }
      _ = inet_ntop(AF_INET, &four.sin_addr, &text, socklen_t(text.count))
      self.init(uncheckedHost: textOf(text), port: UInt16(bigEndian: four.sin_port))
    case AF_INET6:
      var six = withUnsafeBytes(of: address.storage) { $0.loadUnaligned(as: sockaddr_in6.self) }
      _ = inet_ntop(AF_INET6, &six.sin6_addr, &text, socklen_t(text.count))
      self.init(uncheckedHost: textOf(text), port: UInt16(bigEndian: six.sin6_port))
    default:
      self.init(uncheckedHost: "0.0.0.0", port: 0)
    }
  }
}

private func textOf(_ characters: [CChar]) -> String {
  String(decoding: characters.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
}

func errnoText(_ code: Int32) -> String {
  var text = [CChar](repeating: 0, count: 128)
  guard strerror_r(code, &text, text.count) == 0 else { return "errno \(code)" }
  return "\(textOf(text)) (errno \(code))"
}
