import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetImport
import QuartetJSON

/// Resolves the conditions and references in a plain write, following FHIR R4's rules for transactions.
///
/// It finds the existing resources that match conditional creates. It also rewrites references that use patient
/// numbers, searches or the caller's own ids, so that they use stored ids.
struct ReferenceResolver: Sendable {
  typealias Found = (id: ResourceID, json: JSONValue)

  private let writer: FHIRWriter
  private let submissions: [SubmittedResource]
  /// For each submission, the existing resource that matches its condition, if any.
  private(set) var existing: [StoredVersion?]
  /// Warnings for the caller. For example, a matched patient is not updated, so a newly submitted alert is not stored.
  private(set) var warnings: [EncounterWarning] = []
  /// The stored patient whom the write is about. Nil if the patient is new, or no lookup was needed.
  private var patient: ResourceID?
  /// A cache of the Patient reference for each NHS, CHI or H&C number that was looked up.
  private var subjects: [PatientNumber: String] = [:]
  /// A cache of the resolved target of each conditional reference.
  private var targets: [String: String] = [:]
  let own: OwnReferences
  /// Whether the submitted Patient matches a record, and says something that has to be stored.
  private(set) var hasNews: Bool = false
  /// A cache of the patient's stored resources by type, against which conditions are matched.
  private var records: [String: [Found]] = [:]
  /// True if the submission that is being resolved has a conditional reference whose target may be archived.
  private var hasUnmatchedReference: Bool = false

  private var timeout: Interval { writer.call.timeout }

  init(writer: FHIRWriter, _ submissions: [SubmittedResource], own: OwnReferences? = nil) async throws {
    self.writer = writer
    self.submissions = submissions
    existing = submissions.map { _ in nil }
    let conditions = submissions.compactMap { one in one.condition.map { [AnyHashable(one.type), AnyHashable($0)] } }
    guard Set(conditions).count == conditions.count else {
      throw Problem.invalid("Bundle.entry.request.ifNoneExist", "two entries have the same condition: send one of them")
    }
    self.own = if let own { own } else { try await OwnReferences(in: submissions.map(\.json), for: writer.call) }
    if let place = submissions.firstIndex(where: { $0.type == R4.Patient.type }) {
      existing[place] = try await existingPatient(submissions[place])
      patient = existing[place]?.name.id
    } else if submissions.contains(where: { $0.condition != nil || $0.json.references.contains { $0.contains("?") } }) {
      patient = try await namedPatient(of: submissions[0])
    }
    for (place, submission) in submissions.enumerated() where submission.type != R4.Patient.type {
      guard let condition = submission.condition else { continue }
      // `match` searches the record of one patient (`patient`). So reject a submission about anybody else, which could
      // otherwise be matched with the wrong patient's resource.
      guard try await namedPatient(of: submission) == patient else { throw SaveResources.severalPatients }
      let isWithdrawn = submission.json.isEnteredInError
      guard let id = try await match(submission.type, condition, alsoWithdrawn: isWithdrawn) else { continue }
      try await requireOwnNumber(in: submission)
      existing[place] = try await writer.store.within(timeout).newest(submission.type, id)
    }
  }

  /// Throws if the patient number in the subject contradicts its reference. `SaveResources` checks this for new
  /// entries, but not for those that match an existing resource.
  private func requireOwnNumber(in submission: SubmittedResource) async throws {
    let member = submission.json.patientMember
    guard let patient, let subject = submission.json[member], let number = subject.patientNumber else { return }
    let own = PersonIdentity(patient: try await writer.store.within(timeout).newest(R4.Patient.type, patient).json)
    guard !own.numbers.contains(number) else { return }
    let holder = try await writer.store.allowingEachRead(timeout).person(with: number)?.record.name.id
    if holder == patient || holder == nil && !own.numbers.contains(where: { $0.scheme == number.scheme }) { return }
    let path = "\(submission.type).\(member)"
    throw Problem.invalid(
      path, "'\(path)' refers to one patient but has another patient's number: correct the one that is wrong")
  }

  func entries() async throws -> [SaveResources.Entry] {
    var resolver: ReferenceResolver = self
    var entries: [SaveResources.Entry] = []
    for (submission, found) in zip(submissions, existing) {
      var entry = SaveResources.Entry(submission.json, placeholder: submission.fullURL)
      entry.condition = submission.condition
      entry.existing = found?.name
      if found == nil {
        resolver.hasUnmatchedReference = false
        entry.resolved = try await resolver.resolving(submission.json, in: submission)
        entry.resolved = try own.resolving(ReferenceScanner.attachments(in: submission.json), in: entry.resolved)
        entry.hasUnmatchedReference = resolver.hasUnmatchedReference
        try await resolver.findSubjectByNumber(of: &entry)
      }
      entries.append(entry)
    }
    return entries
  }

  // MARK: Conditions

