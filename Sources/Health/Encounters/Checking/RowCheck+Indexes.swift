import QuartetBase
import QuartetJSON
import QuartetModel

// Checks that index rows and resources agree. `IndexEntries` alone defines which rows a resource should have.
extension RowCheck {
  // MARK: From a resource to its rows

  mutating func checkEntries(_ entries: [IndexEntry], owner: String) {
    for entry in entries {
      switch entry.place {
      case .own(let value): checkOwn(entry.key, value.serialized(), about: [owner])
      case .shared(let item, let kind):
        let row = rows.shared(entry.key, of: nation)
        // The index row must list this entry. The exception is the repeat caller index, whose rows evict old calls: a
        // call made at or before `row.horizon` is expected to be missing.
        if let row, row.holds(item) { continue }
        if let row, kind == .calls, item.at <= row.horizon {
          if row.hasRoom(for: item) { found.forgetful.insert(entry.key) }
          continue
        }
        report(entry.key, "an index row does not match the resources that it lists", [owner])
      case .exclusive(let rule): checkHolder(entry.key, rule, owner)
      case .claim(let registry, let rule, let owner): checkRegistered(entry.key, at: registry, rule: rule, owner: owner)
      }
    }
  }

  mutating func checkOwn(_ key: Key, _ bytes: [UInt8], about: Set<String>) {
    let row = rows.bytes(key, of: nation)
    guard row != bytes else { return }
    report(key, row == nil ? "an index row is missing" : "an index row does not match its resource", about)
  }

  private mutating func checkHolder(_ key: Key, _ rule: Int, _ owner: String) {
    let named = rows.bytes(key, of: nation).map { String(decoding: $0, as: UTF8.self) }
    guard named != owner else { return }
    var fault = IndexRowMismatch(
      key: key, rule: rule, message: "an index row that should point to this resource is missing or points elsewhere",
      about: [owner])
    fault.holders = [owner]
    if let named, let other = LocalReference(named), holds(ResourceName(type: other.type, id: other.id), key) {
      fault.holders.insert(named)
    }
    add(fault)
  }

  /// Returns true if the resource should have an index row with this key.
  mutating func holds(_ name: ResourceName, _ key: Key) -> Bool {
    rows.body(name, of: nation)?.entries.contains { $0.key == key } ?? false
  }

  // MARK: From a row to its resources

  mutating func checkIndexRow(_ row: KeyValue) {
    let key = row.key
    let bytes = row.value?.bytes ?? []
    if let type = Keys.type(ofEntriesIn: key), let shared = SharedRow(bytes) { return checkShared(key, type, shared) }
    if let audited = Keys.request(ofAudit: key) {
      let record = rows.record(audited, of: nation)
      if let record, let patient = record.patient, Keys.audit(patient, record.at, audited) == key { return }
    } else if let holder = LocalReference(String(decoding: bytes, as: UTF8.self)) {
      if holds(ResourceName(type: holder.type, id: holder.id), key) { return }
    } else if let id = key.lastPart.flatMap({ ResourceID($0, at: nation) }) {
      for type in Keys.types(ofOwner: key) where holds(ResourceName(type: type, id: id), key) { return }
    }
    reportUnwanted(key)
  }

  private mutating func checkShared(_ key: Key, _ type: String, _ row: SharedRow) {
    // A row without entries is valid. A row of the repeat caller index remains after all its calls are evicted, to
    // record the time up to which calls were evicted.
    guard !row.entries.isEmpty else { return }
    var isRight = zip(row.entries, row.entries.dropFirst()).allSatisfy { $0 < $1 }
    var owners: Set<String> = []
    for entry in row.entries {
      guard let id = ResourceID(entry.id, at: nation) else {
        isRight = false
        continue
      }
      let name = ResourceName(type: type, id: id)
      let entries =
        key.isRecentCallIndex ? rows.call(id, of: nation).entries : rows.body(name, of: nation)?.entries ?? []
      let place = entries.first { $0.key == key }?.place
      guard case .shared(let expected, let kind)? = place else {
        isRight = false
        continue
      }
      owners.insert("\(name)")
      if expected != entry || kind == .calls && entry.at <= row.horizon { isRight = false }
    }
    guard !isRight else { return }
    if owners.isEmpty { return reportUnwanted(key) }
    report(key, "an index row does not match the resources that it lists", owners)
  }

  private mutating func reportUnwanted(_ key: Key) {
    var about: Set<String> = []
    // Mention the key's last component only if it is a generated id. Some keys end with the hash of a patient's number
    // instead, which would not help the reader.
    if let last = key.lastPart, let id = ResourceID(last), id.isMadeHere { about = [last] }
    var fault = IndexRowMismatch(
      key: key, rule: Self.rule(of: key), message: "an index row belongs to no stored resource", about: about)
    fault.isUnwanted = true
    add(fault)
  }

  private mutating func report(_ key: Key, _ message: String, _ about: Set<String>) {
    add(IndexRowMismatch(key: key, rule: Self.rule(of: key), message: message, about: about))
  }

  private mutating func add(_ fault: IndexRowMismatch) {
    if fault.key.isOfPlainSpelling || fault.key.isFiling {
      found.plainRows.append(fault)
    } else {
      found.rows.append(fault)
    }
  }

  private static let rules: [(prefix: [UInt8], rule: Int)] = [
    ("u/", 1), ("un/slot/", 2), ("q/disp/", 4), ("q/due/", 4), ("q/cas/", 4), ("ix/need/", 4), ("ix/au/", 9),
    ("ob/", 12),
  ].map { (Array($0.0.utf8), $0.1) }

  private static func rule(of key: Key) -> Int { rules.first { key.bytes.starts(with: $0.prefix) }?.rule ?? 15 }
}
