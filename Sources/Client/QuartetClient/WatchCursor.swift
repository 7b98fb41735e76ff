package import QuartetBase
public import QuartetModel
package import QuartetWire

/// One change of one key.
public struct KeyChange: Hashable, Sendable {
  /// The row after the change, whose `modRevision` is the revision of the change. A deletion has no value.
  public var item: KeyValue
  public var isDeletion: Bool
  /// The row that was replaced, if there was one and the watch asks for it.
  public var previous: KeyValue?
}

/// Tracks a watch's position, and reassembles revisions whose changes span several pages.
package struct WatchCursor: Sendable {
  private static let revisionBytesMax = 64 << 20

  /// The next query to send.
  package private(set) var query: ChangeQuery
  /// The changes received so far of a revision that spans several pages. They are held back until that revision, the
  /// one after `query.after`, is complete.
  private var begun: [KeyChange] = []
  private var begunBytes = 0

  /// All that was committed before this moment has been delivered.
  private var vouched: Moment?

  package init(_ query: ChangeQuery, vouched: Moment? = nil) {
    self.query = query
    self.vouched = vouched
  }

  package func isBehind(by maxAge: Interval, at now: Moment) -> Bool { age(at: now).map { $0 > maxAge } ?? true }

  func age(at now: Moment) -> Interval? { vouched.map { now - $0 } }

  /// Advances past a page, and returns the changes of the revisions that are complete with it.
  package mutating func take(_ page: ChangePage, age: Interval?, at now: Moment) throws(QuartetError) -> [KeyChange] {
    if let age { vouched = max(vouched ?? now - age, now - age) }
    var replaced = page.previous[...]
    let changes = page.rows.map { row in
      KeyChange(
        item: row.item(), isDeletion: row.value == nil, previous: row.version == 1 ? nil : replaced.popFirst()?.item())
    }
    let whole = changes.prefix { $0.item.modRevision <= page.through }
    var ended: [KeyChange] = []
    if page.through > query.after { (ended, begun, begunBytes) = (begun + whole, [], 0) }
    for change in changes.dropFirst(whole.count) {
      begun.append(change)
      begunBytes +=
        change.item.key.bytes.count + (change.item.value?.bytes.count ?? 0) + (change.previous?.value?.bytes.count ?? 0)
    }
    guard begunBytes <= Self.revisionBytesMax else {
      throw QuartetError(
        code: .tooLarge, outcome: .notApplied,
        message: "the changes of one revision exceed 64 MiB: watch without requesting previous values")
    }
    (query.after, query.skip) = (page.through, page.skip)
    return ended
  }
}

extension ChangePage {
  /// Adds the network round trip to the staleness that the node reported.
  package func age(_ staleness: Staleness?, afterAsking elapsed: Interval) -> Interval? {
    staleness.map { $0.age + max(.zero, elapsed - held) }
  }
}
