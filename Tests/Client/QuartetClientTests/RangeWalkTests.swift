import QuartetBase
import QuartetModel
import Testing

@testable import QuartetClient

/// Tests paging through a long range without recounting all its keys for each page.
@Suite struct RangeWalkTests {
  /// Returns a keyspace's response to a range query: one page, and the number of keys in the whole range.
  private static func answer(_ keys: [Key], _ range: KeyRange, limit: Int) -> RangeResult {
    let found = keys.filter { range.contains($0) }
    let items = found.prefix(limit).map {
      KeyValue(
        key: $0, value: nil, createRevision: Revision(1), modRevision: Revision(1), version: 1)
    }
    return RangeResult(items: items, more: found.count > items.count, count: found.count)
  }

  private static func keys(_ count: Int) -> [Key] {
    var random = SplitMix64(seed: 7)
    let made = (0..<count).map { number -> Key in
      let id = String(random.next(), radix: 32)
      return number % 3 == 0
        ? Key("h/Task/e-\(id)/0000000001") : Key("r/\(number % 2 == 0 ? "Task" : "Patient")/e-\(id)")
    }
    return (made + [Key([0xFF]), Key([0xFF, 0xFF, 0xFF]), Key([0x61, 0xFF])]).sorted()
  }

  @Test("Every key comes once and in order, and the keys that are counted grow with the range", arguments: [99, 100])
  func whole(limit: Int) {
    var counted: [Int] = []
    for size in [2_000, 8_000] {
      let keys = Self.keys(size)
      for range in [KeyRange.all, KeyRange(prefix: "r/"), KeyRange(start: "h/Task/e-5", end: "r/Task/e-7")] {
        var walk = RangeWalk(range)
        var (found, sum, requests): ([Key], Int, Int) = ([], 0, 0)
        repeat {
          let page = Self.answer(keys, walk.range, limit: limit)
          found += page.items.map(\.key)
          sum += page.count
          requests += 1
          if !walk.advance(past: page) { break }
        } while true
        #expect(found == keys.filter { range.contains($0) })
        #expect(requests < 3 * (found.count / limit + 10))
        if range == .all { counted.append(sum) }
      }
    }
    if limit >= 100 { #expect(counted[1] < 8 * counted[0], "\(counted)") }
  }
}
