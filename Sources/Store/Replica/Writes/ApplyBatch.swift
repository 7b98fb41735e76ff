public import QuartetBase
public import QuartetModel
public import QuartetRaft

/// Committed and durable entries of one group, to be applied in one transaction.
public struct ApplyBatch: Hashable, Sendable {
  public var group: GroupID
  /// Consecutive, from the state's applied index + 1.
  public var entries: [Entry]
  /// Results are wanted from this index on (this node has callers waiting); nil: none.
  public var resultsFrom: LogIndex?
  /// Watchers want to know which keys change.
  var wantsKeys = false
  /// Whether it shares a later commit. See ``CommitPace``.
  package var isHeld = false
  /// Whether applying may stop before the last entry, so that costly transactions take turns with other keyspaces.
  package var mayEndEarly = false
  /// See ``QuartetModel/EvaluationContext/countedKeysMax``. It is also the cost at which a batch ends early.
  package var countedKeysMax = Limits.countedKeysMax
  public init(group: GroupID, entries: [Entry], resultsFrom: LogIndex?) {
    self.group = group
    self.entries = entries
    self.resultsFrom = resultsFrom
  }
}

/// What applying gave.
public struct ApplyReport: Hashable, Sendable {
  public var group: GroupID
  public var header: StateHeader
  public var results: [Applied]
  /// Digests at indexes that are multiples of `Limits.digestInterval`.
  public var digests: [DigestAt]
  /// The keys that changed, ascending. It is nil unless the batch asked for them.
  var changedKeys: [Key]?
  /// When the first lease ends, or that there is none. The outer nil says that the batch did not look.
  var firstLeaseEnd: LogTime??
  var holdingChanges: [HoldingChange] = []
  var open: [EntryID: OpenAnswer] = [:]
  /// The work of the entries that were applied, with their bytes.
  package var work = 0
  var hasEndedEarly = false
  public init(group: GroupID, header: StateHeader, results: [Applied], digests: [DigestAt]) {
    self.group = group
    self.header = header
    self.results = results
    self.digests = digests
  }

  /// The results are those of consecutive entries.
  func result(at index: LogIndex) -> Applied? {
    guard let first = results.first?.id.index, index >= first, index - first < results.count else { return nil }
    return results[Int(index - first)]
  }

  public struct Applied: Hashable, Sendable {
    public var id: EntryID
    public var revision: Revision
    public var logTime: LogTime
    public var result: CommandResult
    var cost = Evaluation.Cost()
    public init(id: EntryID, revision: Revision, logTime: LogTime, result: CommandResult) {
      self.id = id
      self.revision = revision
      self.logTime = logTime
      self.result = result
    }
  }
  /// A wanted result that must be completed from the history.
  struct OpenAnswer: Hashable, Sendable {
    var plan: AnswerCompletion
    var writer: String
  }
  public struct DigestAt: Hashable, Sendable {
    public var index: LogIndex
    public var chainHead: Digest
    public var setHash: Digest
    public init(index: LogIndex, chainHead: Digest, setHash: Digest) {
      self.index = index
      self.chainHead = chainHead
      self.setHash = setHash
    }
  }
}

/// Why applying stopped. The replica leaves service; nothing of the batch holds.
public enum ApplyError: Error, Hashable, Sendable {
  case storage(StorageError)
  /// An entry that this program does not understand: never skipped.
  case unknownCommand(LogIndex)
  /// The entry does not follow what was applied: the log and the state file do not belong together.
  case brokenChain(LogIndex)
}
