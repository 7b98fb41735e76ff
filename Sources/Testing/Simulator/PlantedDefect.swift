/// A deliberate bug in the simulated storage or client, which shows that the simulator's checks would detect it. Bugs
/// inside the node's own code are injected by a patch instead: see `Tests/Mistakes`.
public enum PlantedDefect: String, Hashable, Sendable, CaseIterable {
  // Defects in the Raft log:
  /// The log reports a write as durable before it is.
  case acknowledgesBeforeDurable
  /// Votes are not written.
  case forgetsVotes
  /// Neither terms nor votes are written.
  case forgetsTerms
  /// The last entry of each write is not durable.
  case losesLastEntry
  /// The boot count is incremented in memory, but not persisted.
  case forgetsBootCount

  // Defects in state files:
  /// A state file reports more entries as durable than would survive a crash.
  case overstatesDurable
  /// A state file's header survives a crash without the rows that it describes.
  case splitsHeaderFromRows
  /// Client sessions are lost in a crash, while the rest of the state file survives.
  case losesSessions
  /// Snapshots omit sessions and idempotency keys.
  case exportsWithoutRequests

  // Defects in clients:
  /// A client resends a command without identifying it, so the cluster cannot deduplicate it.
  case forgetsSessions
  /// An encounter operation's transaction omits the check that its request has not already been recorded.
  case forgetsRequestRecords
  /// An encounter operation's transaction omits the check that the resources it read are unchanged.
  case forgetsResourceVersions
}
