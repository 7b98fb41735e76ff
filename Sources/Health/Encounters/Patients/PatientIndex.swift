extension IndexEntries {
  func patient(_ patient: R4.Patient, _ id: ResourceID) -> [IndexEntry] {
    var entries: [IndexEntry] = []
    for (number, isVerified) in patient.numbers {
      let code = secrets.code(of: number)
      let key = Keys.patient(ofNumber: code, id)
      guard !entries.contains(where: { $0.key == key }) else { continue }
      entries.append(IndexEntry(key: key, place: .own(["verified": .bool(isVerified)])))
    }
    guard patient.isActive else { return entries }
    for (number, isVerified) in patient.numbers where isVerified {
      let key = Keys.claim(ofNumber: secrets.code(of: number))
      guard !entries.contains(where: { $0.key == key }) else { continue }
      let place = IndexEntry.Place.claim(number.scheme.registry, rule: 10, owner: "\(R4.Patient.type)/\(id)")
      entries.append(IndexEntry(key: key, place: place))
    }
    let marks = CallerMarks(number: nil, patient.spelled, secrets)
    for block in marks.blocks {
      entries.append(IndexEntry(key: Keys.patient(alike: block, id), place: .own(marks.fieldsJSON)))
    }
    var row = ClaimRow(owner: "\(R4.Patient.type)/\(id)", home: home, request: .zero, at: SharedRow.epoch).json
    row.setMember("fields", to: marks.fieldsJSON)
    for block in marks.plainBlocks {
      entries.append(IndexEntry(key: Keys.patient(alikeInPlain: block, id), place: .own(row)))
    }
    return entries
  }
}
