import Foundation
import QuartetClient
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@Suite("What a service can observe of its client", .hangLimit)
struct ObservingTests {
  private final class Events: Sendable {
    let all = Mutex<[QuartetClient.Event]>([])

    var calls: [QuartetClient.Event.Call] {
      all.withLock { $0 }.compactMap { if case .call(let call) = $0 { call } else { nil } }
    }
  }

  private func client(
    of node: EphemeralStore, _ events: Events, before: @escaping @Sendable () -> Void = {}
  ) throws -> QuartetClient {
    var options = QuartetClient.Options(timeout: .hangLimit, tls: nil)
    options.onEvent = { event in
      before()
      events.all.withLock { $0.append(event) }
    }
    return try QuartetClient(nodes: [node.address], options: options)
  }

  @Test("Each call is reported once, without its key or value, and a shutdown waits for the hook")
  func calls() async throws {
    let (node, events) = (try await Quartet.ephemeral(), Events())
    defer { node.stop() }
    let client = try client(of: node, events)
    let wales = client.keyspace(.wales)
    let revision = try await wales.put("secret-key", "secret-value").revision
    _ = try await wales.get("secret-key")
    _ = try await wales.range(prefix: "secret")
    _ = try await wales.history("secret-key")
    try await wales.update("secret-key") { _ in nil }
    let lease = try await wales.grantLease(.seconds(60))
    try await lease.revoke()
    _ = try? await lease.renew()
    _ = try? await wales.get("secret-key", asOf: Revision(revision.rawValue + 1_000))
    _ = try? await wales.put(String(repeating: "secret", count: 200), "too long a key")
    _ = try await client.cluster()
    await client.shutdown()

    let calls = events.calls
    #expect(
      calls.map(\.kind).joined(separator: " ")
        == "put get range history get transaction lease lease lease get put cluster")
    #expect(calls.map(\.errorCode).suffix(5) == [nil, .leaseNotFound, .futureRevision, .tooLarge, nil])
    #expect(calls.dropLast().allSatisfy { $0.keyspace == "wales" })
    #expect(calls.map { $0.attempts > 0 } == calls.map { $0.errorCode != .tooLarge })
    #expect(calls.filter { $0.outcome == .applied }.map(\.kind) == ["put", "transaction", "lease", "lease"])
    #expect(calls[0].duration > .zero)
    let all = events.all.withLock { $0 }
    #expect(all.first == .connected(node: "ephemeral", isRelayed: false))
    #expect(all.contains(.leaderChanged(keyspace: "wales", leader: "ephemeral")))
    #expect(all.last == .disconnected(node: "ephemeral", isRelayed: false))
    var everything = ""
    dump(all, to: &everything)
    #expect(!everything.contains("secret"))
  }

  @Test("A hook that is stuck delays no call, and learns how many events it missed")
  func stuckHook() async throws {
    let (node, events, gate) = (try await Quartet.ephemeral(), Events(), DispatchSemaphore(value: 0))
    defer { node.stop() }
    let client = try client(of: node, events) {
      gate.wait()
      gate.signal()
    }
    let wales = client.keyspace(.wales)
    try await wales.put("key", "value")
    for _ in 0..<17_000 { _ = try? await wales.get("") }
    gate.signal()
    func dropped() -> Int {
      events.all.withLock {
        $0.reduce(0) { sum, event in if case .dropped(let count) = event { sum + count } else { sum } }
      }
    }
    while events.calls.count + dropped() < 17_001 { try await Task.sleep(for: .milliseconds(20)) }
    #expect(events.calls.count <= 16_385)
    await client.shutdown()
  }

  @Test("The state follows the cluster, also while the client is idle")
  func state() async throws {
    let node = try await Quartet.ephemeral()
    let client = try QuartetClient(nodes: [node.address], options: .init(tls: nil))
    while await !client.state.isReady { try await Task.sleep(for: .milliseconds(20)) }
    let state = await client.state
    #expect(state.nodes == ["ephemeral"] && state.leaders["wales"] == "ephemeral" && !state.isClusterReplaced)
    node.stop()
    #expect(await !client.state.isReady)
    await client.shutdown()
    #expect(await client.state.nodes.isEmpty)
  }

  @Test("Short jobs that await their shutdown leave no session, even in a cancelled task")
  func shortJobs() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    for number in 0..<10 {
      let client = try QuartetClient(nodes: [node.address], options: .init(timeout: .hangLimit, tls: nil))
      try await client.keyspace(.wales).put("job", "\(number)")
      await Task {
        if number.isMultiple(of: 2) { withUnsafeCurrentTask { $0?.cancel() } }
        async let twice: Void = client.shutdown()
        await client.shutdown()
        await twice
      }.value
      #expect(try await node.client.status(of: "ephemeral").groups.allSatisfy { $0.sessions == 0 })
    }
  }

  @Test("A shutdown ends a lock's body and frees the lock, and the hook hears of no failure", arguments: [false, true])
  func heldLock(isCancelledFirst: Bool) async throws {
    let (node, events) = (try await Quartet.ephemeral(), Events())
    defer { node.stop() }
    let client = try client(of: node, events)
    let (held, signal) = AsyncStream<Never>.makeStream()
    let holder = Task {
      try await client.keyspace(.wales).holdingLock("lock", timeToLive: .seconds(600)) { _ in
        signal.finish()
        try await Task.sleep(for: .seconds(600))
      }
    }
    for await _ in held {}
    if isCancelledFirst { holder.cancel() }
    await client.shutdown()
    #expect(try await node.keyspace(.wales).get("lock").value == nil)
    let error = await #expect(throws: (any Error).self) { try await holder.value }
    #expect(isCancelledFirst || (error as? QuartetError)?.code == .cancelled)
    #expect(events.calls.allSatisfy { $0.errorCode == nil })
  }

  @Test("An error gives its message through Foundation, and says whether a retry can help")
  func errors() {
    let error = QuartetError(code: .unavailable, outcome: .unknown, message: "no quorum")
    #expect((error as any Error).localizedDescription == "unavailable (unknown): no quorum" && error.isRetryable)
    #expect(!QuartetError(code: .clusterReplaced, outcome: .unknown, message: "").isRetryable)
  }

  @Test("A key prints as one line of text, and a revision is stored as a number")
  func forms() throws {
    #expect("\(Key("rota/Môn"))" == "rota/Môn" && "\([Key([0x61, 0x0A, 0xFF])])" == #"[a\n\xff]"#)
    struct Progress: Codable { var through: Revision }
    let stored = try Value(json: Progress(through: Revision(.max)))
    #expect(try stored.string == #"{"through":18446744073709551615}"#)
    #expect(try stored.json(as: Progress.self).through == Revision(.max))
  }
}
