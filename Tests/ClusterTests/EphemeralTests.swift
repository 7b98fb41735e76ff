import QuartetBase
import QuartetModel
import QuartetNetwork
import QuartetClient
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("A store in process, for services' own tests")
struct EphemeralTests {
  @Test("What is put is got, and tells where and when", .hangLimit)
  func putAndGet() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    let england = quartet.keyspace("england")
    let put = try await england.put(Key("app/1"), Array("{}".utf8))
    let got = try await england.get(Key("app/1"))
    #expect(got.value?.value?.bytes == Array("{}".utf8))
    #expect(got.value?.modRevision == put.revision)
    #expect(got.origin.node == "ephemeral")
    #expect(got.origin.nation == "england")
    #expect(got.origin.keyspace == "england")
    let missing = try await england.get(Key("r/Patient/2"))
    #expect(missing.value == nil)
  }

  @Test("Every keyspace serves, apart from the others", .hangLimit)
  func keyspaces() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    for name in ["england", "scotland", "wales", "northern-ireland", "system"] {
      _ = try await quartet.keyspace(name).put(Key("where"), Array(name.utf8))
    }
    for name in ["england", "scotland", "wales", "northern-ireland", "system"] {
      #expect(try await quartet.keyspace(name).get(Key("where")).value?.value?.bytes == Array(name.utf8))
    }
    await #expect(throws: QuartetError.self) { try await quartet.keyspace("ireland").get(Key("where")) }
  }

  @Test("A client that always has more to ask than a turn takes on leaves the others their turns", .hangLimit)
  func flood() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    let england = quartet.keyspace("england")
    _ = try await england.put(Key("a"), [1])
    let flood = try Flood.start(Address(parsing: quartet.address))
    defer { flood.stop() }
    while flood.answered < 50_000 { await Task.yield() }
    for _ in 0..<20 { _ = try await england.get(Key("a"), options: ReadOptions(timeout: .hangLimit)) }
  }

  @Test("Who asks for what cannot be is told so, and the connection goes on for all others", .hangLimit)
  func nonsense() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    let england = quartet.keyspace("england")
    _ = try await england.put(Key("a"), [1])
    do {
      _ = try await england.get(Key("a"), asOf: Revision(.max / 2))
      Issue.record("a revision beyond all numbers was read")
    } catch { #expect(error.code == .invalidArgument) }
    do {
      _ = try await quartet.keyspace("engalnd").put(Key("a"), [1])
      Issue.record("a keyspace that does not exist was written to")
    } catch {
      #expect(error.code == .unknownKeyspace)
      #expect(error.outcome == .notApplied)
    }
    #expect(try await england.get(Key("a")).value != nil)
  }
}
