import QuartetClient
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

/// A keyspace whose leader lags behind, or whose cluster is replaced.
private final class Troubled: ChangeSource {
  let memory = MemoryKeyspace("wales")
  let lags = Atomic(false)
  let isReplaced = Atomic(false)

  var name: String { memory.name }

  private func check() throws(QuartetError) {
    guard isReplaced.load(ordering: .relaxed) else { return }
    throw QuartetError(code: .clusterReplaced, outcome: .notApplied, message: "")
  }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try check()
    return try await memory.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    try await memory.readStale(query, within: bound, options: options)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try check()
    return try await memory.write(command, options: options)
  }

  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    try check()
    var query = query
    query.wait = .milliseconds(5)
    var reply = try await memory.changes(query, options: options)
    if lags.load(ordering: .relaxed) { reply.origin.revision = Revision(1) }
    return reply
  }
}

private func code(of body: () async throws -> Void) async -> QuartetError.Code? {
  do { try await body() } catch { return (error as? QuartetError)?.code }
  return nil
}

@Suite("Listing, updating, watching and locking the short way", .hangLimit)
struct ShortWayTests {
  @Test("All rows come at one revision, beyond a page's limits of keys and bytes")
  func allRows() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let wales = node.keyspace(.wales)
    let keys = (1_000..<2_200).map { "many/\($0)" }
    for start in stride(from: 0, to: keys.count, by: 100) {
      _ = try await wales.transaction(Transaction(success: keys[start..<start + 100].map { .put(key: $0, value: "") }))
    }
    for number in 0..<6 { try await wales.put("large/\(number)", [UInt8](repeating: 1, count: 1 << 20)) }

    let rows = try await wales.allRows(prefix: "many/")
    try await wales.delete(KeyRange(prefix: "many/"))
    #expect(try await rows.reduce(into: []) { $0.append(try $1.key.string) } == keys && rows.count == keys.count)
    #expect(try await wales.allRows(prefix: "large/").reduce(0) { $0 + ($1.value?.bytes.count ?? 0) } == 6 << 20)
    let earlier = try await wales.asOf(rows.revision).allRows(prefix: "many/", keysOnly: true)
    #expect(earlier.revision == rows.revision && earlier.count == keys.count)
    let none = try await wales.allRows(prefix: "many/")
    #expect(try await none.reduce(0) { count, _ in count + 1 } == 0 && none.revision > rows.revision)

