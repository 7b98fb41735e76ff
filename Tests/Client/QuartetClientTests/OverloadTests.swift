import QuartetClient
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("Strings, durations and JSON", .hangLimit)
struct OverloadTests {
  private enum Shift: String, Codable { case day, night }

  private struct Rota: Codable, Equatable {
    var station: String
    var shifts: [String: Shift]
  }

  private let store = MemoryKeyspace("wales")

  @Test("Variables, literals and the library's own types mix")
  func strings() async throws {
    let (key, text) = ("tŷ/1", "Ynys Môn")
    try await store.put(key, text)
    try await store.put(key, "literal")
    try await store.put("tŷ/1", text)
    try await store.put(Key(key), text)
    try await store.put(key, [0x41])
    let last = try await store.put(key, Value(text), wantsPrevious: true)
    #expect(try last.value.previous?.string == "A")
    #expect(try await store.get("tŷ/\(1)").value?.version == 6)
    #expect(try await store.get([key, "absent"]).value.map { try $0?.string } == [text, nil])
    #expect(try await store.range(RangeQuery(range: KeyRange(prefix: key))).value.items.first?.key.string == key)
    #expect(try await store.delete(key).value.count == 1)
    #expect(try await store.get(key).string == nil)
    #expect(try await store.asOf(last.revision).get(key).string == text)
  }

  @Test("The steps of a transaction take strings too")
  func steps() async throws {
    let (key, text) = ("a", "text")
    let puts: [QuartetClient.Operation] = [
      .put(key: key, value: "1"), .put(key: Key("b"), value: text), .put(key: "c\(1)", value: Value(text)),
    ]
    _ = try await store.transaction(Transaction(success: puts))
    let result = try await store.transaction(Transaction(success: [.delete(key: key), .get(key: "b")])).value
    let rest = try await store.range(RangeQuery(range: KeyRange(start: key, end: "c"))).value
    #expect(try rest.items.map { try $0.string } == [text])
    #expect(result.responses == [.delete(count: 1, previous: []), .range(rest)])
  }

  @Test("Leases and locks take a Duration")
  func leases() async throws {
    let (key, timeToLive) = ("desk", Duration.seconds(2.5))
    let lease = try await store.grantLease(timeToLive)
    try await store.put(key, json: [1], lease: lease.id)
    store.advance(by: .seconds(2))
    #expect(try await store.stale(maxAge: timeToLive).get(key).staleValue?.json() == [1])
    store.advance(by: .seconds(1))
    #expect(try await store.get(key).value == nil)
    let holder = try await store.holdingLock(key, timeToLive: timeToLive, holder: "me") { _ in
      try await store.get(key).string
    }
    #expect(holder == "me")
  }

  @Test("Durations convert without overflow, and the defaults agree")
  func durations() {
    let duration = Duration.milliseconds(1_500)
    #expect(Duration(Interval(duration)) == duration)
    #expect(Interval(.zero - duration) == .milliseconds(-1_500))
    #expect(Interval(Duration.seconds(Int64.max)) == .seconds(315_360_000))
    #expect(ReadOptions(timeout: duration) == ReadOptions(timeout: .milliseconds(1_500)))
    #expect(ReadOptions(timeout: nil) == .standard)
    #expect(WriteOptions(keepFor: duration) == WriteOptions(keepFor: .milliseconds(1_500)))
    #expect(WatchOptions(maxAge: Duration.seconds(2)) == WatchOptions())
    #expect(QuartetClient.Options(timeout: Duration.seconds(10)) == QuartetClient.Options())
    #expect(QuartetClient.Options(sessionTimeToLive: Duration.seconds(3_600)) == QuartetClient.Options())
  }

  @Test("JSON has sorted fields, so that a retry has the same bytes")
  func json() async throws {
    let rota = Rota(station: "a/b", shifts: ["c": .day, "a": .night, "b": .day])
    _ = try await store.transaction(Transaction(success: [.put(key: "rota", json: rota)]))
    let read = try await store.get("rota")
    #expect(try read.string == #"{"shifts":{"a":"night","b":"day","c":"day"},"station":"a/b"}"#)
    #expect(try read.json(as: Rota.self) == rota)
    #expect(try await store.get("absent").json(as: Rota.self) == nil)
  }

  @Test(
    "A decoding error names the field, and never quotes the data",
    arguments: [
      ("Secret", "not JSON"), (#"{"station":"Secret"}"#, "'shifts' is missing"),
      (#"{"station":["Secret"]}"#, "'station' is not of type String"),
      (#"{"station":"","shifts":{"Secret":"Secret"}}"#, "'shifts.*' has an invalid value"),
    ])
  func undecodable(text: String, cause: String) throws {
    let error = try #require(throws: QuartetError.self) { try Value(text).json(as: Rota.self) }
    #expect(error.code == .undecodable)
    #expect(error.message.contains(cause) && !error.message.contains("Secret"))
  }

  @Test("What has no text or JSON form is an error, not an absent value")
  func noSuchForm() async throws {
    let error = await #expect(throws: QuartetError.self) { try await store.put("key", json: ["Secret": Double.nan]) }
    #expect(error?.code == .invalidArgument && error?.message.contains("Secret") == false)
    #expect(store.rows.isEmpty)
    try await store.put("key", [0xFF])
    await #expect(throws: QuartetError.self) { try await store.get("key").string }
  }
}
