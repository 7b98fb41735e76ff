import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetClient

private func failure(of body: () async throws -> Void) async -> QuartetError? {
  do { try await body() } catch { return error as? QuartetError }
  return nil
}

private final class Counter: Sendable {
  let value = Mutex(0)
}

@Suite("Transactions as closures, and the guards of the short forms", .hangLimit)
struct TransactTests {
  private let store = MemoryKeyspace("wales")

  @Test("A closure sees one revision and its own writes, and runs again after a change or a compaction")
  func snapshot() async throws {
    for key in ["a", "b"] { try await store.put(key, json: 1) }
    var seen: [[Int?]] = []
    try await store.transact { draft in
      let first = try await draft.get("a", as: Int.self)
      if seen.count < 2 {
        for key in ["a", "b"] { try await store.put(key, json: seen.count + 2) }
        if seen.count == 1 { try await store.compact(try await store.get("a").revision) }
      }
      seen.append([first, try? await draft.get("b", as: Int.self)])
      draft.delete("a")
      draft.put("c", "own")
      #expect(try await draft.get(["a", "c"]) == [nil, "own"])
    }
    #expect(seen == [[1, 1], [2, nil], [3, 3]])
    #expect(try store.rows.map { try $0.key.string } == ["b", "c"])
  }

  @Test("A failed fence and too many keys are named errors, and write nothing")
  func refusals() async throws {
    let fence = try await store.holdingLock("lock") { lock in
      try await store.update("count", as: Int.self, fence: lock.fence) { _ in 1 }
      return lock.fence
    }
    let lost = await failure { try await store.update("count", as: Int.self, fence: fence) { _ in 2 } }
    #expect(lost?.code == .lockLost && lost?.outcome == .notApplied)
    let keys = (0...128).map { "k\($0)" }
    #expect(
      await failure { try await store.transact { draft in for key in keys { draft.put(key, "") } } }?.code == .tooLarge)
    let reading = await failure {
      try await store.transact { $0.put("count", Value("\(try await $0.get(keys).count)")) }
    }
    #expect(
      try await store.get("count", as: Int.self).value == 1 && reading?.code == .tooLarge && store.rows.count == 1)
  }

  @Test("An unknown outcome invites a retry only with a key, and that retry applies nothing")
  func lostAnswer() async throws {
    store.intercept {
      if case .write(.transaction(let sent)) = $0, !sent.success.isEmpty { .answerLost } else { .normal }
    }
    let key = Identifier.random()
    let plain = await failure { try await store.update("count", as: Int.self) { ($0 ?? 0) + 1 } }
    let keyed = await failure { try await store.update("count", as: Int.self, request: key) { ($0 ?? 0) + 1 } }
    #expect([plain, keyed].allSatisfy { $0?.code == .unavailable && $0?.outcome == .unknown })
    #expect(plain?.isRetryable == false && keyed?.isRetryable == true)
    store.intercept(nil)
    let repeated = try await store.update("count", as: Int.self, request: key) { _ in throw CancellationError() }
    #expect(repeated.value == .alreadyApplied && repeated.revision == store.rows[0].modRevision)
    store.advance(by: .seconds(3_601))
    #expect(try await store.update("count", as: Int.self, request: key) { ($0 ?? 0) + 1 }.value == .applied(3))
  }

  @Test("Another call with the key that commits meanwhile is recognised", arguments: [false, true])
  func twin(throwsOnItsWrite: Bool) async throws {
    let key = Identifier.random()
    let reply = try await store.transact(request: key) { draft in
      try await store.transact(request: key) { $0.put("paid", "twin") }
      if try await draft.get("paid") != nil, throwsOnItsWrite { throw CancellationError() }
      draft.put("paid", "twice")
    }
    #expect(try await store.get("paid").string == "twin" && reply.value.result == nil)
  }

  @Test("Of two calls that send the same write under one key, only one has applied it")
  func sameWrite() async throws {
    let key = Identifier.random()
    let reply = try await store.transact(request: key) { draft in
      try await store.transact(request: key) { $0.put("paid", "yes") }
      draft.put("paid", "yes")
    }
    #expect(reply.value.result == nil)
  }

  @Test("A closure that ignores a failed read writes nothing, and one that rewrites a key keeps its lease")
  func ignoredFailure() async throws {
    let lease = try await store.grantLease(.seconds(600))
    try await store.put("count", json: 41, lease: lease.id)
    func increment() async throws {
      try await store.transact { try $0.put("count", json: ((try? await $0.get("count", as: Int.self)) ?? 0) + 1) }
    }
    store.intercept { if case .read = $0 { .refused } else { .normal } }
    #expect(await failure(of: increment)?.outcome == .notApplied)
    store.intercept(nil)
    try await increment()
    #expect(try store.rows[0].json(as: Int.self) == 42 && store.rows[0].lease == lease.id)
  }

  @Test("200 concurrent updates of one key need few requests")
  func contention() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let wales = node.keyspace(.wales)
    let attempts = Counter()
    try await withThrowingDiscardingTaskGroup { group in
      for _ in 0..<200 {
        group.addTask {
          try await wales.update("count", as: Int.self) { count in
            attempts.value.withLock { $0 += 1 }
            return (count ?? 0) + 1
          }
        }
      }
    }
    // Each attempt is a read and a write.
    let requests = 2 * attempts.value.withLock { $0 }
    #expect(try await wales.get("count", as: Int.self).value == 200 && requests <= 13_500 / 4)
  }

  @Test("A prefix is deleted only if it is neither empty nor reserved, or is meant")
  func prefixes() async throws {
    let watch = try await store.startWatch(prefix: "rota/")
    for key in ["q/1", "rota/1", "rota/2"] { try await store.put(key, "", options: .init(includingReserved: true)) }
    for prefix in ["", "q", "q/", "q/1", "r"] {
      #expect(await failure { try await store.delete(prefix: prefix) }?.code == .reservedPrefix)
    }
    #expect(try await store.count(prefix: "").value == 3)
    #expect(try await store.delete(prefix: "rota/").value.count == 2)
    #expect(try await store.delete(prefix: "", includingReserved: true).value.count == 1)
    #expect(try await watch.first { !$0.changes.isEmpty }?.changes.first?.item.key == "rota/1")
  }

  @Test("A write is found under a reserved prefix in either branch, and app/ is not reserved")
  func reserved() {
    func found(_ operation: QuartetClient.Operation) -> String? {
      ReservedPrefixes.first(writtenBy: .transaction(Transaction(success: [.get(key: "r/1")], failure: [operation])))
    }
    #expect(found(.put(key: "q/1", value: "")) == "q/" && found(.delete(.all, wantsPrevious: false)) != nil)
    #expect(found(.put(key: "queue/1", value: "")) == nil && found(.delete(key: "app/1")) == nil)
  }

  @Test("A lock says that its key was written, and refuses a key that holds data")
  func lockOfData() async throws {
    let written = await failure { try await store.holdingLock("rota") { _ in _ = try await store.put("rota", "four") } }
    #expect(written?.code == .lockKeyWritten && store.rows.isEmpty)
    let kept = try await store.get("rota", asOf: written?.revision ?? .zero)
    #expect(try kept.string == "four")
    try await store.put("rota", "four")
    let refused = await failure { try await store.holdingLock("rota", timeout: .zero) { _ in } }
    #expect(refused?.code == .invalidArgument && refused?.outcome == .notApplied && store.rows.count == 1)
  }

  @Test("Waiting until ready returns, or says what is missing")
  func readiness() async throws {
    let node = try await Quartet.ephemeral()
    let client = try QuartetClient(nodes: [node.address])
    try await client.waitUntilReady()
    node.stop()
    #expect(await failure { try await client.waitUntilReady(timeout: .milliseconds(50)) }?.code == .deadlineExceeded)
    client.close()
    #expect(await failure { try await client.waitUntilReady() }?.code == .cancelled)
  }
}
