import QuartetBase
import QuartetModel

/// What an index row must be.
struct Mend {
  /// Nil: there is no such row.
  var bytes: [UInt8]?
  /// Rows that it was made of, with their revisions. While they are the same, so is this.
  var sources: [Key: Revision] = [:]
}

// What must stand in an index row, made from the resources that it concerns.
extension RowCheck {
  /// - Parameters:
  ///   - names: resources that have the row, as far as somebody has said so.
  ///   - row: as it stands.
  /// - Returns: nil when several resources claim one place: a human has to decide.
  mutating func mend(_ key: Key, from names: Set<String>, _ row: KeyValue?) -> Mend? {
    if let type = Keys.type(ofEntriesIn: key) {
      let row = row.flatMap { SharedRow($0.value?.bytes ?? []) } ?? SharedRow()
      let named = names.compactMap { LocalReference($0) }.filter { $0.type == type }.map(\.id.text)
      return shared(key, of: type, Set(named + row.entries.map(\.id)), forgottenUpTo: row.horizon)
    }
    if let request = Keys.request(ofAudit: key) {
      guard let record = rows.record(request, of: nation), let patient = record.patient,
        Keys.audit(patient, record.at, request) == key
      else { return Mend() }
      return Mend(bytes: [])
    }
    var mend = Mend()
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

  /// - Parameter horizon: zero for a row that is made of all the calls there are.
  mutating func shared(_ key: Key, of type: String, _ ids: Set<String>, forgottenUpTo horizon: Instant) -> Mend {
    var row = SharedRow()
    row.horizon = horizon
    var sources: [(at: Instant, key: Key, revision: Revision)] = []
    for id in ids.sorted().compactMap({ ResourceID($0, at: nation) }) {
      let name = ResourceName(type: type, id: id)
      let call = key.isOfCalls ? rows.call(id, of: nation) : nil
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
    // Years of calls have the same key; the row rests on those that it names.
    if key.isOfCalls { sources.removeAll { $0.at <= row.horizon } }
    return Mend(
      bytes: row.bytes, sources: Dictionary(sources.map { ($0.key, $0.revision) }) { first, _ in first })
  }
}
