package import QuartetBase

// Which resources an index row is made of, as far as its key tells. Whether they have such a row, `IndexEntries` tells.
extension Keys {
  /// Types that have index rows.
  private static let indexed = [
    R4.Encounter.type, R4.Task.type, R4.Patient.type, R4.MedicationRequest.type, R4.Appointment.type, R4.Slot.type,
    R4.Communication.type,
  ]

  /// How keys begin that end with the id of one type.
  private static let owners: [(prefix: [UInt8], type: String)] = [
    ("ix/pat/", R4.Encounter.type), ("q/enc/", R4.Encounter.type), ("ix/pid/", R4.Patient.type),
    ("ix/pd/", R4.Patient.type), ("un/pid/pd/", R4.Patient.type),
    ("q/disp/", R4.Task.type), ("q/due/", R4.Task.type), ("q/cas/", R4.Task.type),
    ("ix/rx/", R4.MedicationRequest.type), ("ix/slot/", R4.Slot.type), ("ob/", R4.Communication.type),
  ].map { (Array($0.0.utf8), $0.1) }

  /// Types of the resource whose id ends the key: the only one, or all that it may be.
  static func types(ofOwner key: Key) -> [String] {
    if key.isFiling || key.bytes.starts(with: Array("ix/enc/".utf8)), let type = keyPart(key.part(fromEnd: 1)) {
      return [type]
    }
    return owners.first { key.bytes.starts(with: $0.prefix) }.map { [$0.type] } ?? indexed
  }

  /// Of a row that many resources share: the type of those that its entries name.
  static func type(ofEntriesIn key: Key) -> String? {
    if key.isOfCalls { return R4.Encounter.type }
    if key.bytes.starts(with: Array("ix/open/".utf8)) { return R4.Task.type }
    return key.bytes.starts(with: Array("ix/rxi/".utf8)) ? R4.MedicationRequest.type : nil
  }

  /// Of a row that tells who holds a slot: the slot.
  static func slot(ofHolder key: Key) -> ResourceID? {
    key.bytes.starts(with: Array("un/slot/".utf8)) ? key.lastPart.flatMap { ResourceID($0) } : nil
  }

  /// Of a row of the audit: the request.
  package static func request(ofAudit key: Key) -> Identifier? {
    key.bytes.starts(with: Array("ix/au/".utf8)) ? key.lastPart.flatMap { Identifier($0) } : nil
  }
}

extension Key {
  private static let calls = ["ix/rc/", "ix/rcp/", "ix/rcd/"].map { Array($0.utf8) }

  /// Whether it is of a row of recent calls, which rests on the records of calls and not on encounters.
  var isOfCalls: Bool { Self.calls.contains { bytes.starts(with: $0) } }
}
