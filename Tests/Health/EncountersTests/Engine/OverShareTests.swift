import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@Suite("A desk that has met its share", .hangLimit)
struct OverShareTests {
  /// A keyspace that fails writes and watches while `code` is set.
  private final class Refusing: ChangeSource {
    let keyspace: MemoryKeyspace
    let code = Mutex<QuartetError.Code?>(nil)

    init(_ keyspace: MemoryKeyspace) { self.keyspace = keyspace }
    var name: String { keyspace.name }

    private func admit() throws(QuartetError) {
      if let code = code.withLock({ $0 }) { throw QuartetError(code: code, outcome: .notApplied, message: "no room") }
    }

    func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
      try await keyspace.read(query, options: options)
    }

    func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
      async throws(QuartetError) -> StaleReply<ReadResult.Value>
    {
      try await keyspace.readStale(query, within: bound, options: options)
    }

    func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
      try admit()
      return try await keyspace.write(command, options: options)
    }

    func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
      try admit()
      return try await keyspace.changes(query, options: options)
    }
  }

  private let ward = Ward()

  private func desk() -> (EncounterStore<Refusing>, Refusing) {
    let england = Refusing(ward.keyspace(.england))
    let store = EncounterStore(secrets: .development) { [ward] in $0 == .england ? england : Refusing(ward.keyspace($0))
    }
    return (store, england)
  }

  @Test("A repeat gets its first result, and a new request is refused")
  func repeats() async throws {
    let (store, england) = desk()
    let operation = OpenEncounter(at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual))
    let request = ward.request()
    let first = try await ward.store.perform(operation, as: request)
    england.code.withLock { $0 = .overloaded }
    let again = try await store.perform(operation, as: request)
    #expect(again.isRepeat && again.result == first.result)
    let error = await #expect(throws: EncounterError.self) { try await store.perform(operation, as: ward.request()) }
    #expect(error?.message.contains("no room") == true)
  }

  @Test("Its feed is behind and goes on", arguments: [QuartetError.Code.overloaded, .memoryFull])
  func feed(code: QuartetError.Code) async throws {
    let (store, england) = desk()
    var feed = store.dispatchFeed(of: Ward.ambulance).makeAsyncIterator()
    _ = try await feed.next()
    england.code.withLock { $0 = code }
    let task = try await ward.openIncident().task
    #expect(try await feed.next()?.isBehind == true)
    england.code.withLock { $0 = nil }
    #expect(try await feed.next()?.entered.map(\.task) == [task])
  }
}
