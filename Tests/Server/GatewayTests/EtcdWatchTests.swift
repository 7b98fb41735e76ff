import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetGateway
@testable import QuartetHTTP

@Suite("Watches over HTTP", .hangLimit)
struct EtcdWatchTests {
  private struct OneKeyspace: Stores {
    let keyspace: MemoryKeyspace
    func store(_ name: String) -> any KeyValueStore { keyspace }
    func cluster(timeout: Interval) async throws(QuartetError) -> ClusterMap {
      throw QuartetError(code: .unavailable, outcome: .notApplied, message: "there is no cluster")
    }
  }

  private let keyspace: MemoryKeyspace = MemoryKeyspace("england")

  private func gateway(_ limits: GatewayLimits = GatewayLimits()) -> Gateway {
    Gateway(stores: OneKeyspace(keyspace: keyspace), node: "england-1", limits: limits) { $0(.well, true) }
  }

  private func create(_ key: String, from start: UInt64, id: Int = 0) -> String {
    #"{"create_request":{"key":"\#(base64(key))","start_revision":\#(start),"watch_id":\#(id)}}"#
  }

  private func put(_ key: String, _ value: Value = "x") async throws -> UInt64 {
    try await keyspace.put(Key(key), value).revision.rawValue
  }

  /// Reads the first messages of a watch as the HTTP server does, and then hangs up.
  private func first(_ count: Int, of body: String, limits: GatewayLimits = GatewayLimits()) async throws -> [JSONValue]
  {
    let answer = await gateway(limits).post("watch", body)
    let stream = try #require(answer.stream, "\(answer.text)")
    defer { stream.close() }
    let (wakes, waker) = AsyncStream<Void>.makeStream()
    stream.attach { waker.yield() }
    waker.yield()
    var results: [JSONValue] = []
    for await _ in wakes {
      let (piece, isFinished) = stream.take()
      if let piece { results.append(try #require(try JSONValue(parsing: piece)["result"])) }
      if results.count == count || isFinished { break }
      stream.noteRoom()
    }
    try #require(results.count == count)
    return results
  }

  private func revision(_ result: JSONValue) -> UInt64? { result["header"]?["revision"]?.string.flatMap { UInt64($0) } }

  @Test("`created` has the revision before the start, and never zero or one that is not reached")
  func created() async throws {
    _ = try await put("a")
    let second = try await put("a")
    let newest = try await put("a")
    for (start, told) in [(second, second - 1), (1, 1), (0, newest), (newest + 50, newest)] {
      let results = try await first(1, of: create("a", from: start))
      #expect(results[0]["created"] == true)
      #expect(revision(results[0]) == told, "from \(start)")
    }
  }

  @Test("Marks arrive although every change is filtered out, and never name a revision that is not reached")
  func marks() async throws {
    let newest = try await put("a")
    let early = create("a", from: newest + 50).replacing("}}", with: #","progress_notify":true}}"#)
    #expect(try await first(2, of: early).map(revision) == [newest, newest])
    // Write a key before each of the watch's polls, so that no update is ever empty.
    keyspace.intercept { [keyspace] _ in
      keyspace.damage([.put(key: "a", value: "x", wantsPrevious: false)])
      return .normal
    }
    defer { keyspace.intercept(nil) }
    let filtered = create("a", from: 0).replacing("}}", with: #","progress_notify":true,"filters":["NOPUT"]}}"#)
    let mark = try await first(2, of: filtered)[1]
    let marked = try #require(revision(mark))
    #expect(mark["events"] == nil && marked > newest)
  }

  @Test("A watch that is cancelled for lack of room has not passed its first change")
  func cancelledForRoom() async throws {
    _ = try await put("other")
    let start = try await put("a", Value([UInt8](repeating: 7, count: 1_000)))
    var limits = GatewayLimits()
    limits.bytesMax = 100
    let last = try await first(2, of: create("a", from: start), limits: limits)[1]
    #expect(last["canceled"] == true)
    #expect(revision(last) == start - 1)
  }

  @Test("A watch that is cancelled at a value that it cannot send has not passed that value")
  func cancelledAtValue() async throws {
    _ = try await put("other")
    var unreadable = Value([1])
    unreadable.codec = 9
    let start = try await put("a", unreadable)
    let last = try await first(2, of: create("a", from: start))[1]
    #expect(last["canceled"] == true)
    #expect(revision(last) == start - 1)
  }

  @Test("A watch from the compacted revision is told why it is cancelled, and where it can start")
  func compacted() async throws {
    _ = try await put("a")
    let deleted = try await keyspace.delete("a").revision
    let later = try await put("a")
    try await keyspace.compact(deleted)
    let last = try await first(2, of: create("a", from: deleted.rawValue))[1]
    #expect(last["cancel_reason"]?.string?.contains("revision \(deleted) are compacted") == true)
    #expect(last["compact_revision"] == .protobuf(later))
    #expect(revision(last) == deleted.rawValue - 1)
    let resumed = try await first(2, of: create("a", from: later))[1]
    #expect(resumed["events"]?[0]?["kv"]?["mod_revision"] == .protobuf(later))
  }

  @Test("The watches of one body are created in order, and each gets its own changes under its id")
  func several() async throws {
    let start = try await put("a")
    for key in ["b", "c"] { _ = try await put(key) }
    let body = create("a", from: start) + "\n" + create("b", from: start, id: 7) + create("c", from: start) + "\n"
    let results = try await first(6, of: body)
    #expect(results.prefix(3).allSatisfy { $0["created"] == true })
    let ids = results.map { $0["watch_id"]?.string ?? "0" }
    #expect(ids.prefix(3) == ["0", "7", "1"])
    let keys = zip(ids, results).dropFirst(3).map { "\($0) \($1["events"]?[0]?["kv"]?["key"]?.string ?? "")" }
    #expect(keys.sorted() == ["0 \(base64("a"))", "1 \(base64("c"))", "7 \(base64("b"))"])
  }

  @Test("Each watch of a body counts for the node's limit, and a refused body keeps no place")
  func places() async throws {
    var limits = GatewayLimits()
    limits.watchesMax = 2
    let gateway = gateway(limits)
    let one = create("a", from: 0)
    #expect(await gateway.post("watch", one + one + one).code == 429)
    let answer = await gateway.post("watch", one + one)
    #expect(answer.code == 200)
    answer.stream?.close()
  }

  @Test("A body is refused as a whole if one of its messages cannot be served")
  func refused() async {
    let one = create("a", from: 0, id: 3)
    let bodies: [(body: String, code: Int, words: String)] = [
      (one + one, 400, "'watch_id': 3"), (one + "{", 400, "not valid JSON"), (one + "7", 400, "JSON object"),
      (one + #"{"progress_request":{}}"#, 501, "progress_notify"),
      (String(repeating: create("a", from: 0), count: 129), 400, "more than 128 messages"),
    ]
    for (body, code, words) in bodies {
      let answer = await gateway().post("watch", body)
      #expect(answer.code == code && answer.text.contains(words), "\(answer.text)")
    }
  }
}
