public import QuartetBase
import QuartetClientCore
import QuartetModel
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
