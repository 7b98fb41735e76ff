import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("Polled queues")
struct QueueCacheTests {
  private let keyspaces = Nation.allCases.map { MemoryKeyspace("\($0)") }
  private let store: StoreContext
  private let oversight: AccessRecorder
  private let cache: QueueCache
  private let queue = "Task?dispatch-queue=england/RX6"

  init() {
    store = EncounterStore(secrets: .encryptedDevelopment) { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }.context
    oversight = AccessRecorder(store)
    cache = QueueCache { [keyspaces] in keyspaces[Int($0.rawValue) - 1] }
  }

  private func caller(_ role: String = "records", isCached: Bool = true) throws -> FHIRCaller {
    try .with(role: role, named: role, on: store, oversight: oversight, queues: isCached ? cache : nil)
  }

  private func task(for patient: String) async throws -> String {
    let opening = Sample.opening().with("newPatient", nil).with("patient", .string(patient))
    let call = try await caller().does("Encounter/$openEncounter", opening).reference("encounter")
    return try await caller().does("\(call)/$requestAmbulance", Sample.ambulance("C2")).reference("task")
  }

  @Test("A callback that becomes due again moves up in a cached queue, but not between the pages of one search")
  func dueAgain() async throws {
    let (desk, path, start) = (try caller(), "Task?callback-queue=england/X26&_count=1", Instant.now)
    var tasks: [String] = []
    for minutes in Int64(1)...2 {
      let asking: JSONValue = [
        "provider": "england/X26", "priority": "callback-1h", "due": .string("\(start.adding(seconds: minutes * 60))"),
      ]
      tasks.append(try await desk.does("\(desk.open())/$requestCallback", asking).reference("task"))
    }
    let due = start.adding(seconds: 3_600)
    let lease = try await desk.does("\(tasks[0])/$claimCallback", ["holder": "nurse"]).lease
    try await desk.does(
      "\(tasks[0])/$putBackCallback", ["lease": lease, "due": .string("\(due)"), "reason": "no answer"])
    _ = try await desk.get(path)
    let first = try await desk.get(path)
    #expect(first.entries == [tasks[1]] && cache.hitCount == 1)
    keyspaces[0].tellTime { WallTime(milliseconds: due.milliseconds) }
    #expect(try await desk.find(String(#require(first.nextLink).dropFirst())) == [tasks[0]])
    #expect(try await desk.find(path) == [tasks[0]])
    let hits = cache.hitCount
    #expect(try await desk.find(path) == [tasks[0]] && cache.hitCount == hits + 1)
  }

