import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetServe

/// Counts the reads that need a majority.
private final class CountingKeyspace: KeyValueStore {
  let name = "wales"
  let rounds = Mutex(0)
  private let keyspace = MemoryKeyspace("wales")
  private let isElecting: Bool

  init(isElecting: Bool) { self.isElecting = isElecting }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    rounds.withLock { $0 += 1 }
    return try await keyspace.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    guard !isElecting else { throw QuartetError(code: .tooStale, outcome: .notApplied, message: "too old") }
    return try await keyspace.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try await keyspace.write(command, options: options)
  }
}

@Suite("The reads of one FHIR request")
struct PinnedReadTests {
  @Test(
    "They are of one moment. Only the first asks a majority, unless the node has lost its leader",
    arguments: [false, true], [false, true])
  func rounds(isElecting: Bool, isLaterPage: Bool) async throws {
    let keyspace = CountingKeyspace(isElecting: isElecting)
    let revision = try await keyspace.put("key", [1]).revision
    let ledger = Ledger(nil, pins: isLaterPage ? ["wales": revision] : [:])
    let guarded = GuardedKeyspace(store: keyspace, ledger: ledger, contacts: RecentContacts())
    for _ in 0..<3 {
      #expect(try await guarded.get("key").value?.value?.bytes == [1])
      _ = try await keyspace.put("key", [2])
    }
    #expect(keyspace.rounds.withLock { $0 } == (isElecting ? 3 : 1))
  }
}
