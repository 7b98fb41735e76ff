import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetReplica
import QuartetStorage
import QuartetWire
import Testing

@Suite("Stamps, and pages of changes")
struct StampTests {
  /// A state of feature level 1 that commands are applied to, one entry each.
  private struct Log {
    let state: any StateStore
    let reader: any StateReader

    init(_ kind: StateKind) throws {
      state = try kind.make(StateHeader(founding: LogScript.genesis.groups[0], of: LogScript.genesis))
      reader = try state.makeReader()
    }

    /// The entry's time is its index in seconds.
    func entry(_ body: CommandBody, by writer: String, level: UInt16 = 2, envelope: Envelope = Envelope()) -> Entry {
      var payload = ByteWriter()
      Command(envelope: envelope, body: body).write(to: &payload)
      if !writer.isEmpty { ProvenWriter(name: writer).write(to: &payload) }
      let index = state.header.applied + 1
      let header = EntryHeader(
        epoch: 1, group: GroupID(1), term: Term(2), index: LogIndex(index), kind: .command, logTime: .zero,
        wallTime: WallTime(milliseconds: Int64(index) * 1_000), previousHash: state.header.entryHash,
        featureLevel: level)
      return Entry(header: header, payload: payload.bytes)
    }

    @discardableResult
    func run(_ entries: Entry...) throws -> CommandResult {
      try Applier.apply(ApplyBatch(group: GroupID(1), entries: entries, resultsFrom: .genesis), to: state).results[0]
        .result
    }

    func history(_ key: Key) throws -> [String] {
      guard case .history(let items, _) = try reader.answer(.history(key, before: .zero, limit: 0)).value else {
        return []
      }
      return items.map { $0.stamp.map { "\($0.time) \($0.writer)" } ?? "none" }
    }
  }

  private func puts(_ keys: [Key], bytes: Int = 1) -> CommandBody {
    let value = Value(Array(repeating: 7, count: bytes))
    return .transaction(Transaction(success: keys.map { .put(key: $0, value: value, wantsPrevious: false) }))
  }

  private let deleteAll = CommandBody.transaction(Transaction(success: [.delete(.all, wantsPrevious: false)]))

  @Test("Rows have a stamp from the first entry of level 2 on", arguments: StateKind.allCases)
  func levels(_ kind: StateKind) throws {
    let log = try Log(kind)
    defer { log.state.close() }
    try log.run(log.entry(puts(["k"]), by: "", level: 1))
    #expect(log.state.header.featureLevel == 1)
    try log.run(log.entry(puts(["k"]), by: "a/service/one"))
    try log.run(log.entry(deleteAll, by: "b/service/two"))
    // A leader that does not know of the new feature level yet may still write an entry of level 1.
    try log.run(log.entry(puts(["k"]), by: "", level: 1))
    #expect(log.state.header.featureLevel == 2)
    #expect(try log.history("k") == ["5000 ", "4000 b/service/two", "3000 a/service/one", "none"])
    #expect(try log.reader.digest(DigestQuery(revision: .zero, range: .all, limit: 0, perRow: false)).damaged == [])
  }

  @Test("A batch that is rolled back leaves no writer's number behind", arguments: StateKind.allCases)
  func rollback(_ kind: StateKind) throws {
    let log = try Log(kind)
    defer { log.state.close() }
    let lost = log.entry(puts(["k"]), by: "a/service/one")
    #expect(throws: ApplyError.self) { try log.run(lost, lost) }
    try log.run(log.entry(puts(["k"]), by: "b/service/two"))
    try log.run(log.entry(puts(["k"]), by: "a/service/one"))
    #expect(try log.history("k") == ["3000 a/service/one", "2000 b/service/two"])
  }

  @Test("Only its owner can use or close a session", arguments: StateKind.allCases)
  func sessions(_ kind: StateKind) throws {
    let log = try Log(kind)
    defer { log.state.close() }
    #expect(try log.run(log.entry(.openSession(timeToLive: .seconds(9)), by: "a/service/one")) == .session(2))
    let first = Envelope(session: 2, sequence: 1, lowestUnacknowledged: 1)
    for body in [puts(["k"]), .closeSession] {
      #expect(try log.run(log.entry(body, by: "b/service/two", envelope: first)) == .refused(.unknownSession))
    }
    #expect(try log.run(log.entry(puts(["own"]), by: "a/service/one", envelope: first)).succeeded)
    let head = try #require(try log.state.session(2))
    #expect(try SessionHead(bytes: head.bytes) == head)
  }

  @Test("Pages cut a large revision, and together have each change of the range once", arguments: StateKind.allCases)
  func pages(_ kind: StateKind) throws {
    let log = try Log(kind)
    defer { log.state.close() }
    let keys = (10..<90).map { Key("k/\($0)") }
    try log.run(log.entry(puts(keys + ["other"], bytes: 10_000), by: "a/service/one"))
    try log.run(log.entry(deleteAll, by: "a/service/one"))
    try log.run(log.entry(puts(["k/late"]), by: "a/service/one"))
    var query = ChangeQuery(range: KeyRange(prefix: "k/"), after: .zero, through: Revision(3))
    var pages: [ChangePage] = []
    repeat {
      pages.append(try log.reader.changes(query).page)
      (query.after, query.skip) = (pages[pages.count - 1].through, pages[pages.count - 1].skip)
    } while pages[pages.count - 1].more
    #expect(pages.count > 2 && pages[0].through == Revision(1) && pages[0].skip > 0)
    #expect(pages.flatMap(\.rows).map(\.key) == keys + keys && query.after == Revision(3))
    #expect(try log.reader.changes(ChangeQuery(after: Revision(99))).page.through == Revision(99))
  }

  @Test("Changes that compaction may have removed are refused, and its own record stays", arguments: StateKind.allCases)
  func compaction(_ kind: StateKind) throws {
    let log = try Log(kind)
    defer { log.state.close() }
    try log.run(log.entry(puts(["k"]), by: "a/service/one"))
    try log.run(log.entry(deleteAll, by: "b/service/two"))
    try log.run(log.entry(.compact(Revision(3)), by: "b/service/two"))
    try log.run(log.entry(.compact(Revision(4)), by: "a/person/on-call"))
    while try log.state.deleteCompacted() {}
    for after in [0, 3] as [UInt64] {
      #expect(throws: ReadError.compacted(Revision(4))) { try log.reader.changes(ChangeQuery(after: Revision(after))) }
    }
    #expect(try log.reader.changes(ChangeQuery(after: Revision(4))).page.compactions.map(\.revision) == [Revision(5)])
    var query = ChangeQuery(after: .zero)
    query.takesCompacted = true
    let page = try log.reader.changes(query).page
    #expect(page.rows.isEmpty)
    #expect(page.compactions.map { "\($0.target) \($0.stamp.writer)" } == ["3 b/service/two", "4 a/person/on-call"])
  }
}
