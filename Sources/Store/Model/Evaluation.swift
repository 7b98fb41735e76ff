public import QuartetBase

/// Where in the log a command is evaluated.
public struct EvaluationContext: Hashable, Sendable {
  public var revision: Revision
  public var logTime: LogTime
  public var header: StateHeader
  /// The canonical bytes of the command's body where they are at hand, which they are in the entry: so that their checksum
  /// does not need them written again.
  public var encodedBody: ArraySlice<UInt8>?
  /// It is nil below feature level 2.
  public var stamp: Stamp?
  /// So many leases do not count against the limit of sessions, because their holders are shut out.
  package var uncountedLeases: UInt64 = 0
  /// It must be the same on all replicas. Only tests lower it.
  package var countedKeysMax = Limits.countedKeysMax
  /// Whether the entry's feature level lets a transaction leave its answer to the leader.
  var mayLeaveOpen: Bool { header.featureLevel >= Versions.levelOfOpenAnswers }
  public init(revision: Revision, logTime: LogTime, header: StateHeader) {
    self.revision = revision
    self.logTime = logTime
    self.header = header
  }
}

/// What a command does to the state and what its caller is told: a pure function of (state, entry).
public struct Evaluation: Hashable, Sendable {
  public var effects: [StateEffect]
  public var result: CommandResult
  /// When the command was applied: the entry's own revision, or for a retry the one of the first time. What the caller
  /// is told, so that a fencing token is the same however often it was asked for.
  public var revision: Revision
  /// The log time of the same entry.
  public var logTime: LogTime
  package var cost = Cost()

  /// The work of a command beyond what its own bytes show. It is no part of any digest.
  package struct Cost: Hashable, Sendable {
    /// The keys that it counted, fetched or deleted.
    package var keys = 0
    /// The encoded bytes of the rows that it fetched for its answer.
    package var bytes = 0
    /// Its searches in the index of keys.
    package var lookups = 0
    /// The rows that it put or deleted.
    package var changes = 0

    package init() {}
  }

  public init(effects: [StateEffect], result: CommandResult, revision: Revision, logTime: LogTime) {
    self.effects = effects
    self.result = result
    self.revision = revision
    self.logTime = logTime
  }
}
