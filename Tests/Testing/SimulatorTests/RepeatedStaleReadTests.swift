import QuartetBase
import QuartetClientCore
import QuartetModel
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetReplica
@testable import QuartetSimulator

struct RepeatedStaleReadTests {
  /// One client of a healthy cluster, which makes one call after the other.
  private struct Reader {
    let world: World
    private var number: UInt64 = 1_000_000

    init(seed: UInt64) throws { world = try FailoverRun(seed: seed).world }

    /// How often the replicas of the client's keyspace have asked for the leader's confirmation.
    var questions: UInt64 {
      world.nodes.compactMap(\.replicas).flatMap(\.groups).filter { $0.group == world.clients[0].group }
        .reduce(0) { $0 + $1.reads.counter }
    }

    static let request = ReadRequest(
      consistency: .stale(maxAge: .seconds(5), notBefore: .zero), query: .range(RangeQuery(range: .all, limit: 1)))

    mutating func reply(at node: Int) throws -> ClientReply {
      try call(.read(keyspace: world.clients[0].keyspace, Self.request, node: world.nodes[node].id.name))
    }

    mutating func read(at node: Int) throws -> (revision: Revision, staleness: Staleness?) {
      let reply = try reply(at: node)
      guard case .read(let result) = reply.body else { throw FailoverRun.Failure(description: "not a read") }
      return (reply.header.revision, result.staleness)
    }

    mutating func write() throws -> Revision {
      let put = Transaction(success: [.put(key: "k", value: Value([1]), wantsPrevious: false)])
      return try call(.write(keyspace: world.clients[0].keyspace, Write(.transaction(put)))).header.revision
    }

    private mutating func call(_ body: Call.Body) throws -> ClientReply {
      var result: Result<ClientReply, CallFailure>?
      world.clients[0].machine?.onFinish = { result = $1 }
      number += 1
      world.tell(0, .call(CallID(number), Call(body, timeout: .seconds(5))))
      while result == nil { world.step() }
      return try #require(result).get()
    }
  }

  @Test("Most repeated stale reads ask no leader, and all ages are certain", arguments: 1...3 as ClosedRange<UInt64>)
  func repeated(seed: UInt64) async throws {
    try await onThread {
      var reader = try Reader(seed: seed)
      let before = reader.questions
      let answers = try (0..<200).map { try reader.read(at: $0 % 5) }
      #expect(answers.allSatisfy { $0.staleness?.isLeast == false })
      #expect(reader.questions - before < 100, "\(reader.questions - before)")
    }
  }

  @Test("The simulator reports an answer that lacks a write from before its stated age", arguments: [true, false])
  func understatedAge(lacksWrite: Bool) async throws {
    try await onThread {
      var reader = try Reader(seed: 1)
      let (world, older, newer) = (reader.world, try reader.write(), try reader.write())
      for node in 0..<5 { _ = try reader.read(at: node) }
      var reply = try reader.reply(at: 0)
      guard case .read(var result) = reply.body else { throw FailoverRun.Failure(description: "not a read") }
      result.staleness = Staleness(age: .zero)
      (reply.body, reply.header.revision) = (.read(result), lacksWrite ? older : newer)
      let group = world.clients[0].group
      world.checkAge(
        of: reply, to: ClientCall(id: 1, client: 0, group: group, body: .read(Reader.request), invoked: .zero))
      #expect((world.violation != nil) == lacksWrite)
    }
  }

  @Test("A client's stale reads see its own writes at every node", arguments: 1...3 as ClosedRange<UInt64>)
  func ownWrites(seed: UInt64) async throws {
    try await onThread {
      var reader = try Reader(seed: seed)
      for round in 0..<50 {
        let written = try reader.write()
        let answer = try reader.read(at: round % 5)
        #expect(answer.revision >= written && answer.staleness?.isLeast == false)
      }
    }
  }
}
