public import QuartetBase

/// Records when a replica was last known to be up to date: having applied `index`, it holds everything committed before
/// `date`, by this node's clock.
///
/// The record is stored next to the state file, so that an idle keyspace does not look stale after a restart.
public struct Confirmation: Hashable, Sendable {
  public var index: LogIndex
  public var date: WallTime

  public init(index: LogIndex, date: WallTime) {
    self.index = index
    self.date = date
  }
}