  private mutating func existingPatient(_ submission: SubmittedResource) async throws -> StoredVersion? {
    guard case .number(let number) = submission.condition,
      let (record, identity, isStale) = try await writer.store.allowingEachRead(timeout).person(with: number)
    else { return nil }
    // A stored record has this patient number, so check that it describes the same person. Skip the check if it is
    // identical to the submitted record, even if both have too few details to prove an identity.
    var stored = record.json
    stored.setMember("id", to: nil)
    let isSame = stored.withSortedMembers == submission.json.withSortedMembers
    if !isSame, let doubt = PersonIdentity(patient: submission.json).doubt(thatItIs: identity),
      try await !writer.didCreate(record.name)
    {
      throw Problem(
        .conflict, "anothers-record",
        "\(record.name.reference) already has this patient number, but \(doubt): check the patient's identity")
    }
    if isStale { warnings.append(.staleRecord(record.name.id)) }
    // The server reads what the caller stated last with its own permissions, as it does the caller's own ids.
    let details = AdditionalPatientDetails(to: record.name.id, submission.json, from: writer.call.sender.source)
    hasNews = try await writer.call.cluster.within(timeout).isNews(details, beside: record.json, isStale: isStale)
    return record
  }

  private mutating func namedPatient(of submission: SubmittedResource) async throws -> ResourceID? {
    let member = submission.json.patientMember
    var entry = SaveResources.Entry(submission.json)
    if let subject = submission.json[member] {
      entry.resolved.setMember(member, to: try await resolving(subject, in: submission))
    }
    try await findSubjectByNumber(of: &entry)
    let reference = entry.resolved[member]?["reference"]?.string ?? ""
    if let place = place(of: reference) { return existing[place]?.name.id }
    return try await stored(patient: reference)
  }

  private func place(of reference: String) -> Int? {
    submissions.indices.first { [submissions[$0].fullURL, SaveResources.link(toEntry: $0)].contains(reference) }
  }

  private func stored(patient reference: String) async throws -> ResourceID? {
    guard case .relative(R4.Patient.type, let text) = ParsedFHIRReference(reference), let id = ResourceID(text) else {
      return nil
    }
    do { return try await writer.locate(R4.Patient.type, id) } catch let error as EncounterError
      where error.code == .notFound
    {
      return nil
    }
  }

  /// Finds the resource that matches a condition by scanning the patient's record, because there is no general index of
  /// identifiers.
  private mutating func match(_ type: String, _ condition: SaveResources.CreateCondition, alsoWithdrawn: Bool = false)
    async throws -> ResourceID?
  {
    guard let patient else { return nil }
    let matches: [Found] = try await record(of: patient, type).filter {
      condition.isMet(by: $0.json) && (alsoWithdrawn || !$0.json.isEnteredInError)
    }
    guard matches.count <= 1 else {
      throw Problem(
        .preconditionFailed, "duplicate", "the patient has several \(type) resources with this identifier")
    }
    return matches.first?.id
  }

  private mutating func record(of patient: ResourceID, _ type: String) async throws -> [Found] {
    if records[type] == nil {
      records[type] = try await writer.store.allowingEachRead(timeout).conditionTargets(type, of: patient)
    }
    return records[type] ?? []
  }

  // MARK: References

  private mutating func resolving(_ json: JSONValue, in submission: SubmittedResource) async throws -> JSONValue {
    if var elements = json.array {
      for place in elements.indices { elements[place] = try await resolving(elements[place], in: submission) }
      return .array(elements)
    }
    guard var members = json.members else { return json }
    for place in members.indices { members[place].value = try await resolving(members[place].value, in: submission) }
    var resolved = JSONValue.object(members)
    guard let text = json["reference"]?.string, !submissions.contains(where: { $0.fullURL == text }) else {
      return resolved
    }
    if case .conditional(let type, let query) = ParsedFHIRReference(text), !SaveResources.types.contains(type),
      try own.target(of: json) == nil
    {
      // The caller has stored no resource that this conditional reference resolves to. So rewrite
      // `TYPE?identifier=SYSTEM|VALUE` as a Reference with `type` and `identifier`, which needs no stored target.
      guard json["identifier"] == nil, !query.contains(","),
        let (system, value) = ParsedFHIRReference.identifier(of: query)
      else { return resolved }
      resolved.setMember("reference", to: nil)
      resolved.setMember("type", to: .string(type))
      resolved.setMember("identifier", to: ["system": .string(system), "value": .string(value)])
    } else if let substitute = try await substitute(forArchived: text) {
      hasUnmatchedReference = true
      return resolved.detached(from: [text: substitute])
    } else {
      resolved.setMember("reference", to: .string(try await target(of: text, in: submission)))
    }
    return resolved
  }

  /// Returns a Reference by identifier if `text` is a conditional reference that matches no finding, and the patient has
  /// an archived call that may hold the finding.
  private mutating func substitute(forArchived text: String) async throws -> JSONValue? {
    guard case .conditional(let type, let query) = ParsedFHIRReference(text), let patient,
      SaveResources.types.contains(type), ArchivableResources.types.contains(type),
      let condition = SaveResources.CreateCondition((try? FHIRWriter.condition(query)) ?? []),
      case .identifier(let system, let value) = condition,
      !submissions.contains(where: { $0.type == type && condition.isMet(by: $0.json) }),
      try await match(type, condition) == nil,
      try await record(of: patient, R4.Encounter.type).contains(where: { R4.Encounter(json: $1)?.archiveFile != nil })
    else { return Optional.none }
    return ["type": .string(type), "identifier": .object(present: ["system": .text(system), "value": .string(value)])]
  }