    try await wales.compact(none.revision)
    #expect(await code { for try await _ in rows {} } == .compacted)
  }

  @Test("Concurrent updates lose nothing")
  func updates() async throws {
    let store = MemoryKeyspace("wales")
    store.intercept { _ in
      await Task.yield()
      return .normal
    }
    let counts = try await withThrowingTaskGroup(of: Int.self) { group in
      for _ in 0..<30 { group.addTask { try await store.update("count", as: Int.self) { ($0 ?? 0) + 1 }.value } }
      return try await group.reduce(into: []) { $0.append($1) }
    }
    #expect(counts.sorted() == Array(1...30))
    try await store.update("count") { _ in nil }
    #expect(store.rows.isEmpty)
  }

  @Test("An update keeps the key's lease")
  func leasedUpdate() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    let wales = node.keyspace(.wales)
    let lease = try await wales.grantLease(.seconds(600))
    try await wales.put("desk", json: 1, lease: lease.id)
    #expect(try await wales.update("desk", as: Int.self) { ($0 ?? 0) + 1 }.value == 2)
    try await lease.revoke()
    #expect(try await wales.get("desk").value == nil)
  }

  @Test("The keyspace in memory refuses with the codes of a real one")
  func sameCodes() async throws {
    func codes(in store: some KeyValueStore) async throws -> [QuartetError.Code?] {
      let once = WriteOptions(request: .random())
      try await store.put("key", "first", options: once)
      return [
        await code { try await store.put("key", "second", options: once) },
        await code { try await store.put("key", [UInt8](repeating: 0, count: 2 << 20)) },
        await code { _ = try await store.get("key", asOf: Revision(1_000)) },
      ]
    }
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    #expect(try await codes(in: node.keyspace(.wales)) == [.requestReused, .tooLarge, .futureRevision])
    #expect(try await codes(in: MemoryKeyspace("wales")) == [.requestReused, .tooLarge, .futureRevision])
  }

  @Test("An update is retried after a conflict, until its timeout, and after nothing else")
  func updateFailures() async throws {
    let store = MemoryKeyspace("wales")
    store.intercept { if case .write = $0 { .answerLost } else { .normal } }
    #expect(await code { try await store.update("count", as: Int.self) { ($0 ?? 0) + 1 } } == .unavailable)
    #expect(try await store.get("count").json(as: Int.self) == 1)

    store.intercept { call in
      if case .write = call { store.damage([.put(key: "count", value: "7")]) }
      return .normal
    }
    let endless = await code { try await store.update("count", as: Int.self, timeout: .milliseconds(20)) { _ in 0 } }
    #expect(try await store.get("count").json(as: Int.self) == 7 && endless == .deadlineExceeded)
  }

  @Test("An established watch delivers what is written before its first iteration")
  func established() async throws {
    let store = MemoryKeyspace("wales")
    let watch = try await store.startWatch("key")
    try await store.put("key", "first")
    try await store.put("key", "second")
    let update = try await watch.first { !$0.changes.isEmpty }
    #expect(try update?.changes.first?.item.string == "first")
  }

  @Test("A watch that can deliver nothing right throws, but not because its leader lags")
  func guards() async throws {
    let store = Troubled()
    let revision = try await store.put("key", "first").revision
    let future = Revision(revision.rawValue + 1)
    #expect(await code { _ = try await store.startWatch("key", after: future) } == .futureRevision)
    #expect(await code { for try await _ in store.watch("key", after: future) { break } } == .futureRevision)
    let backwards = KeyRange(start: "b", end: "a")
    #expect(await code { for try await _ in store.watch(backwards, after: revision) { break } } == .invalidArgument)

    store.lags.store(true, ordering: .relaxed)
    try await store.put("key", "second")
    let update = try await store.watch("key", after: revision).first { !$0.changes.isEmpty }
    #expect(try update?.changes.first?.item.string == "second")
  }

  private actor Desk {
    final class Note { var text = "" }
    var notes: [String] = []

    func work(in store: some ChangeSource) async throws -> [String] {
      var local = 0
      let note = try await store.holdingLock("lock", timeout: .zero) { _ in
        assertIsolated()
        await Task.yield()
        assertIsolated()
        local += 1
        notes.append("inside")
        return Note()
      }
      return notes + [note.text, "\(local)"]
    }
  }

  @Test("A lock's body runs on the caller's actor")
  func onActor() async throws {
    let store = MemoryKeyspace("wales")
    #expect(try await Desk().work(in: store) == ["inside", "", "1"])
    #expect(try await store.get("lock").value == nil)
  }

  @Test("Waiting for a lock times out, and leaves no lease", arguments: [Duration.zero, .milliseconds(30)])
  func lockTimeout(_ timeout: Duration) async throws {
    let store = MemoryKeyspace("wales")
    try await store.holdingLock("lock", timeToLive: .seconds(600)) { _ in
      let second = await code { try await store.holdingLock("lock", timeout: timeout) { _ in _ = Issue.record() } }
      let leases = try await store.leases().value
      #expect(second == .deadlineExceeded && leases.count == 1)
    }
  }

  @Test("A lost lock cancels the body, but not the caller")
  func lostLock() async throws {
    let store = MemoryKeyspace("wales")
    let lost = await code {
      try await store.holdingLock("lock", timeToLive: .seconds(600)) { _ in
        try await store.delete("lock")
        try await Task.sleep(for: .seconds(600))
      }
    }
    #expect(lost == .lockLost && !Task.isCancelled)
  }

  @Test("A replaced cluster ends a watch, a lock's holder and its waiter")
  func replaced() async throws {
    let store = Troubled()
    let watch = try await store.startWatch("key")
    let holder = await code {
      try await store.holdingLock("lock", timeToLive: .seconds(600)) { _ in
        store.isReplaced.store(true, ordering: .relaxed)
        try await Task.sleep(for: .seconds(600))
      }
    }
    let waiter = await code { try await store.holdingLock("lock") { _ in } }
    let watcher = await code { for try await _ in watch {} }
    #expect([holder, waiter, watcher] == [.clusterReplaced, .clusterReplaced, .clusterReplaced])
  }
}
