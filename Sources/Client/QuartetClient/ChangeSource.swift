public import QuartetBase
import QuartetClientCore
package import QuartetModel
import QuartetNetwork
public import QuartetWire

/// A keyspace that can be watched.
public protocol ChangeSource: KeyValueStore {
  /// Returns one page of changes. Programs normally use `watch`, which calls this in a loop.
  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply
}

public struct ChangeReply: Sendable {
  public var page: ChangePage
  public var origin: Origin
  /// The page's staleness: it includes every change that was committed at least this long ago. Nil if no bound is
  /// known.
  public var age: Interval?

  public init(_ page: ChangePage, origin: Origin, age: Interval?) {
    self.page = page
    self.origin = origin
    self.age = age
  }
}

extension Keyspace: ChangeSource {
  public func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    let call = Call(.ask(.changes(keyspace: name, query, .linearizable), of: .leader(name)), timeout: options.timeout)
    do { try RangeQuery(range: query.range, revision: query.after).validate() } catch {
      throw client.refusing(call, QuartetError(error))
    }
    let begun = Clock.now()
    let reply = try await client.perform(call)
    guard case .changes(let page, let staleness) = reply.body else { throw .unexpected(reply) }
    return ChangeReply(page, origin: Origin(reply.header), age: page.age(staleness, afterAsking: Clock.now() - begun))
  }
}

extension ChangeSource {
  /// Finds, by binary search, a starting point for reading the changes since `time`. The returned row and all earlier
  /// ones were written before `time`. Returns nil if it finds no such row.
  package func lastRow(before time: WallTime, through end: Revision? = nil, options: ReadOptions)
    async throws(QuartetError) -> StateRow?
  {
    // Timestamps rise with revisions, except when a wrong clock is corrected. Aim an hour earlier to allow for that.
    let bound = time.milliseconds - Interval.seconds(3_600).milliseconds
    var query = ChangeQuery(after: .zero, through: end ?? .zero)
    (query.keysOnly, query.takesCompacted, query.limit) = (true, true, 1)
    if end == nil { query.through = try await changes(query, options: options).origin.revision }
    var last: StateRow?
    var high = bound > 0 ? query.through.rawValue : 0
    while case let low = last?.revision.rawValue ?? 0, low < high {
      query.after = Revision((low + high) / 2)
      if let next = try await changes(query, options: options).page.rows.first,
        next.stamp.map({ $0.time.milliseconds < bound }) != false
      {
        last = next
      } else {
        high = query.after.rawValue
      }
    }
    return last
  }
}
