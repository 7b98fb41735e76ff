public import QuartetBase

/// A divergent history that a replica has replaced with the leader's: the locally committed entries that the leader
/// lacks, and the state that they produced. Both stay on this node until an operator discards them.
public struct SetAside: Hashable, Sendable, CustomStringConvertible {
  public var group: GroupID
  public var keyspace: String
  /// The first entry that the leader's history lacks.
  public var from: LogIndex
  /// The last entry that was known to be committed here.
  public var through: LogIndex
  /// How many keys the entries changed; nil where the state could not be read.
  public var keys: UInt64?
  /// The offset that converts a log index into a revision: revision = index + base.
  public var base: UInt64
  /// The name that the state file had while it was in use.
  public var stateFile: String
  public var at: WallTime

  public init(
    group: GroupID, keyspace: String, from: LogIndex, through: LogIndex, keys: UInt64?, base: UInt64,
    stateFile: String, at: WallTime
  ) {
    self.group = group
    self.keyspace = keyspace
    self.from = from
    self.through = through
    self.keys = keys
    self.base = base
    self.stateFile = stateFile
    self.at = at
  }

  /// The prefix of the names of all set-aside files.
  public static let prefix = "aside-"
  /// Identifies the history on this node, for example "england-330". It is unique, because a later history of the same
  /// keyspace ends at a higher index.
  public var id: String { "\(keyspace)-\(through)" }
  public var name: String { Self.prefix + id }
  /// The state file's name after it has been set aside.
  public var file: String { name + ".db" }

  /// For example, "3 acknowledged entries of 'england' (328 to 330, 14 keys)".
  public var description: String {
    let count = through - from + 1
    let places = count == 1 ? "\(from)" : "\(from) to \(through)"
    let keys = keys.map { ", \($0) key\($0 == 1 ? "" : "s")" } ?? ""
    return "\(count) acknowledged entr\(count == 1 ? "y" : "ies") of '\(keyspace)' (\(places)\(keys))"
  }
}

/// A request to the state thread concerning divergent histories.
public enum AsideOperation: Hashable, Sendable {
  /// Compares the current state's changes after a revision with those in a received snapshot. `known` is a revision
  /// that is already known to differ.
  case compare(GroupID, transfer: UInt64, snapshot: String, after: Revision, known: Revision?)
  /// Keeps a replaced state file under its set-aside name.
  case keep(SetAside)
  /// Lists the histories that are set aside on this node.
  case list
}

/// The result of an operation on divergent histories (``AsideOperation``).
public enum AsideDone: Hashable, Sendable {
  /// The result of a comparison. The difference is nil if the snapshot contains the state's whole history.
  case compared(GroupID, transfer: UInt64, HistoryDifference?, kept: [SetAside])
  case listed([SetAside])
}
