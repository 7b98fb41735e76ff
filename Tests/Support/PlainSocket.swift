import Glibc
public import QuartetBase
import QuartetNetwork

/// A blocking TCP connection on loopback. Unlike a reactor's connection, it can be half-closed, leave responses unread,
/// and stay open between the calls of one thread. It is closed on deinit.
public final class PlainSocket {
  public enum Failure: Error, CustomStringConvertible {
    /// Nothing of the request was sent.
    case notSent(String)
    /// It was sent, wholly or in part, and no answer came.
    case lost(String)

    public var description: String {
      switch self {
      case .notSent(let reason): "not sent: \(reason)"
      case .lost(let reason): "no answer: \(reason)"
      }
    }
  }

  private var descriptor: Int32

  public init(port: UInt16, until deadline: Moment) throws(Failure) {
    descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue), 0)
    guard descriptor >= 0 else { throw .notSent("socket: errno \(errno)") }
    var one: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &one, 4)
    if Self.withLoopback(port, { connect(descriptor, $0, $1) }) == 0 { return }
    guard errno == EINPROGRESS, wait(POLLOUT, deadline) else { throw .notSent("connect: errno \(errno)") }
    var problem: Int32 = 0
    var length = socklen_t(4)
    getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &problem, &length)
    guard problem == 0 else { throw .notSent("connect: errno \(problem)") }
  }

  deinit { close() }

  public func close() {
    if descriptor >= 0 { Glibc.close(descriptor) }
    descriptor = -1
  }

  /// Tells the server that nothing more will be sent. Its answers can still be read.
  public func endSending() { shutdown(descriptor, Int32(SHUT_WR)) }

  public func send(_ bytes: [UInt8], until deadline: Moment) throws(Failure) {
    var sent = 0
    while sent < bytes.count {
      let count = bytes[sent...].withUnsafeBytes {
        Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
      }
      if count > 0 {
        sent += count
      } else if errno == EAGAIN {
        guard wait(POLLOUT, deadline) else { throw .lost("sending took too long") }
      } else if errno != EINTR {
        throw .lost("send: errno \(errno)")
      }
    }
  }

  /// Returns the next bytes that arrive, or nil if the server has closed the connection.
  public func receive(until deadline: Moment) throws(Failure) -> [UInt8]? {
    var buffer = [UInt8](repeating: 0, count: 64 << 10)
    while true {
      let count = recv(descriptor, &buffer, buffer.count, 0)
      if count > 0 { return Array(buffer[..<count]) }
      if count == 0 { return nil }
      guard errno == EAGAIN || errno == EINTR else { throw .lost("recv: errno \(errno)") }
      guard wait(POLLIN, deadline) else { throw .lost("the answer took too long") }
    }
  }

  /// Whether a server could listen at this port of loopback now.
  public static func isFree(_ port: UInt16) -> Bool {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    guard descriptor >= 0 else { return false }
    defer { Glibc.close(descriptor) }
    return withLoopback(port) { bind(descriptor, $0, $1) } == 0
  }

  private func wait(_ events: Int32, _ deadline: Moment) -> Bool {
    while true {
      let left = (deadline - Clock.now()).milliseconds
      guard left > 0 else { return false }
      var entry = pollfd(fd: descriptor, events: Int16(events), revents: 0)
      let result = poll(&entry, 1, Int32(left))
      if result > 0 { return true }
      if result == 0 || errno != EINTR { return false }
    }
  }

  private static func withLoopback(_ port: UInt16, _ call: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    return withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { call($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
    }
  }
}
