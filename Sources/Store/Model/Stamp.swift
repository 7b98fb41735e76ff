public import QuartetBase

/// The author of a command, as authenticated by the leader.
public struct ProvenWriter: Hashable, Sendable, CustomStringConvertible {
  /// The writer's `Principal` as text, or empty without TLS.
  public var name: String
  /// The node that passed the command on and vouches for `name`. It is empty if the writer sent the command itself.
  public var via: String

  public init(name: String = "", via: String = "") {
    self.name = name
    self.via = via
  }

  /// The principal whose certificate authenticated the command. Sessions are owned by this principal.
  package var sender: String { via.isEmpty ? name : via }
  public var description: String { via.isEmpty ? name : "\(name) via \(via)" }

  public func write(to writer: inout ByteWriter) {
    writer.text(name)
    writer.text(via)
  }

  public init(from reader: inout ByteReader) throws(DecodeError) {
    try self.init(from: &reader, likely: ProvenWriter())
  }

  init(from reader: inout ByteReader, likely: ProvenWriter) throws(DecodeError) {
    name = try reader.text("writer", limit: Principal.bytesMax, likely: likely.name)
    via = try reader.text("writer's node", limit: Principal.bytesMax, likely: likely.via)
  }
}

/// When a revision was written, and by whom. Revisions have one from feature level 2 on.
public struct Stamp: Hashable, Sendable {
  /// The cluster time at which the leader proposed the write.
  public let time: WallTime
  public let writer: ProvenWriter

  /// Clamps the time to 48 bits, the size in which a state file stores it.
  public init(time: WallTime, writer: ProvenWriter) {
    self.time = WallTime(milliseconds: min(max(time.milliseconds, 0), 1 << 48 - 1))
    self.writer = writer
  }

  public func write(to writer: inout ByteWriter) {
    writer.i64(time.milliseconds)
    self.writer.write(to: &writer)
  }

  public init(from reader: inout ByteReader) throws(DecodeError) {
    let time = WallTime(milliseconds: try reader.i64("stamp's time"))
    self.init(time: time, writer: try ProvenWriter(from: &reader))
    guard self.time == time else { throw .invalid(field: "stamp's time") }
  }
}

/// The audit record of a history compaction. It is kept for ever, because a compaction removes the evidence of other
/// changes.
public struct Compaction: Hashable, Sendable {
  /// The revision of the command.
  public var revision: Revision
  /// The compaction removes row versions that were overwritten or deleted at or before this revision.
  public var target: Revision
  public var stamp: Stamp

  public init(revision: Revision, target: Revision, stamp: Stamp) {
    self.revision = revision
    self.target = target
    self.stamp = stamp
  }

  public func write(to writer: inout ByteWriter) {
    writer.u64(revision.rawValue)
    writer.u64(target.rawValue)
    stamp.write(to: &writer)
  }

  public init(from reader: inout ByteReader) throws(DecodeError) {
    revision = try reader.revision("compaction's revision")
    target = try reader.revision("compaction's target")
    stamp = try Stamp(from: &reader)
  }
}
