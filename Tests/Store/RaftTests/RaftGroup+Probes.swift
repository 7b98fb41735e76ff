import QuartetBase

@testable import QuartetRaft

// Only tests look at these parts of a group.
extension RaftGroup {
  /// The index that `markApplied` was last given.
  var appliedIndex: LogIndex { log.applied }
  /// The newest disk write that the group has requested.
  var newestMark: WriteMark { writes.newest }
  /// The newest write that is known to be durable.
  var durableMark: WriteMark { writes.durable }
}
