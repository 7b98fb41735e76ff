import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// A caller-supplied patient Reference, parsed so that it can be compared with the patient that the request is about.
struct SuppliedPatientReference {
  enum PatientComparison {
    case same
    /// The reference has a national number that the person's records neither confirm nor contradict.
    case unconfirmed
    case other
  }

  let json: JSONValue
  let target: ReferenceTarget?
  /// The personal details from the reference's identifier, and from a contained Patient that it points to.
  private let identities: [PersonIdentity]
  /// True if the reference evidently points to a patient. This matters in fields that can also refer to a clinician or
  /// a service.
  let meansPatient: Bool
  /// True if Quartet cannot resolve the `reference`, such as a search URL or another system's URL.
  let isForeign: Bool

  init(_ reference: JSONValue, in resource: JSONValue) {
    json = reference
    let text = reference["reference"]?.string ?? ""
    target = ReferenceTarget(reference, expected: R4.Patient.type)
    // `#` and `urn:` references point into the caller's own resource or bundle, so they identify nobody by themselves.
    let isInternal = text.isEmpty || text.hasPrefix("#") || text.hasPrefix("urn:")
    isForeign = !isInternal && target?.isRelative != true && target?.id.isMadeHere != true
    var described: [JSONValue] = []
    if text.hasPrefix("#") {
      let contained = resource["contained"]?.array ?? []
      described = contained.filter { $0["id"]?.string == String(text.dropFirst()) && R4.Patient(json: $0) != nil }
    }
    let isContained = !described.isEmpty
    let identifiers = [reference["identifier"].map(Self.withScheme), isForeign ? Self.number(ending: text) : .none]
    for case let identifier? in identifiers {
      described.append(["resourceType": .string(R4.Patient.type), "identifier": [identifier]])
    }
    identities = described.map { PersonIdentity(patient: $0) }
    let types = [ReferenceTarget(reference)?.type, reference["type"]?.string, String(text.prefix { $0 != "?" })]
    meansPatient = types.contains(R4.Patient.type) || isContained || identities.contains { !$0.numbers.isEmpty }
  }

  /// Adds the system to an identifier that has none, if its value is a valid national number. The number's range
  /// determines its scheme.
  private static func withScheme(_ identifier: JSONValue) -> JSONValue {
    guard identifier["system"] == nil, let number = try? PatientNumber(identifier["value"]?.string ?? "") else {
      return identifier
    }
    return .identifier(number.scheme.system, number.digits)
  }

  /// Extracts a national number from the end of a reference. Both a search by identifier and a URL of the national
  /// patient register end with the number.
  private static func number(ending text: String) -> JSONValue? {
    guard let number = try? PatientNumber(String(text.suffix(10))), text.dropLast(10).last?.isNumber != true else {
      return .none
    }
    return .identifier(number.scheme.system, number.digits)
  }

  var numbers: [PatientNumber] { identities.flatMap(\.numbers) }

  /// True if the reference has personal details, so that checking it requires reading the patient's record.
  var hasPersonalDetails: Bool { !identities.isEmpty }

  /// Compares the reference with one person's patient records.
  /// - Parameters:
  ///   - ids: the ids of the person's records.
  ///   - records: the contents of those records, as far as they have been read.
  func agreement(with ids: Set<ResourceID>, _ records: [R4.Patient]) -> PatientComparison {
    if let type = json["type"]?.string, !type.hasSuffix(R4.Patient.type) { return .other }
    let facts = agreementOfFacts(with: records)
    if let target, target.type != R4.Patient.type { return .other }
    if let target, ids.contains(target.id) { return facts }
    guard isForeign else { return target == nil ? facts : .other }
    // Another system's ids cannot be compared with ours, so a reference to such a system matches only by national
    // number.
    return !numbers.isEmpty && facts == .same ? .same : .other
  }

  private func agreementOfFacts(with records: [R4.Patient]) -> PatientComparison {
    let known = records.map { PersonIdentity(patient: $0.json) }
    var agreement = PatientComparison.same
    for identity in identities {
      if !known.isEmpty, known.allSatisfy({ !identity.contradictions(with: $0).isEmpty }) { return .other }
      guard !identity.numbers.isEmpty else { continue }
      let verdicts = known.map { identity.agreesInNumber(with: $0) }
      if verdicts.contains(true) { continue }
      if verdicts.contains(false) { return .other }
      agreement = .unconfirmed
    }
    let identifiers = records.flatMap { $0.json["identifier"]?.array ?? [] }
    let isOtherLocalID = numbers.isEmpty && json["identifier"]?.contradicts(identifiers: identifiers) == true
    return isOtherLocalID ? .other : agreement
  }

