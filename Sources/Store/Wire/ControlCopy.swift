public import QuartetBase

/// A copy of the cluster metadata in the keyspace `system`, as of one revision.
///
/// The metadata says which peers to dial and accept, so a node needs it before its replica of `system` can catch up.
/// Each node therefore keeps a copy in `raft.db`, and nodes pass on the newest one.
///
/// | bytes | what |
/// |---|---|
/// | 8 | revision |
/// | list | for each row, ascending: key, value |
public struct ControlCopy: Hashable, Sendable {
  public struct Row: Hashable, Sendable {
    public var key: Key
    public var value: [UInt8]
    public init(key: Key, value: [UInt8]) {
      self.key = key
      self.value = value
    }
  }

  public var revision: Revision
  public var rows: [Row]

  public init(revision: Revision = .zero, rows: [Row] = []) {
    self.revision = revision
    self.rows = rows
  }

  public func write(to writer: inout ByteWriter) {
    writer.u64(revision.rawValue)
    writer.list(rows)
  }

  public init(from reader: inout ByteReader) throws(DecodeError) {
    revision = try reader.revision("control rows' revision")
    rows = try reader.list("control rows", limit: Limits.rangeKeysMax, each: 9)
    try reader.ascending(rows, by: \.key, "control rows' order")
  }
}

extension ControlCopy.Row: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.blob(key.bytes)
    writer.blob(value)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    key = try reader.key("control row's key")
    value = try reader.blob("control row's value", limit: Limits.rangeBytesMax)
  }
}
