import QuartetBase
import QuartetModel
import QuartetClient
import Synchronization
import Testing
import QuartetWire

/// Gives one row at a time, of those that were asked for.
private final class SlowGiver: KeyValueStore {
  let name = "wales"
  static let age = Interval.milliseconds(50)
  /// As of which revision it was asked, and how much time it was given.
  let asked = Mutex<[(revision: Revision, timeout: Interval)]>([])

  func read(
    _ query: ReadRequest.Query, options: ReadOptions
  ) async throws(QuartetError) -> Reply<ReadResult.Value> {
    guard case .rows(let keys, let revision) = query, let key = keys.first else {
      throw QuartetError(code: .unsupported, outcome: .notApplied, message: "rows alone")
    }
    let count = asked.withLock {
      $0.append((revision, options.timeout ?? .zero))
      return $0.count
    }
    let row = KeyValue(
      key: key, value: Value([UInt8(count)]), createRevision: Revision(7), modRevision: Revision(7), version: 1)
    // The keyspace goes on meanwhile.
    let origin = Origin(
      keyspace: name, revision: revision == .zero ? Revision(40 + UInt64(count)) : revision, node: "wales-\(count)", nation: name,
      cluster: .zero, term: 1)
    return Reply(.range(RangeResult(items: [row], more: keys.count > 1, count: keys.count)), origin: origin)
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    let reply = try await read(query, options: options)
    return StaleReply(reply.value, origin: reply.origin, age: Self.age)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    throw QuartetError(code: .unsupported, outcome: .notApplied, message: "rows alone")
  }
}

@Suite("Rows of many keys that come in parts")
struct RowsInPartsTests {
  private let keys = [Key("a"), Key("b"), Key("c")]

  @Test("They are all of the first part's revision, and share one time-out")
  func oneMoment() async throws {
    let store = SlowGiver()
    let reply = try await store.get(keys, options: ReadOptions(timeout: .seconds(5)))
    #expect(reply.value.map { $0?.value?.bytes } == [[1], [2], [3]])
    #expect(reply.revision == Revision(41))
    let asked = store.asked.withLock { $0 }
    #expect(asked.map(\.revision) == [.zero, Revision(41), Revision(41)])
    #expect(asked[0].timeout > asked[1].timeout && asked[1].timeout > asked[2].timeout)
  }

  @Test("They are as old as the first part has become, and no older than was asked for")
  func age() async throws {
    let reply = try await SlowGiver().stale(maxAge: .seconds(60)).get(keys)
    #expect(reply.age > SlowGiver.age && reply.node == "wales-1" && reply.staleValue.count == 3)
    await #expect(throws: QuartetError.self) { try await SlowGiver().stale(maxAge: SlowGiver.age).get(keys) }
    let one = try await SlowGiver().stale(maxAge: SlowGiver.age).get([Key("a")])
    #expect(one.age == SlowGiver.age)
  }
}
