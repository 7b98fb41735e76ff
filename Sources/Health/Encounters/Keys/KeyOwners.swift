package import QuartetBase

// Maps an index row's key back to the resources that it may belong to. `IndexEntries` determines whether they should
// really have that row.
extension Keys {
  /// Types that have index rows.
  private static let indexed = [
    R4.Encounter.type, R4.Task.type, R4.Patient.type, R4.MedicationRequest.type, R4.Appointment.type, R4.Slot.type,
    R4.Communication.type,
  ]

  /// The prefixes of index keys that end with a resource id, with that resource's type.
  private static let owners: [(prefix: [UInt8], type: String)] = [
    ("ix/pat/", R4.Encounter.type), ("q/enc/", R4.Encounter.type), ("ix/pid/", R4.Patient.type),
    ("ix/pd/", R4.Patient.type), ("un/pid/pd/", R4.Patient.type),
    ("q/disp/", R4.Task.type), ("q/due/", R4.Task.type), ("q/cas/", R4.Task.type),
    ("ix/rx/", R4.MedicationRequest.type), ("ix/slot/", R4.Slot.type), ("ob/", R4.Communication.type),
  ].map { (Array($0.0.utf8), $0.1) }

  /// Returns the possible types of the resource whose id ends the key. For an unknown prefix, that is all indexed
  /// types.
  static func types(ofOwner key: Key) -> [String] {
    if key.isFiling || key.bytes.starts(with: Array("ix/enc/".utf8)), let type = keyPart(key.part(fromEnd: 1)) {
      return [type]
    }
    return owners.first { key.bytes.starts(with: $0.prefix) }.map { [$0.type] } ?? indexed
  }

  /// Returns the type of the resources that a shared index row lists, or nil if the key is not that of a shared row.
  static func type(ofEntriesIn key: Key) -> String? {
    if key.isRecentCallIndex { return R4.Encounter.type }
    if key.bytes.starts(with: Array("ix/open/".utf8)) { return R4.Task.type }
    return key.bytes.starts(with: Array("ix/rxi/".utf8)) ? R4.MedicationRequest.type : nil
  }

  /// Returns the slot id in the key of a slot's booking row (`un/slot/`), or nil for any other key.
  static func slot(ofHolder key: Key) -> ResourceID? {
    key.bytes.starts(with: Array("un/slot/".utf8)) ? key.lastPart.flatMap { ResourceID($0) } : nil
  }

  /// Returns the request id in the key of an audit index row, or nil for any other key.
  package static func request(ofAudit key: Key) -> Identifier? {
    key.bytes.starts(with: Array("ix/au/".utf8)) ? key.lastPart.flatMap { Identifier($0) } : nil
  }
}

extension Key {
  private static let calls = ["ix/rc/", "ix/rcp/", "ix/rcd/"].map { Array($0.utf8) }

  /// True for a key of the recent-call indexes. These are derived from callers' hashed details (`rc/`), not from
  /// encounters.
  var isRecentCallIndex: Bool { Self.calls.contains { bytes.starts(with: $0) } }
}
