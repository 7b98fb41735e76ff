import QuartetBase
import Glibc
import QuartetModel
import QuartetNetwork
import Synchronization
import QuartetWire

/// Clients that ask for a great deal and read none of it: what a service does whose threads all hang. A node may cut them
/// off; then they come again.
final class StalledClients: Sendable {
  private let isEnding = Atomic<Bool>(false)
  private let thread: Mutex<WorkerThread?>

  /// - Parameters:
  ///   - addresses: of the nodes; so many connections go to each.
  ///   - range: what they ask for.
  init(_ addresses: [String], each count: Int, keyspace: String, range: KeyRange) throws {
    thread = Mutex(nil)
    let targets = try addresses.flatMap { Array(repeating: try Address(parsing: $0), count: count) }
    let (greeting, question) = Self.bytes(keyspace, range)
    let worker = try WorkerThread(name: "stalled-clients") {
      var sockets = targets.map { Self.connect($0, greeting) }
      while !self.isEnding.load(ordering: .acquiring) {
        for place in sockets.indices where !Self.ask(sockets[place], question) {
          close(sockets[place])
          sockets[place] = Self.connect(targets[place], greeting)
        }
        usleep(20_000)
      }
      for socket in sockets { close(socket) }
    }
    thread.withLock { $0 = worker }
  }

  func end() {
    isEnding.store(true, ordering: .releasing)
    thread.withLock { $0.take() }?.join()
  }

  private static func bytes(_ keyspace: String, _ range: KeyRange) -> (greeting: [UInt8], question: [UInt8]) {
    var greeting = ByteWriter()
    greeting.raw(ConnectionPreamble(role: .client).encoded)
    let hello = ClientHello(versions: Versions.protocolRange, name: "quartet-bench-stalled")
    QuartetWire.Frame.append(ClientRequest(number: 1, body: .hello(hello)), to: &greeting)
    var question = ByteWriter()
    let read = ReadRequest(consistency: .linearizable, query: .range(RangeQuery(range: range, limit: 1_000)))
    // Whoever reads no answers need not tell them apart.
    QuartetWire.Frame.append(ClientRequest(number: 2, body: .read(keyspace: keyspace, read)), to: &question)
    return (greeting.bytes, question.bytes)
  }

  /// A connection with little room for answers; -1 when there is none.
  private static func connect(_ address: Address, _ greeting: [UInt8]) -> Int32 {
    for to in ((try? address.resolve()) ?? []).compactMap({ $0.socketAddress() }) {
      let made = connect(to: to, greeting)
      if made >= 0 { return made }
    }
    return -1
  }

  private static func connect(to: SocketAddress, _ greeting: [UInt8]) -> Int32 {
    let made = socket(to.family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard made >= 0 else { return -1 }
    var room: Int32 = 4_096
    setsockopt(made, SOL_SOCKET, SO_RCVBUF, &room, socklen_t(MemoryLayout<Int32>.size))
    let isConnected = to.bytes.withUnsafeBytes {
      Glibc.connect(made, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count)) == 0
    }
    guard isConnected, fcntl(made, F_SETFL, O_NONBLOCK) == 0, send(made, greeting) == greeting.count else {
      close(made)
      return -1
    }
    return made
  }

  /// Asks once more, while the node listens.
  /// - Returns: false when the connection is gone.
  private static func ask(_ socket: Int32, _ question: [UInt8]) -> Bool {
    for _ in 0..<16 {
      let count = send(socket, question)
      if count == question.count { continue }
      // Half a question would end the conversation, and the node reads no more anyway.
      return count < 0 && errno == EAGAIN
    }
    return true
  }

  private static func send(_ socket: Int32, _ bytes: [UInt8]) -> Int {
    bytes.withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
  }
}
