/// What this program writes and understands. Bumped with a line in CHANGELOG and new golden files.
public enum Versions {
  /// The program's version, shown to people.
  public static let program = "0.9.0"
  /// Entry headers and command envelopes.
  public static let entryFormat: UInt16 = 1
  /// The highest feature level that this program can apply. The cluster's own level stands in `system`.
  public static let featureLevel: UInt16 = 5
  /// The lowest level that a leader writes. Every program of ``protocolRange`` applies it. Stored entries may have any level.
  package static let lowestWrittenLevel: UInt16 = 5
  /// The rules by which commands are evaluated; stamped on each entry so that all replicas use the same.
  public static let evaluation: UInt16 = 1
  /// The lowest and highest protocol version spoken to peers and clients.
  public static let protocolRange: ClosedRange<UInt16> = 8...9
  /// The protocol version from which a read can skip its count, and name a revision whose age the client knows.
  package static let protocolOfReadHints: UInt16 = 9
  /// The feature level from which terms have an era.
  package static let levelOfEras: UInt16 = 4
  /// The feature level from which replicas leave the costly parts of a transaction's answer to the leader.
  package static let levelOfOpenAnswers: UInt16 = 5

  /// Tells an operator what to do about a program that shares no protocol with this one.
  package static let adviceOnProtocols = "upgrade the older program; see 'From before 0.8.0' in UPGRADE.md"

  /// The highest version that both sides speak; nil when they have none in common.
  public static func highest(
    in offered: ClosedRange<UInt16>, and known: ClosedRange<UInt16> = protocolRange
  ) -> UInt16? {
    offered.overlaps(known) ? min(offered.upperBound, known.upperBound) : nil
  }
}
