import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Rows of other applications")
struct ForeignRowTests {
  private func check(_ keys: [String]) async throws -> CheckReport {
    let ward = Ward()
    try await ward.openCall()
    ward.keyspace(.england).damage(
      keys.map { .put(key: Key($0), value: Value(Array("world".utf8)), wantsPrevious: false) })
    return try await ward.store.check()
  }

  @Test("They are no fault of the encounters beside them")
  func foreign() async throws {
    #expect(try await check(["hello", "note/1", "a/b/c/d"]).faults == [])
  }

  @Test("A row that looks like one of Quartet's and is none is a fault")
  func own() async throws {
    #expect(try await check(["r/Patient", "un/other/1"]).faults.map(\.rule) == [15, 15])
  }
}
