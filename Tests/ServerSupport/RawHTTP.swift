import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetTestSupport

/// One keep-alive connection to a node's HTTP port, as small as it can be. Every call blocks, so it belongs to a thread
/// of its own.
final class RawHTTP {
  typealias Failure = PlainSocket.Failure

  struct Answer: Sendable {
    var status: Int
    var body: [UInt8]
    /// The names are in lower case.
    var headers: [String: String] = [:]
    var json: JSONValue? { try? JSONValue(parsing: body) }
  }

  private let port: UInt16
  private var socket: PlainSocket?
  private var received: [UInt8] = []

  /// - Parameter address: on loopback, with its port.
  init(_ address: String) {
    port = (try? Address(parsing: address))?.port ?? 0
  }

  func post(
    _ path: String, _ body: JSONValue, headers: [String] = [], timeout: Interval = .hangLimit
  ) throws(Failure) -> Answer {
    try exchange("POST", path, body.serialized(), headers, timeout)
  }

  func get(_ path: String, timeout: Interval = .hangLimit) throws(Failure) -> Answer {
    try exchange("GET", path, [], [], timeout)
  }

  func exchange(
    _ method: String, _ path: String, _ body: [UInt8], _ headers: [String], _ timeout: Interval
  ) throws(Failure) -> Answer {
    let deadline = Clock.now() + timeout
    do {
      let socket = try connected(deadline)
      var head = "\(method) \(path) HTTP/1.1\r\nhost: 127.0.0.1:\(port)\r\ncontent-length: \(body.count)\r\n"
      for header in headers { head += header + "\r\n" }
      try socket.send(Array((head + "\r\n").utf8) + body, until: deadline)
      return try answer(deadline)
    } catch {
      socket = nil
      received = []
      throw error
    }
  }

  private func connected(_ deadline: Moment) throws(Failure) -> PlainSocket {
    if let socket { return socket }
    let made = try PlainSocket(port: port, until: deadline)
    socket = made
    return made
  }

  private func more(_ deadline: Moment) throws(Failure) {
    guard let bytes = try socket?.receive(until: deadline) else { throw .lost("the server closed the connection") }
    received += bytes
  }

  private func answer(_ deadline: Moment) throws(Failure) -> Answer {
    var end: Int?
    while true {
      end = LabFiles.positions(of: Array("\r\n\r\n".utf8), in: Array(received.prefix(16 << 10))).first
      if end != nil { break }
      try more(deadline)
    }
    guard let end else { throw .lost("no head") }
    let lines = String(decoding: received[0..<end], as: UTF8.self).split(separator: "\r\n")
    guard let first = lines.first, let status = Int(first.dropFirst(9).prefix(3)) else { throw .lost("no status") }
    var length = 0
    for line in lines.dropFirst() where line.lowercased().hasPrefix("content-length:") {
      length = Int(line.dropFirst(15).filter { $0 != " " }) ?? 0
    }
    while received.count < end + 4 + length { try more(deadline) }
    let body = Array(received[(end + 4)..<(end + 4 + length)])
    received.removeFirst(end + 4 + length)
    let fields = lines.dropFirst().map { $0.split(separator: ": ", maxSplits: 1) }.filter { $0.count == 2 }
    return Answer(status: status, body: body, headers: Dictionary(fields.map { ($0[0].lowercased(), String($0[1])) }) { "\($0), \($1)" })
  }
}

extension RawHTTP {
  /// What a call on one key gave.
  struct Row: Sendable {
    var value: [UInt8]?
    var term: UInt64
    var revision: UInt64
  }

  enum Refusal: Error {
    case failed(Failure)
    case refused(outcome: String, reason: String, status: Int)
  }

  func put(
    _ keyspace: String, _ key: [UInt8], _ value: [UInt8], headers: [String] = []
  ) throws(Refusal) -> Row {
    try call("/keyspaces/\(keyspace)/v3/kv/put", ["key": .base64(key), "value": .base64(value)], headers)
  }

  func get(_ keyspace: String, _ key: [UInt8]) throws(Refusal) -> Row {
    try call("/keyspaces/\(keyspace)/v3/kv/range", ["key": .base64(key)], [])
  }

  private func call(_ path: String, _ body: JSONValue, _ headers: [String]) throws(Refusal) -> Row {
    let answer: Answer
    do {
      answer = try post(path, body, headers: headers)
    } catch {
      throw .failed(error)
    }
    guard let json = answer.json else { throw .refused(outcome: "unknown", reason: "no JSON", status: answer.status) }
    guard answer.status == 200 else {
      throw .refused(
        outcome: json["outcome"]?.string ?? "unknown", reason: json["reason"]?.string ?? "?", status: answer.status)
    }
    let header = json["header"]
    let row = json["kvs"]?[0]
    return Row(
      value: row.map { $0["value"]?.base64Bytes ?? [] }, term: header?["raft_term"]?.protobufUInt64 ?? 0,
      revision: header?["revision"]?.protobufUInt64 ?? 0)
  }
}