  @Test("A late copy of a cached queue does not replace the one for which polls are waiting")
  func lateCopy() async throws {
    let poll = HTTPRequest(method: .get, path: "/fhir/R4/Task", query: "dispatch-queue=england/RX6")
    let key = try #require(CachedQueue.CacheKey(poll))
    func confirmed(by cache: QueueCache) async throws -> CachedQueue {
      _ = try await FHIRCaller.with(role: "records", on: store, queues: cache).get(queue)
      return try #require(
        await withCheckedContinuation { waiter in cache.confirm(key) { waiter.resume(returning: $0) } }
      ).queue
    }
    let first = try await confirmed(by: cache)
    cache.insert(try await confirmed(by: QueueCache { [keyspaces] _ in keyspaces[0] }), as: key)
    #expect(try await confirmed(by: cache) === first)
  }

  @Test("An unchanged queue costs one call, and each change of a task or of what it includes shows at once")
  func changes() async throws {
    let (desk, path) = (try caller(), queue + "&_include=Task:location")
    var tag = "none"
    func expectChange(at place: SourceLocation = #_sourceLocation) async throws {
      let answer = try await desk.send("GET", path, nil, "if-none-match: \(tag)")
      let uncached = try await caller(isCached: false).send("GET", path)
      #expect(answer.status == 200 && answer.body == uncached.body, sourceLocation: place)
      tag = try #require(uncached.headers["etag"])
      _ = try await desk.open()
      let (calls, hits) = (keyspaces[0].callCount, cache.hitCount)
      let again = try await desk.send("GET", path, nil, "if-none-match: W/\"other\", \(tag)")
      #expect(again.status == 304 && again.body.isEmpty && again.headers["etag"] == tag, sourceLocation: place)
      #expect(keyspaces[0].callCount - calls <= 1 && cache.hitCount == hits + 1, sourceLocation: place)
    }
    try await expectChange()
    let task = try await desk.requestAmbulance()
    try await expectChange()
    try await desk.does("\(task)/$claimTask", ["holder": "desk 1"])
    try await expectChange()
    // Change only the Location. The cache must notice, although the task and its queue row are unchanged.
    let place = try #require(try await desk.find(path).first { $0.hasPrefix("Location") })
    let moved = try await desk.get(place).with("description", "by the gate")
    _ = try await store.store(of: .england).put(Key("r/\(place)"), moved.serialized())
    try await expectChange()
    try await desk.does("\(task)/$standDown", ["reason": "not needed"])
    try await expectChange()
  }

  @Test("Roles, the guard and the access log apply to each caller of a cached queue")
  func callers() async throws {
    let person = try Sample.patient("9434765919")
    let patient = try await caller().create(person.with("identifier", nil))
    _ = try await task(for: patient)
    let path = queue + "&_include=Task:patient"
    let open = try await caller().send("GET", path)
    let known = "if-none-match: \(open.headers["etag"] ?? "")"
    #expect(try await caller("dispatch").send("GET", path, nil, known).status == 304)
    #expect(try await caller("booking").send("GET", path, nil, known).status == 403)
    try await oversight.log.flush(timeout: .seconds(60))
    for name in [String(patient.dropFirst(8)), "everybody"] {
      let reads = try await store.accesses(to: #require(ResourceID(name))).filter(\.isRead)
      #expect(Set(reads.map(\.agent.software)) == ["a/service/records", "a/service/dispatch"])
    }
    // A second, restricted record of the same person must mask the cached response, although none of its resources
    // change.
    _ = try await caller().create(person.with("meta", ["security": [["code": "R"]]]))
    let masked = try await caller("dispatch").send("GET", path, nil, known)
    #expect(masked.status == 200 && !masked.text.contains("Okafor") && cache.hitCount == 3)
    let tag = "if-none-match: \(masked.headers["etag"] ?? "")"
    #expect(try await caller("dispatch").send("GET", path, nil, tag).status == 304)
    #expect(try await caller("dispatch").send("GET", path, nil, tag, "x-break-glass: care").text.contains("Okafor"))
    #expect(try await caller().send("GET", queue).text.contains("RX6\""))
    #expect(try await caller("auditor").send("GET", queue).text.contains("\"suppressed\""))
  }

  @Test("The next page of a cached one is as of the poll")
  func pages() async throws {
    let (desk, path) = (try caller(), queue + "&_count=1")
    for _ in 0..<2 { _ = try await desk.requestAmbulance() }
    let first = try await desk.get(path)
    _ = try await desk.open()
    let cached = try await desk.get(path)
    #expect(cache.hitCount == 1 && cached.nextLink != first.nextLink)
    #expect(try await cached == caller(isCached: false).get(path))
  }

  @Test("Polls that arrive during a congested server's pause share one check, which sees the writes before them")
  func paced() async throws {
    // Each reading of the clock takes `step`, so that checks are as slow as the test wants.
    let time = Mutex((now: Moment(nanoseconds: 1_000_000_000), step: Interval.microseconds(10)))
    let (pauses, pause) = AsyncStream<CheckedContinuation<Void, Never>>.makeStream()
    let cache = QueueCache(
      keyspace: { [keyspaces] _ in keyspaces[0] },
      clock: {
        time.withLock {
          $0.now = $0.now + $0.step
          return $0.now
        }
      }, sleep: { _ in await withCheckedContinuation { pause.yield($0) } })
    let desk = try FHIRCaller.with(role: "records", on: store, queues: cache)
    for _ in 0..<20 { #expect(try await desk.find(queue).isEmpty) }
    let poll = HTTPRequest(method: .get, path: "/fhir/R4/Task", query: "dispatch-queue=england/RX6")
    let key = try #require(CachedQueue.CacheKey(poll))

    time.withLock { $0.step = .milliseconds(4) }
    let polling = Task { [queue] in
      defer { pause.finish() }
      for _ in 0..<100 { if case let found = try await desk.find(queue), !found.isEmpty { return found } }
      return []
    }
    var paused = pauses.makeAsyncIterator()
    let check = try #require(await paused.next())
    let task = try await caller().requestAmbulance()
    let calls = keyspaces[0].callCount
    let (answers, answer) = AsyncStream<Bool>.makeStream()
    for _ in 0..<5 { cache.confirm(key) { answer.yield($0 == nil) } }
    #expect(keyspaces[0].callCount == calls)
    check.resume()
    #expect(await answers.prefix(5).allSatisfy { $0 })
    #expect(try await polling.value == [task])
    #expect(await paused.next() == nil)
  }

  @Test("A queue that cannot be confirmed is not served", arguments: ["silent", "busy", "term"])
  func unconfirmed(cause: String) async throws {
    let source = AlteredChanges(keyspace: keyspaces[0], cause: cause)
    let cache = QueueCache { _ in source }
    let desk = try FHIRCaller.with(role: "records", on: store, queues: cache)
    #expect(try await desk.find(queue).isEmpty)
    let task = try await desk.requestAmbulance()
    #expect(try await desk.find(queue) == [task])
  }
}

/// Reports no changes, in an answer that must not be trusted.
private struct AlteredChanges: ChangeSource {
  let keyspace: MemoryKeyspace
  let cause: String
  var name: String { keyspace.name }

  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    guard cause != "silent" else { throw QuartetError(code: .unavailable, outcome: .notApplied, message: "no quorum") }
    var reply = try await keyspace.changes(query, options: options)
    reply.page.rows = []
    if cause == "busy" { reply.page.more = true } else { reply.origin.term += 1 }
    return reply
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
    try await keyspace.write(command, options: options)
  }
}
