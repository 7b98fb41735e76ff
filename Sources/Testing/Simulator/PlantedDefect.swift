/// A mistake of a store or a client that the simulator makes at its own boundary, to show that it would be found. Mistakes
/// inside the programs that run on nodes are a patch: see `Tests/Mistakes`.
public enum PlantedDefect: String, Hashable, Sendable, CaseIterable {
  // Of logs:
  /// The log device says "durable" before it is.
  case acknowledgesBeforeDurable
  /// Votes are not written.
  case forgetsVotes
  /// Neither terms nor votes are written.
  case forgetsTerms
  /// The last entry of each write is not durable.
  case losesLastEntry
  /// The boot count is raised in memory alone.
  case forgetsBootCount

  // Of state files:
  /// A state file says that more would survive than will.
  case overstatesDurable
  /// A state file's header survives without the rows that it describes.
  case splitsHeaderFromRows
  /// Sessions do not survive with the rest of the state file.
  case losesSessions
  /// Snapshots hold neither sessions nor remembered requests.
  case exportsWithoutRequests

  // Of clients:
  /// A client gives a command that it sends again no name, so that no session can tell that it is the same.
  case forgetsSessions
  /// The absence of a request's record is no condition of an encounter operation's transaction.
  case forgetsRequestRecords
  /// Nor is it one that resources are as they were read.
  case forgetsResourceVersions
}
