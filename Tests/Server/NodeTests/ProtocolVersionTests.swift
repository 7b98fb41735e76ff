import Glibc
import QuartetBase
import QuartetNetwork
import QuartetTesting
import QuartetTopology
import QuartetWire
import Testing

@testable import QuartetNode

/// A minimal client that sends exactly the frames that a test specifies, over a blocking socket.
private final class PlainClient {
  private let descriptor: Int32
  private var received: [UInt8] = []
  private var number: UInt64 = 0

  init(_ address: Address) throws {
    descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var target = sockaddr_in()
    target.sin_family = sa_family_t(AF_INET)
    target.sin_port = address.port.bigEndian
    target.sin_addr.s_addr = in_addr_t(INADDR_LOOPBACK).bigEndian
    let connected = withUnsafePointer(to: &target) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    try #require(connected == 0)
    try send(ConnectionPreamble(role: .client).encoded)
  }

  deinit { close(descriptor) }

  private func send(_ bytes: [UInt8]) throws {
    try #require(Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count)
  }

  /// Sends a request, and returns the reply's bytes without the length prefix.
  func ask(_ body: ClientRequest.Body) throws -> [UInt8] {
    number += 1
    var writer = ByteWriter()
    QuartetWire.Frame.append(ClientRequest(number: number, body: body), to: &writer)
    try send(writer.bytes)
    while true {
      if let count = try QuartetWire.Frame.length(in: received),
        received.count >= count + QuartetWire.Frame.lengthByteCount
      {
        let reply = Array(received[QuartetWire.Frame.lengthByteCount..<(count + QuartetWire.Frame.lengthByteCount)])
        received.removeFirst(count + QuartetWire.Frame.lengthByteCount)
        return reply
      }
      var piece = [UInt8](repeating: 0, count: 65_536)
      let count = recv(descriptor, &piece, piece.count, 0)
      try #require(count > 0)
      received += piece[..<count]
    }
  }
}

@Suite("Protocol versions of clients", .serialized)
struct ProtocolVersionTests {
  private static let settings = """
    name = "solo"
    nation = "wales"
    supplier = "test"
    data = "unused"
    [listen]
    client = "127.0.0.1:0"
    peer = "127.0.0.1:0"
    http = "127.0.0.1:0"
    [diagnostics]
    log-level = "error"
    """

  @Test("A client is answered in the highest version that both know", arguments: [1...8, 8...8, 8...10])
  func status(_ offered: ClosedRange<UInt16>) throws {
    let node = try NodeServer.start(try NodeConfiguration(parsing: Self.settings), storage: .memory)
    defer {
      node.stop()
      _ = node.wait()
    }
    let client = try PlainClient(node.client)
    let greeting = try ClientReply(decoding: try client.ask(.hello(ClientHello(versions: offered, name: "test"))))
    #expect(greeting.body == .hello(version: min(offered.upperBound, 9)))
    let bytes = try client.ask(.status)
    // Bytes 1 and 2 of a reply, after its kind, hold its format version.
    #expect(bytes[1...2] == [8, 0])
    guard case .status(let status) = try ClientReply(decoding: bytes).body else {
      Issue.record("no status")
      return
    }
    #expect(status.node == "solo")
  }

  @Test("Who has no version in common is told which one there is, and what to do", arguments: [1...1, 1...7, 10...11])
  func none(_ offered: ClosedRange<UInt16>) throws {
    let node = try NodeServer.start(try NodeConfiguration(parsing: Self.settings), storage: .memory)
    defer {
      node.stop()
      _ = node.wait()
    }
    let client = try PlainClient(node.client)
    let reply = try ClientReply(decoding: try client.ask(.hello(ClientHello(versions: offered, name: "test"))))
    guard case .failed(let failure) = reply.body else {
      Issue.record("it was greeted")
      return
    }
    #expect(failure.code == .unsupported)
    #expect(failure.message.contains("8 to 9") && failure.message.contains("UPGRADE.md"))
  }
}
