import QuartetBase
import QuartetModel
import QuartetRights
import QuartetWire
import Testing

@testable import QuartetReplica

@Suite("The background reading of a state")
struct ScrubTests {
  private let now = Moment(nanoseconds: 0)
  private let pause = Interval.seconds(1)

  private func header(keys: UInt64, bytes: UInt64 = 0, sum: Digest = Digest(1, 2, 3, 4)) -> StateHeader {
    StateHeader(
      applied: 10, appliedTerm: 1, base: 5, logTime: .zero, compacted: .zero, chainHead: .zero, setHash: sum,
      liveKeys: keys, liveBytes: bytes, sessions: 0, remembered: 0, featureLevel: 1, configuration: [],
      configurationIndex: 1, entryHash: .zero)
  }

  @Test("A pass reads as of the revision at which it began, and its sum must be the header's")
  func sums() {
    var scrub = Scrub()
    let (revision, start) = scrub.begin(1, header(keys: 3), at: now)
    #expect(revision == Revision(15) && ScrubCursor(start) == .newTableScan)
    #expect(!scrub.isDue(at: now + .seconds(100)))
    #expect(scrub.took((Digest(1, 0, 0, 0), 2, Key([7])), pause: pause, at: now) == .well)
    let (again, next) = scrub.begin(2, header(keys: 9), at: now)
    #expect(again == Revision(15) && next == Key([7]))
    #expect(scrub.took((Digest(0, 2, 3, 4), 1, nil), pause: pause, at: now) == .well)
    #expect(scrub.passes == 1)

    _ = scrub.begin(3, header(keys: 3), at: now)
    #expect(scrub.took((Digest(1, 2, 3, 5), 3, nil), pause: pause, at: now) != .well)
    // A row that is missing with its head in the sum of others would still be missed by the count.
    _ = scrub.begin(4, header(keys: 3), at: now)
    #expect(scrub.took((Digest(1, 2, 3, 4), 2, nil), pause: pause, at: now) != .well)
  }

  @Test("A pass that compaction overtakes goes on with the newest revision and compares no sum")
  func overtaken() {
    var scrub = Scrub()
    _ = scrub.begin(1, header(keys: 3), at: now)
    _ = scrub.took((.zero, 0, Key([3])), pause: pause, at: now)
    _ = scrub.begin(2, header(keys: 3), at: now)
    var later = header(keys: 5)
    later.applied = 20
    scrub.overtaken(by: later)
    let (revision, next) = scrub.begin(3, later, at: now)
    #expect(revision == Revision(25) && next == Key([3]))
    #expect(scrub.took((.zero, 0, nil), pause: pause, at: now) == .well)
  }

  @Test("A pass that starts again by key is a mismatch, unless the file was never scanned", arguments: [0, 1])
  func mismatch(scannedSlices: Int) {
    var scrub = Scrub()
    for next in Array(repeating: ScrubCursor.newTableScan.key, count: scannedSlices) + [Key([]), Key([7])] {
      _ = scrub.begin(1, header(keys: 3), at: now)
      #expect(scrub.took((.zero, 0, next), pause: pause, at: now) == .well)
    }
    #expect(scrub.pass?.isLocatingMismatch == (scannedSlices > 0))
  }

  @Test("A table scan needs the permission to read every key, although its range is empty")
  func permission() throws {
    let leader = try ShareBench()
    let cursor = ScrubCursor.newTableScan.key
    let query = DigestQuery(revision: .zero, range: KeyRange(start: cursor, end: cursor), limit: 0, perRow: false)
    let isRefused = try [ShareBench.booking, ShareBench.administrator].map { caller in
      try #require(leader.reply(to: leader.send(.digest(keyspace: "england", query), by: caller))).failure != nil
    }
    #expect(isRefused == [true, false])
  }

  @Test("A state file that cannot be opened is reported to a verification as corrupt")
  func unreadable() throws {
    let bench = try Bench()
    bench.feed(.client(ClientToken(connection: 1, number: 1), .digest(keyspace: "england", DigestQuery(from: Key([])))))
    let job = try #require(bench.reads.last)
    bench.feed(.readDone(ReadDone(id: job.id, group: job.group, result: .failed(.storage(.corrupt(what: "no file"))))))
    #expect(bench.replies.last?.body == .digest(DigestResult(corruption: "no file")))
  }

  @Test("A slow slice earns a longer rest, within bounds", arguments: [(5, 1), (200, 10), (60_000, 30), (7 * 3_600_000, 1)])
  func slowSlice(milliseconds: Int64, restSeconds: Int64) {
    var scrub = Scrub()
    _ = scrub.begin(1, header(keys: 2_000_000), at: now)
    let end = now + .milliseconds(milliseconds)
    _ = scrub.took((.zero, 2_000, Key([1])), pause: pause, at: end)
    #expect(scrub.nextAt == end + .seconds(restSeconds))
  }

  @Test("A small state is read once a minute, a large one within half a day")
  func pace() {
    var small = Scrub()
    _ = small.begin(1, header(keys: 3, sum: .zero), at: now)
    _ = small.took((.zero, 3, nil), pause: pause, at: now)
    #expect(!small.isDue(at: now + .seconds(59)) && small.isDue(at: now + .seconds(60)))

    // A hundred slices: it is read for a thirtieth of the time at most.
    var middle = Scrub()
    for slice in 1...100 as ClosedRange<UInt8> {
      _ = middle.begin(1, header(keys: 200_000, sum: .zero), at: now)
      _ = middle.took((.zero, 2_000, slice < 100 ? Key([slice]) : nil), pause: pause, at: now + .seconds(Int64(slice)))
    }
    #expect(!middle.isDue(at: now + .seconds(2_999)) && middle.isDue(at: now + .seconds(3_000)))

    // A terabyte, at 4 MiB a slice.
    var large = Scrub()
    _ = large.begin(1, header(keys: 1 << 30, bytes: 1 << 40, sum: .zero), at: now)
    _ = large.took((.zero, 1, Key([1])), pause: pause, at: now)
    let slices: Int64 = 2 + (1 << 40) / (4 << 20) + (1 << 30) / 2_500
    #expect(large.nextAt - now <= Interval.seconds(12 * 3_600) / slices)
    #expect(large.nextAt > now)
  }
}
