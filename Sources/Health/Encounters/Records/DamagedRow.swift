public import QuartetBase
import QuartetJSON
import QuartetModel
import Synchronization

/// A corrupt row that was found while reading a list. The list still shows the other rows.
public struct DamagedRow: Hashable, Sendable, CustomStringConvertible {
  public var nation: Nation
  public var key: Key
  /// The node that sent a value which failed decryption. Nil for other kinds of corruption.
  public private(set) var node: String?
  private(set) var fault: RowCipher.Fault?

  init(_ key: Key, of nation: Nation, fault: RowCipher.Fault, from node: String) {
    self.init(key, of: nation)
    self.fault = fault
    self.node = node
  }

  package init(_ key: Key, of nation: Nation) {
    self.nation = nation
    self.key = key
  }

  /// The key and its nation. A byte that is not printable ASCII is written as `\xNN`.
  public var description: String {
    let characters = key.bytes.map { byte in
      if (0x20..<0x7F).contains(byte), byte != UInt8(ascii: "\\") { return String(Unicode.Scalar(byte)) }
      return (byte < 0x10 ? "\\x0" : "\\x") + String(byte, radix: 16)
    }
    return "\(characters.joined().shortened(to: TextLimit.name)) in \(nation)"
  }

  /// A message that says what is wrong with the row and what to do.
  package var warning: String {
    guard let fault, let node else { return "the row \(self) is corrupt: run 'quartet encounters check'" }
    return "the row \(self), as sent by node \(node), \(fault.text): run 'quartet encounters check'"
  }
}

extension StoreContext {
  func report(_ row: DamagedRow) {
    gaps?.note(row)
    damageReport?(row)
  }

  func reportDamage(_ key: Key, of nation: Nation) { report(DamagedRow(key, of: nation)) }

  /// Runs a read whose result must not be silently incomplete, such as the items of a prescription. If this store has a
  /// handler from ``reportingDamage(to:)``, corrupt rows are reported to it and left out. Without a handler nobody
  /// would notice the omission, so a corrupt row makes this throw.
  func failingOnUnreportedCorruption<Value>(
    _ read: (StoreContext) async throws(EncounterError) -> Value
  ) async throws(EncounterError) -> Value {
    if damageReport != nil { return try await read(self) }
    let (store, log) = observed()
    let value = try await read(store)
    if let row = log.damaged.first { throw EncounterError(.damaged, row.warning) }
    return value
  }

  /// Runs `work`. If it fails with `damaged` after a value could not be decrypted, the error message is replaced by one
  /// that names the row and the node that sent it.
  func namingBadRows<Value>(
    _ work: (StoreContext) async throws(EncounterError) -> Value
  ) async throws(EncounterError) -> Value {
    let (store, log) = observed()
    do { return try await work(store) } catch {
      guard error.code == .damaged, let row = log.damaged.first(where: { $0.node != nil }) else { throw error }
      var named = error
      named.message = row.warning
      throw named
    }
  }

  /// Parses the resource in a row. If the row holds no resource of this type, reports it as corrupt and returns nil.
  func resource(_ type: String, in row: KeyValue, of nation: Nation) -> JSONValue? {
    if let json = row.json, json.resourceType == type { return json }
    reportDamage(row.key, of: nation)
    return nil
  }
}