  private mutating func target(of text: String, in submission: SubmittedResource) async throws -> String {
    switch ParsedFHIRReference(text) {
    case .relative(let type, let id):
      var absolute: String?
      if case .absolute(let base, _, _) = ParsedFHIRReference(submission.fullURL ?? "") {
        absolute = "\(base)/\(type)/\(id)"
      }
      // `TYPE/ID` can refer to another entry of the same Bundle. Look for that entry by its `fullUrl`, and then by its
      // resource's id, because many systems use the id whatever the entry's `fullUrl` is.
      let isForeign = ResourceID(id)?.isMadeHere == false && submissions.count > 1
      let place =
        submissions.firstIndex { absolute != nil && $0.fullURL == absolute }
        ?? submissions.firstIndex { isForeign && $0.type == type && $0.sourceID == id }
      return try place.map(SaveResources.link) ?? own.storedForm(of: text) ?? text
    case .absolute(let base, let type, let id):
      let isSubject = [R4.Patient.type, R4.Encounter.type].contains(type)
      let isOwn = base == writer.call.base || isSubject && ResourceID(id)?.isMadeHere == true
      return isOwn ? try own.storedForm(of: text) ?? String(text.dropFirst(base.count + 1)) : text
    case .conditional(let type, let query):
      // An identifier of an encounter or finding is searched for in the patient's record instead.
      let isInRecord: Bool = type != R4.Patient.type && SaveResources.types.contains(type)
      if !isInRecord, let target = try own.storedForm(of: text) { return target }
      // If the reference's query is not supported, return the reference unchanged. `SaveResources` later rejects such a
      // reference in a resource's subject or encounter field.
      guard let condition = SaveResources.CreateCondition((try? FHIRWriter.condition(query)) ?? [], for: type) else {
        return text
      }
      if case .number(let number) = condition { return try await reference(toPatientWith: number, at: submission.type) }
      if let place = submissions.firstIndex(where: { $0.type == type && condition.isMet(by: $0.json) }) {
        return SaveResources.link(toEntry: place)
      }
      if let known = targets[text] { return known }
      guard let id = try await match(type, condition) else {
        throw Problem.invalid(
          submission.type, "a conditional reference cannot be resolved: the patient has no \(type) with that identifier"
        )
      }
      targets[text] = "\(type)/\(id)"
      return "\(type)/\(id)"
    case .contained, .urn, .elsewhere: return text
    }
  }

  /// Resolves the entry's subject by its identifier or patient number, unless its reference already points to a
  /// patient.
  private mutating func findSubjectByNumber(of entry: inout SaveResources.Entry) async throws {
    let member = entry.json.patientMember
    let type = entry.json["resourceType"]?.string ?? ""
    guard var subject = entry.resolved[member] else { return }
    if subject["reference"] == nil, let target = try own.target(of: subject) {
      subject.setMember("reference", to: .string(target))
      entry.resolved.setMember(member, to: subject)
    }
    guard let number = subject.patientNumber else { return }
    if let text = subject["reference"]?.string {
      guard place(of: text) == nil, !text.hasPrefix("#"), try await stored(patient: text) == nil else { return }
      entry.replacedMembers.append("\(type).\(member).reference")
    }
    subject.setMember("reference", to: .string(try await reference(toPatientWith: number, at: "\(type).\(member)")))
    entry.resolved.setMember(member, to: subject)
  }

  private mutating func reference(toPatientWith number: PatientNumber, at path: String) async throws -> String {
    if let place = submissions.firstIndex(where: { SaveResources.CreateCondition.number(number).isMet(by: $0.json) }) {
      return SaveResources.link(toEntry: place)
    }
    if let known = subjects[number] { return known }
    let reference = "\(R4.Patient.type)/\(try await writer.patient(with: number, at: path))"
    subjects[number] = reference
    return reference
  }
}

extension FHIRWriter {
  func patient(with number: PatientNumber, at path: String) async throws -> ResourceID {
    guard let holder = try await store.allowingEachRead(call.timeout).person(with: number) else {
      throw Problem(
        .unprocessableContent, "not-found", "no patient has the number in '\(path)': create the patient first", at: path
      )
    }
    return holder.record.name.id
  }
}

extension JSONValue {
  /// The NHS, CHI or H&C number in a Reference's identifier. The system is required, because ten digits alone could be
  /// a hospital's local number.
  var patientNumber: PatientNumber? {
    guard let system = self["identifier"]?["system"]?.string, let value = self["identifier"]?["value"]?.string else {
      return nil
    }
    return PatientNumber.Scheme(system: system).flatMap { try? PatientNumber(value, as: $0) }
  }
}
