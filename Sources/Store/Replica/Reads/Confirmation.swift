public import QuartetBase

/// A state that has applied `index` holds everything that was committed before `date`, by this node's clock.
///
/// It is kept beside the state file, so that a keyspace without writes does not look old after a restart.
public struct Confirmation: Hashable, Sendable {
  public var index: LogIndex
  public var date: WallTime

  public init(index: LogIndex, date: WallTime) {
    self.index = index
    self.date = date
  }
}
