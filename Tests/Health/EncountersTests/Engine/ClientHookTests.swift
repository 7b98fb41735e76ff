import QuartetClient
import QuartetEncounters
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@Suite("Encounters over an observed or a replaced cluster", .hangLimit)
struct ClientHookTests {
  private let open = OpenEncounter(
    at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual), status: .inProgress)

  @Test("An operation is reported once, by its name")
  func reported() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let (reports, sink) = AsyncStream.makeStream(of: String.self)
    var options = QuartetClient.Options(tls: nil)
    options.onEvent = { event in
      guard case .operation(let done) = event else { return }
      sink.yield("\(done.name) \(done.keyspace ?? "") \(done.outcome) \(done.errorCode ?? "ok")")
    }
    let client = try QuartetClient(nodes: [node.address], options: options)
    let store = EncounterStore(client, secrets: .development)
    func request() -> Request { Request(.random(), by: Ward.agent, at: .now, deadline: .hangLimit) }
    let opened = try await store.perform(open, as: request()).result
    let aid = MutualAid(opened.encounter.id, to: Ward.ambulance, reason: "not a task")
    _ = try? await store.mutualAid(aid, as: request())
    await client.shutdown()
    sink.finish()
    let lines = await reports.reduce(into: []) { $0.append($1) }
    #expect(lines.first == "openEncounter england applied ok" && lines.last == "mutualAid england notApplied not-found")
    #expect(lines.count { $0.hasPrefix("openEncounter") } == 1)

    let write = await #expect(throws: EncounterError.self) { try await store.perform(open, as: request()) }
    let read = await #expect(throws: EncounterError.self) {
      try await store.holder(of: try PatientNumber("9434765919"))
    }
    #expect(write?.isRetryable == false && read?.isRetryable == false, "the client is closed")
  }

  /// Fails every call after the first `left`. A write that fails may have been sent.
  private struct Replaced: ChangeSource {
    final class Count: Sendable { let left = Atomic(Int.max) }
    let memory: MemoryKeyspace
    let count: Count

    var name: String { memory.name }

    private func check(_ outcome: Outcome = .notApplied) throws(QuartetError) {
      guard count.left.wrappingSubtract(1, ordering: .relaxed).newValue < 0 else { return }
      throw QuartetError(code: .clusterReplaced, outcome: outcome, message: "replaced")
    }

    func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
      try check()
      return try await memory.read(query, options: options)
    }

    func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
      async throws(QuartetError) -> StaleReply<ReadResult.Value>
    {
      try check()
      return try await memory.readStale(query, within: bound, options: options)
    }

    func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
      let reply = try await memory.write(command, options: options)
      try check(.unknown)
      return reply
    }

    func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
      try check()
      return try await memory.changes(query, options: options)
    }
  }

  @Test("Wherever the replacement meets an operation, it ends with its own code and a true outcome", arguments: 0..<8)
  func operation(after calls: Int) async throws {
    let (ward, count) = (Ward(), Replaced.Count())
    let store = EncounterStore(clock: { Ward.now }, keyspace: { Replaced(memory: ward.keyspace($0), count: count) })
    count.left.store(calls, ordering: .relaxed)
    var request = ward.request()
    request.isNew = true
    do {
      try await store.perform(open, as: request)
      #expect(calls > 0)
    } catch {
      #expect(error.code == .clusterReplaced && !error.isRetryable)
      let isStored = ward.keyspace(.england).rows.contains { "\($0.key)".hasPrefix("r/Encounter/") }
      #expect(error.outcome == .unknown || !isStored)
    }
  }

  @Test("The replacement ends a feed and a search of all nations")
  func reads() async throws {
    let (ward, count) = (Ward(), Replaced.Count())
    let store = EncounterStore(clock: { Ward.now }, keyspace: { Replaced(memory: ward.keyspace($0), count: count) })
    let feedError = await #expect(throws: EncounterError.self) {
      for try await _ in store.dispatchFeed(of: Ward.ambulance) { count.left.store(0, ordering: .relaxed) }
    }
    let searchError = await #expect(throws: EncounterError.self) {
      try await store.holder(of: try PatientNumber("9434765919"))
    }
    #expect(feedError?.code == .clusterReplaced && searchError?.code == .clusterReplaced)
  }
}
