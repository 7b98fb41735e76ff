import FoundationEssentials
import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@Suite("No form is silently short, and one put takes every condition", .hangLimit)
struct WholeFormTests {
  private let store = MemoryKeyspace("wales")

  private func failure(of body: () async throws -> Void) async -> QuartetError? {
    do { try await body() } catch { return error as? QuartetError }
    return nil
  }

  @Test("A range without a limit is whole at one revision, in each view, and fails above its size")
  func wholeRange() async throws {
    let value = Value([UInt8](repeating: 7, count: 1_000_000))
    let keys = (10..<19).map { Key("big/\($0)") }
    var revision = Revision.zero
    for key in keys { revision = try await store.put(key, value).revision }
    let reversed = RangeQuery(range: KeyRange(prefix: "big/"), reverse: true)
    #expect(try await store.range(reversed).value.items.map(\.key) == keys.reversed())
    #expect(try await store.stale(maxAge: .seconds(3_600)).range(prefix: "big/").staleValue.items.map(\.key) == keys)
    #expect(try await store.range(prefix: "big/", limit: 2).value.more)
    store.intercept { [store] call in
      if case .read(.range(let query)) = call, query.revision != .zero { store.damage([.delete(key: "big/18")]) }
      return .normal
    }
    let whole = try await store.range(prefix: "big/").value
    #expect(whole.items.map(\.key) == keys && !whole.more && whole.count == keys.count)
    #expect(try await store.asOf(revision).range(prefix: "big/").value.items.count == keys.count)

    for number in 20..<90 { try await store.put("big/\(number)", value) }
    let error = await failure { _ = try await store.range(prefix: "big/") }
    #expect(error?.code == .tooLarge && error?.message.contains("allRows") == true)
  }

  @Test("A page is counted only if it is the whole range, or the first of a walk", arguments: [false, true])
  func counts(reverse: Bool) async throws {
    let keys = (10..<35).map { Key("k/\($0)") }
    for key in keys { try await store.put(key, "v") }
    for (limit, count) in [(24, nil), (25, 25), (0, 25)] {
      #expect(try await store.range(prefix: "k/", limit: limit).value.count == count)
      #expect(try await store.stale(maxAge: .seconds(1)).range(prefix: "k/", limit: limit).staleValue.count == count)
    }
    let skipped = Mutex<[Bool]>([])
    store.intercept { call in
      if case .read(.range(let query)) = call { skipped.withLock { $0.append(query.skipsCount) } }
      return .normal
    }
    var pages: [RangeResult] = []
    for try await page in store.pages(RangeQuery(range: .all, reverse: reverse), size: 10) { pages.append(page.value) }
    #expect(pages.flatMap(\.items).map(\.key) == (reverse ? keys.reversed() : keys))
    #expect(pages.map(\.count) == [25, 15, 5] && skipped.withLock { $0 } == [false, true, true])
  }

  @Test("An idempotency key updates one key once, and no other")
  func reusedKey() async throws {
    for expected in [1, nil] {
      #expect(
        try await store.update("issued", as: Int.self, request: "order-17") { ($0 ?? 0) + 1 }.value.result == expected)
    }
    let error = await failure { try await store.update("stock", as: Int.self, request: "order-17") { ($0 ?? 10) - 1 } }
    #expect(error?.code == .requestReused && error?.outcome == .notApplied && store.rows.map(\.key) == ["issued"])
  }

  @Test("The outcome of an update is found under its idempotency key, after any number of conflicts", arguments: 0...3)
  func outcomeOfUpdate(conflicts: Int) async throws {
    struct GivenUp: Error {}
    var attempts = 0
    func update(givingUp: Bool) async throws -> Revision {
      try await store.transact(request: "order-17") { draft in
        _ = try await draft.get("stock")
        attempts += 1
        if attempts <= conflicts { try await store.put("stock", "other") } else if givingUp { throw GivenUp() }
        draft.put("stock", "own")
      }.revision
    }
    await #expect(throws: GivenUp.self) { try await update(givingUp: true) }
    #expect(try await store.outcome(of: "order-17").value == .notRemembered)
    let revision = try await update(givingUp: false)
    let outcome = try await store.outcome(of: "order-17").value
    guard case .applied(revision, true, _, _) = outcome else { throw GivenUp() }
    #expect(try await store.stale(maxAge: .seconds(3_600)).outcome(of: "order-17").staleValue == outcome)
  }

  @Test("A named key is remembered for 96 hours, a generated one for an hour, and an empty one is refused")
  func keepFor() async throws {
    let keys: [(key: any IdempotencyKey, isNamed: Bool)] = [
      ("order-17", true), (UUID(), true), (Identifier.random(), false),
    ]
    for (key, isNamed) in keys {
      try await store.put("desk", "first", options: WriteOptions(request: key))
      try await store.transact(request: key) { $0.put("rota", "first") }
      store.advance(by: .seconds(95 * 3_600))
      #expect((try await store.outcome(of: key).value != .notRemembered) == isNamed)
      #expect((try await store.transact(request: key) { _ in 1 }.value == .alreadyApplied) == isNamed)
    }
    #expect(await failure { try await store.put("desk", "x", options: .init(request: "")) }?.code == .invalidArgument)
  }

  @Test("A put takes a lease, an expected revision and a fence, and says which has failed")
  func conditions() async throws {
    let lease = try await store.grantLease(.seconds(10))
    let first = try await store.put("desk", Data([1]), expecting: .zero).revision
    let fence = try await store.holdingLock("lock") { lock in
      let stale = await failure { try await store.put("desk", [2], expecting: .zero, fence: lock.fence) }
      #expect(stale?.code == .revisionMismatch && stale?.outcome == .notApplied)
      try await store.put("desk", json: 3, lease: lease.id, expecting: first, fence: lock.fence)
      return lock.fence
    }
    #expect(await failure { try await store.put("desk", "4", expecting: first, fence: fence) }?.code == .lockLost)
    #expect(try await store.get("desk").string == "3")
    try await lease.revoke()
    #expect(store.rows.isEmpty)
  }
}