  /// Returns the Reference to store, once this one is known to mean the patient `own`.
  func stored(for own: ResourceID) -> JSONValue {
    guard target?.isRelative == true, let reference = json["reference"] else {
      return json.completed(by: .reference(R4.Patient.type, own))
    }
    return json.completed(by: ["reference": reference])
  }
}

extension DecisionView {
  /// Returns the patient Reference to store in a resource. Refuses a caller-supplied Reference to a person other than
  /// `own`.
  ///
  /// No rows are read if the caller supplied no Reference, or just a reference to the same record.
  mutating func patient(stated: JSONValue?, in resource: JSONValue, is own: JSONValue, at path: String)
    throws(DecisionStop) -> JSONValue
  {
    guard let stated else { return own }
    let refusal = EncounterError.contradicting(
      path,
      "refers to another patient, not the one in the request or its call. The call may have been linked to somebody else: read it"
    )
    guard let id = own.referenced(R4.Patient.type) else {
      // `own` points to no Patient record, which can happen in an imported encounter. With no record to check against,
      // require that any `reference` or `identifier` that the caller gave is also in `own`.
      for member in ["reference", "identifier"] {
        if let value = stated[member], own[member]?.covers(value) != true { throw .refused(refusal) }
      }
      return stated.completed(by: own)
    }
    let patient = SuppliedPatientReference(stated, in: resource)
    if !patient.hasPersonalDetails, patient.agreement(with: [id], []) == .same { return patient.stored(for: id) }
    let records = try records(ofPerson: id, mayInclude: patient.target)
    let ids = Set(records.keys).union([id])
    switch patient.agreement(with: ids, Array(records.values)) {
    case .same: break
    case .other:
      guard patient.isForeign, patient.numbers.isEmpty else { throw .refused(refusal) }
      throw .refused(
        .invalid(
          path,
          "'\(path)' refers to a patient whom Quartet cannot identify: "
            + "omit the field, or add the patient's NHS, CHI or H&C number to it"))
    case .unconfirmed:
      guard try !isRegistered(patient.numbers, forOtherThan: ids) else { throw .refused(refusal) }
      warnings.append(.unconfirmedNumber(at: path, id))
    }
    return patient.stored(for: id)
  }

  /// Returns all of a person's patient records, following merges in both directions. Includes `target` if it was merged
  /// into one of them.
  private mutating func records(ofPerson id: ResourceID, mayInclude target: ReferenceTarget?)
    throws(DecisionStop) -> [ResourceID: R4.Patient]
  {
    var chain = try successors(of: id)
    guard let last = chain.last else { return [:] }
    chain += try merged(into: last.patient, last.id).records
    // `target` may have been merged into this person even though the search above missed it. When a call is linked to
    // its real patient, the call's placeholder record points to that patient, but nothing points back. So also follow
    // the merge links that start at `target`.
    if let target, target.type == R4.Patient.type, target.isRelative || target.id.isMadeHere,
      !chain.contains(where: { $0.id == target.id })
    {
      let other = try successors(of: target.id)
      if other.last?.id == last.id { chain += other }
    }
    return Dictionary(chain.map { ($0.id, $0.patient) }) { first, _ in first }
  }

  /// Returns a patient record, followed by the chain of records that it was merged into. Stops at the first missing
  /// record.
  private mutating func successors(of first: ResourceID) throws(DecisionStop) -> [(id: ResourceID, patient: R4.Patient)]
  {
    var chain: [(id: ResourceID, patient: R4.Patient)] = []
    var next: ResourceID? = first
    while let id = next, chain.count < MergedRecords.countMax {
      do {
        chain.append((id, try evidence(R4.Patient.self, id)))
      } catch {
        guard case .refused(let refusal) = error, refusal.code == .notFound else { throw error }
        break
      }
      next = chain.last?.patient.replacedBy
    }
    return chain
  }

  private mutating func isRegistered(_ numbers: [PatientNumber], forOtherThan ids: Set<ResourceID>)
    throws(DecisionStop) -> Bool
  {
    for number in numbers {
      let key = Keys.claim(ofNumber: secrets.code(of: number))
      guard case .row(let bytes?) = try elsewhere(number.scheme.registry, key, mustAnswer: false) else { continue }
      if let claim = ClaimRow(bytes), let owner = LocalReference(claim.owner), !ids.contains(owner.id) { return true }
    }
    return false
  }
}

extension EncounterWarning {
  static func unconfirmedNumber(at path: String, _ patient: ResourceID) -> EncounterWarning {
    EncounterWarning(
      .contradiction,
      "'\(path)' gives a number that the patient's record does not have: confirm the patient's identity",
      about: ["\(R4.Patient.type)/\(patient)"])
  }
}
