public import QuartetBase
import QuartetClientCore
package import QuartetModel
import QuartetNetwork
public import QuartetWire

/// A keyspace that can be watched.
public protocol ChangeSource: KeyValueStore {
  /// Answers one question of a watch. Programs use `watch`, which asks them.
  func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply
}

public struct ChangeReply: Sendable {
  public var page: ChangePage
  public var origin: Origin
  /// The page reaches all that was committed so long ago. It is nil if nothing vouches for that.
  public var age: Interval?

  public init(_ page: ChangePage, origin: Origin, age: Interval?) {
    self.page = page
    self.origin = origin
    self.age = age
  }
}

extension Keyspace: ChangeSource {
  public func changes(_ query: ChangeQuery, options: ReadOptions) async throws(QuartetError) -> ChangeReply {
    do { try RangeQuery(range: query.range, revision: query.after).validate() } catch { throw QuartetError(error) }
    let begun = Clock.now()
    let reply = try await client.perform(
      Call(.ask(.changes(keyspace: name, query, .linearizable), of: .leader(name)), timeout: options.timeout))
    guard case .changes(let page, let staleness) = reply.body else { throw .unexpected(reply) }
    return ChangeReply(page, origin: Origin(reply.header), age: page.age(staleness, afterAsking: Clock.now() - begun))
  }
}

extension ChangeSource {
  /// Returns a row through whose revision all rows are older than `time`. It is found by bisection.
  package func lastRow(before time: WallTime, through end: Revision? = nil, options: ReadOptions)
    async throws(QuartetError) -> StateRow?
  {
    // Stamps go back only when a wrong clock is set right. The search ends so much earlier for that.
    let bound = time.milliseconds - Interval.seconds(3_600).milliseconds
    var query = ChangeQuery(after: .zero, through: end ?? .zero)
    (query.keysOnly, query.takesCompacted, query.limit) = (true, true, 1)
    if end == nil { query.through = try await changes(query, options: options).origin.revision }
    var last: StateRow?
    var high = bound > 0 ? query.through.rawValue : 0
    while case let low = last?.revision.rawValue ?? 0, low < high {
      query.after = Revision((low + high) / 2)
      if let next = try await changes(query, options: options).page.rows.first,
        next.stamp?.time.milliseconds ?? 0 < bound
      {
        last = next
      } else {
        high = query.after.rawValue
      }
    }
    return last
  }
}
