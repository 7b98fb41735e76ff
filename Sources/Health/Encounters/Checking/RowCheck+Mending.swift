import QuartetBase
import QuartetModel

/// The correct content of an index row.
struct IndexRowRepair {
  /// The row's value, or nil if the row should not exist.
  var bytes: [UInt8]?
  /// The rows from which the value was computed, with their revisions. The value is valid while these are unchanged.
  var sources: [Key: Revision] = [:]
}

// Computes the correct content of index rows from their resources, for an index rebuild.
extension RowCheck {
  /// Returns the correct content of the index row at `key`.
  /// - Parameter names: the resources that the check has associated with this row.
  /// - Parameter row: the row as currently stored.
  /// - Returns: nil if several resources claim a row that allows one holder. A person must resolve that.
  mutating func mend(_ key: Key, from names: Set<String>, _ row: KeyValue?) -> IndexRowRepair? {
    if let type = Keys.type(ofEntriesIn: key) {
      let row = row.flatMap { SharedRow($0.value?.bytes ?? []) } ?? SharedRow()
      let named = names.compactMap { LocalReference($0) }.filter { $0.type == type }.map(\.id.text)
      return shared(key, of: type, Set(named + row.entries.map(\.id)), forgottenUpTo: row.horizon)
    }
    if let request = Keys.request(ofAudit: key) {
      guard let record = rows.record(request, of: nation), let patient = record.patient,
        Keys.audit(patient, record.at, request) == key
      else { return IndexRowRepair() }
      return IndexRowRepair(bytes: [])
    }
    var mend = IndexRowRepair()
    var holders: [String] = []
    for name in names.sorted() {
      guard let reference = LocalReference(name) else { continue }
      let name = ResourceName(type: reference.type, id: reference.id)
      guard let entry = rows.body(name, of: nation)?.entries.first(where: { $0.key == key }) else { continue }
      mend.sources[Keys.head(name.type, name.id)] = rows.head(name, of: nation)?.changed ?? .zero
      switch entry.place {
      case .own(let value): mend.bytes = value.serialized()
      case .exclusive:
        holders.append("\(name)")
        mend.bytes = Array("\(name)".utf8)
      case .shared, .claim: break
      }
    }
    return holders.count > 1 ? nil : mend
  }

  /// Computes the correct content of an index row that lists several resources, given their `ids`.
  ///
  /// In a row of the repeat caller index, calls made at or before `horizon` count as evicted and are left out. Pass the
  /// epoch to consider all calls.
  mutating func shared(_ key: Key, of type: String, _ ids: Set<String>, forgottenUpTo horizon: Instant)
    -> IndexRowRepair
  {
    var row = SharedRow()
    row.horizon = horizon
    var sources: [(at: Instant, key: Key, revision: Revision)] = []
    for id in ids.sorted().compactMap({ ResourceID($0, at: nation) }) {
      let name = ResourceName(type: type, id: id)
      let call = key.isRecentCallIndex ? rows.call(id, of: nation) : nil
      let entries = call?.entries ?? rows.body(name, of: nation)?.entries ?? []
      for case .shared(let entry, let kind) in entries.filter({ $0.key == key }).map(\.place) {
        if kind == .calls, entry.at <= horizon { continue }
        row.set(entry, kind)
        let source =
          call.map { (Keys.caller(id), $0.changed) }
          ?? (Keys.head(type, id), rows.head(name, of: nation)?.changed ?? .zero)
        sources.append((entry.at, source.0, source.1))
      }
    }
    // Each source becomes a comparison in the repair's transaction, and years of calls can map to one row. To keep the
    // transaction small, drop the calls that the row has evicted.
    if key.isRecentCallIndex { sources.removeAll { $0.at <= row.horizon } }
    return IndexRowRepair(
      bytes: row.bytes, sources: Dictionary(sources.map { ($0.key, $0.revision) }) { first, _ in first })
  }
}
