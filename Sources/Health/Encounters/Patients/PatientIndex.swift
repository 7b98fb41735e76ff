extension IndexEntries {
  func patient(_ patient: R4.Patient, _ id: ResourceID) -> [IndexEntry] {
    var entries: [IndexEntry] = []
    for (number, isVerified) in patient.allNumbers {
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
    let spelled = patient.spelledAsIndexed
    let marks = CallerMarks(number: nil, spelled, secrets)
    for block in marks.blocks {
      entries.append(IndexEntry(key: Keys.patient(alike: block, id), place: .own(marks.fieldsJSON)))
    }
    var row = ClaimRow(owner: "\(R4.Patient.type)/\(id)", home: home, request: .zero, at: SharedRow.epoch).json
    row.setMember("fields", to: marks.fieldsJSON)
    var blocks = marks.plainBlocks
    // The standard rows index the date of birth only together with the gender. If the gender is neither female nor
    // male, also index the date of birth with the family name.
    let (details, pair) = (spelled.fields, DemographicPair.birthDateAndFamily)
    if !["female", "male"].contains(patient.demographics.gender), let born = details[pair.one],
      let family = details[pair.other], case let block = pair.code(born.plain, family.plain, secrets),
      !blocks.contains(block)
    {
      blocks.append(block)
    }
    var variants: [JSONValue] = []
    for variant in patient.spelledVariants {
      let codes = zip(variant.fields, DemographicPair.labels).map { field, label in
        field.map { JSONValue.string(secrets.code(of: $0.plain, label)) } ?? .null
      }
      guard .array(codes) != marks.fieldsJSON else { continue }
      variants.append(.array(codes))
      for pair in DemographicPair.indexed {
        guard let one = variant.fields[pair.one], let other = variant.fields[pair.other] else { continue }
        let block = pair.code(one.plain, other.plain, secrets)
        if !blocks.contains(block) { blocks.append(block) }
      }
    }
    if !variants.isEmpty { row.setMember("variants", to: .array(variants)) }
    for block in blocks {
      entries.append(IndexEntry(key: Keys.patient(alikeInPlain: block, id), place: .own(row)))
    }
    return entries
  }
}
