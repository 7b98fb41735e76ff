import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("A live queue", .hangLimit)
struct QueueFeedTests {
  private let ward = Ward()

  private func change(_ feed: inout QueueFeed<MemoryKeyspace>.AsyncIterator) async throws -> QueueUpdate {
    while true {
      let update = try #require(try await feed.next())
      if update.hasChanges { return update }
    }
  }

  @Test("It gives the queue, then what entered, changed and left")
  func changes() async throws {
    let first = try await ward.openIncident("C3").task
    var feed = ward.store.dispatchFeed(of: Ward.ambulance).makeAsyncIterator()
    #expect(try await change(&feed).entered.map(\.task) == [first])
    async let second = ward.openIncident("C2").task
    var update = try await change(&feed)
    #expect(try await update.entered.map(\.task) == [second] && update.items.map(\.task).last == first)
    try await ward.run(UpgradePriority(of: first, to: priority(.england, "C1"), reason: "worse"))
    update = try await change(&feed)
    #expect(update.changed.map(\.task) == [first] && update.entered.isEmpty && update.left.isEmpty)
    #expect(try await update.items == ward.store.dispatchQueue(of: Ward.ambulance))
    try await ward.dispatch(unit("A1"), to: first)
    update = try await change(&feed)
    #expect(update.left.map(\.task) == [first] && update.items.count == 1 && !update.isBehind)
  }

  @Test("It says when it is behind, keeps the queue meanwhile, and goes on after a compaction")
  func troubles() async throws {
    let first = try await ward.openIncident().task
    var feed = ward.store.dispatchFeed(of: Ward.ambulance).makeAsyncIterator()
    _ = try await feed.next()
    let england = ward.keyspace(.england)
    england.intercept { _ in .refused }
    let silent = try #require(try await feed.next())
    #expect(silent.isBehind && silent.items.map(\.task) == [first] && !silent.hasChanges)
    england.intercept(nil)
    try await ward.run(StandDown(first, reason: "well again"))
    let second = try await ward.openIncident().task
    try await england.compact(england.get("x").revision)
    let update = try await change(&feed)
    #expect(update.left.map(\.task) == [first] && update.entered.map(\.task) == [second] && !update.isBehind)
  }
}
