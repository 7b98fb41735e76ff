package import QuartetBase

/// The settings of a node that must be the same on all nodes.
package struct SharedSettings: Hashable, Sendable {
  /// A setting that is only compared and shown.
  package struct Setting: Hashable, Sendable {
    /// The table and the key, such as `raft.heartbeat`.
    package var name: String
    /// The value in one canonical spelling.
    package var value: String

    package init(_ name: String, _ value: String) {
      self.name = name
      self.value = value
    }
  }

  /// The setting `retention.history`. Nil means that history is kept for ever.
  package var history: Interval?
  package var others: [Setting]

  package init(history: Interval?, others: [Setting]) {
    self.history = history
    self.others = others
  }
}

/// Wire format: `history` (a presence byte, then 8 bytes), and `others` (list).
extension SharedSettings: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.bool(history != nil)
    if let history { writer.interval(history) }
    writer.list(others)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    if try reader.bool("whether history is compacted") { history = try reader.interval("retention of history") }
    others = try reader.list("shared settings", limit: 256, each: 8)
  }
}

/// Wire format: two texts.
extension SharedSettings.Setting: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(name)
    writer.text(value)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    name = try reader.name("setting's name")
    value = try reader.name("setting's value")
  }
}
