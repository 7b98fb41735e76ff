public import QuartetBase
import QuartetJSON
import QuartetRights

/// The row `c/supplier/LABEL`, which is created when a supplier is first isolated.
public struct SupplierRow: Hashable, Sendable {
  public enum State: String, Hashable, Sendable {
    /// Every certificate and token of the supplier is refused.
    case isolated
    /// The supplier is being readmitted: its new certificate authority is accepted, but its nodes do not vote yet.
    case returning
    /// The supplier has been readmitted, and its nodes vote again.
    case readmitted
  }

  public var state = State.isolated
  /// The supplier's display name, as opposed to the normalised label in the row's key.
  public let name: String
  /// These fields record the last isolation: the administrator, the time and the reason.
  public let by: String
  public let at: WallTime
  public let reason: String
  /// The key hashes of the supplier's authorities that are accepted after readmission. Its other authorities are
  /// refused.
  public var accepted: Set<Digest> = []
  /// The hashes of the keys, authorities and tokens that the supplier had before an isolation. They are refused
  /// permanently.
  public var former: Set<Digest>

  public init(name: String, by: String, at: WallTime, reason: String, former: Set<Digest>) {
    self.name = name
    self.by = by
    self.at = at
    self.reason = reason
    self.former = former
  }

  /// Creates the row that isolates a supplier, or completes the one that does. It refuses `keys` permanently, and with
  /// them the supplier's tokens and every authority that `rows` knows of.
  package init(
    isolating name: String, in rows: ControlRows, keys: Set<Digest>, by: String, at: WallTime, reason: String
  ) {
    let label: String = Principal.label(ofSupplier: name)
    let old: SupplierRow? = rows.suppliers[label]
    self.init(name: name, by: by, at: at, reason: reason, former: [])
    if let old, old.state == .isolated, Principal.label(ofSupplier: old.name) == label { self = old }
    let tokens = rows.tokens.filter { $0.value.principal.supplier == label }.keys
    former = keys.union(tokens).union(old?.former ?? []).union(old?.accepted ?? [])
  }

  init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    state = try reader.text("state", "isolated, returning or readmitted") { State(rawValue: $0) }
    name = try reader.text("name", "a text") { $0 }
    by = try reader.text("by", "a text") { $0 }
    at = WallTime(milliseconds: try reader.milliseconds("at_ms"))
    reason = try reader.text("reason", "a text") { $0 }
    accepted = Set(try reader.texts("accepted", "SHA-256 hashes") { Digest(hexadecimal: $0) })
    former = Set(try reader.texts("former", "SHA-256 hashes") { Digest(hexadecimal: $0) })
  }

  var json: JSONValue {
    row(
      [
        "state": .string(state.rawValue), "name": .string(name), "by": .string(by), "at_ms": .integer(at.milliseconds),
        "reason": .string(reason), "accepted": hashes(Array(accepted)), "former": hashes(Array(former)),
      ], [])
  }
}

/// The row `c/drill/LABEL`: the last drill which showed that writes survive the loss of a supplier or the partition of
/// a nation.
public struct DrillRow: Hashable, Sendable {
  /// Returns the row label for a nation's partition drill. These rows share `c/drill/` with the suppliers' drills.
  public static func label(of nation: Nation) -> String { "nation.\(nation)" }

  public let at: WallTime
  /// The longest pause of writes in any keyspace.
  public let pause: Interval

  public init(at: WallTime, pause: Interval) {
    self.at = at
    self.pause = pause
  }

  init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    at = WallTime(milliseconds: try reader.milliseconds("at_ms"))
    pause = .milliseconds(try reader.milliseconds("pause_ms"))
  }

  var json: JSONValue { ["at_ms": .integer(at.milliseconds), "pause_ms": .integer(pause.milliseconds)] }
}
