public import QuartetBase

/// A history that a replica gave up for the leader's: entries that were committed here and that the leader's history
/// lacks, and the state that they made. Both stay on this node until a person decides about them.
public struct SetAside: Hashable, Sendable, CustomStringConvertible {
  public var group: GroupID
  public var keyspace: String
  /// The first entry that the leader's history lacks.
  public var from: LogIndex
  /// The last entry that was known to be committed here.
  public var through: LogIndex
  /// How many keys the entries changed; nil where the state could not be read.
  public var keys: UInt64?
  /// Revision = index + base.
  public var base: UInt64
  /// What the state file was called while it was in force.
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

  /// Begins the names of all files that are set aside.
  public static let prefix = "aside-"
  /// Names the history on this node: "england-330". A later one of the same keyspace ends at a higher index.
  public var id: String { "\(keyspace)-\(through)" }
  public var name: String { Self.prefix + id }
  /// What the state file is called now.
  public var file: String { name + ".db" }

  /// "3 acknowledged entries of 'england' (328 to 330, 14 keys)".
  public var description: String {
    let count = through - from + 1
    let places = count == 1 ? "\(from)" : "\(from) to \(through)"
    let keys = keys.map { ", \($0) key\($0 == 1 ? "" : "s")" } ?? ""
    return "\(count) acknowledged entr\(count == 1 ? "y" : "ies") of '\(keyspace)' (\(places)\(keys))"
  }
}

/// What the state thread does about histories that are given up.
public enum AsideOperation: Hashable, Sendable {
  /// Compare the changes after a revision in the state in force with those in a received snapshot. From `known` on they
  /// are known to differ.
  case compare(GroupID, transfer: UInt64, snapshot: String, after: Revision, known: Revision?)
  /// The state in force has been replaced: keep its file under its new name.
  case keep(SetAside)
  /// Say what is set aside on this node.
  case list
}

/// What came of it.
public enum AsideDone: Hashable, Sendable {
  /// Where the state in force and the snapshot part; nil when the snapshot has all that the state has.
  case compared(GroupID, transfer: UInt64, HistoryDifference?, kept: [SetAside])
  case listed([SetAside])
}
