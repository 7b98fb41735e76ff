import CQuartetTLS
import Glibc
import QuartetBenchmarking
import QuartetNetwork
import QuartetSystem

/// A non-blocking connection to a node's HTTP port, which carries one request at a time.
///
/// It calls OpenSSL directly, so that the client that compares Quartet with etcd uses none of Quartet's network code.
final class HTTPSConnection {
  let node: FaultTopology.Node
  /// The poll(2) events to wait for before the next call of ``advance()``.
  private(set) var interest: pollfd
  private let session: OpaquePointer?
  private var output: [UInt8] = []
  private var input: [UInt8] = []

  init(to node: FaultTopology.Node, _ context: ClientTLS.Context) throws {
    self.node = node
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    interest = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    session = SSL_new(context.pointer)
    guard descriptor >= 0, session != nil else { throw Problem("cannot make a socket: \(SystemText.error(errno))") }
    SSL_set_fd(session, descriptor)
    SSL_set_connect_state(session)

    var isOn: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, socklen_t(MemoryLayout<Int32>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = FaultTopology.httpPort.bigEndian
    address.sin_addr.s_addr = inet_addr(node.host)
    // Ignore the result: if the connection fails, the first write reports it.
    _ = withUnsafeBytes(of: address) { bytes in
      connect(descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(bytes.count))
    }
  }

  deinit {
    SSL_free(session)
    close(interest.fd)
  }

  func begin(_ request: [UInt8]) {
    output = request
    input = []
  }

  /// Sends and receives what it can without waiting. Returns the answer once it is complete.
  func advance() throws -> HTTPAnswer? {
    ERR_clear_error()
    if !output.isEmpty {
      let count = SSL_write(session, output, Int32(output.count))
      guard count > 0 else {
        try updateInterest(after: count)
        return nil
      }
      output = []
    }
    var record = [UInt8](repeating: 0, count: 16 << 10)
    while true {
      let count = SSL_read(session, &record, Int32(record.count))
      guard count > 0 else {
        try updateInterest(after: count)
        return nil
      }
      let received = input + record[..<Int(count)]
      if let answer = try HTTPAnswer(received.span) { return answer }
      input = received
    }
  }

  private func updateInterest(after result: Int32) throws {
    switch SSL_get_error(session, result) {
    case SSL_ERROR_WANT_READ: interest.events = Int16(POLLIN)
    case SSL_ERROR_WANT_WRITE: interest.events = Int16(POLLOUT)
    default:
      let reason = ERR_reason_error_string(ERR_get_error()).map { String(cString: $0) } ?? "it was refused or closed"
      throw Problem("the connection to \(node.name) failed: \(reason)")
    }
  }
}
