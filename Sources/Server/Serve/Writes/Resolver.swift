import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetImport
import QuartetJSON

/// Looks up what the resources of a plain write name: the matches of their conditions, and the targets of references
/// that are not in the store's own form. It follows R4's rules for transactions.
struct Resolver: Sendable {
  typealias Found = (id: ResourceID, json: JSONValue)

  private let writer: Writer
  private let submissions: [Submission]
  /// For each submission, the resource that meets its condition.
  private(set) var existing: [StoredVersion?]
  /// An existing patient stays as it is, so an alert that the caller has brought must not vanish without a word.
  private(set) var warnings: [EncounterWarning] = []
  /// The patient whom the write is about. It is nil if that one is new.
  private var patient: ResourceID?
  /// The references to the patients who were found by a number.
  private var subjects: [PatientNumber: String] = [:]
  /// What each conditional reference has found.
  private var targets: [String: String] = [:]
  /// What the caller's own ids and identifiers in references mean.
  private var own: [SourceID: SenderLookup] = [:]
  /// The patient's resources of the types that conditions ask for.
  private var records: [String: [Found]] = [:]

  private var timeout: Interval { writer.call.timeout }

  init(writer: Writer, _ submissions: [Submission]) async throws {
    self.writer = writer
    self.submissions = submissions
    existing = submissions.map { _ in nil }
    let conditions = submissions.compactMap { one in one.condition.map { [AnyHashable(one.type), AnyHashable($0)] } }
    guard Set(conditions).count == conditions.count else {
      throw Problem.invalid("Bundle.entry.request.ifNoneExist", "two entries have the same condition: send one of them")
    }
    try await lookUpOwnNames()
    if let place = submissions.firstIndex(where: { $0.type == R4.Patient.type }) {
      existing[place] = try await existingPatient(submissions[place])
      patient = existing[place]?.name.id
    } else if submissions.contains(where: { $0.condition != nil || $0.json.references.contains { $0.contains("?") } }) {
      patient = try await namedPatient(of: submissions[0])
    }
    for (place, submission) in submissions.enumerated() where submission.type != R4.Patient.type {
      guard let condition = submission.condition else { continue }
      // A match on one patient's record must never stand in for what was sent about another.
      guard try await namedPatient(of: submission) == patient else { throw SaveResources.severalPatients }
      let isWithdrawn = submission.json.isEnteredInError
      guard let id = try await match(submission.type, condition, alsoWithdrawn: isWithdrawn) else { continue }
      try await requireOwnNumber(in: submission)
      existing[place] = try await writer.store.newest(submission.type, id, timeout: timeout)
    }
  }

  /// The operation compares a subject's number with its reference, but it never sees an entry that has a match.
  private func requireOwnNumber(in submission: Submission) async throws {
    let member = submission.json.patientMember
    guard let patient, let subject = submission.json[member], let number = subject.patientNumber else { return }
    let own = PersonIdentity(patient: try await writer.store.newest(R4.Patient.type, patient, timeout: timeout).json)
    guard !own.numbers.contains(number) else { return }
    let holder = try await writer.store.person(with: number, timeout: timeout)?.record.name.id
    if holder == patient || holder == nil && !own.numbers.contains(where: { $0.scheme == number.scheme }) { return }
    let path = "\(submission.type).\(member)"
    throw Problem.invalid(path, "'\(path)' has another patient's number: correct the one that is wrong")
  }

  func entries() async throws -> [SaveResources.Entry] {
    var resolver: Resolver = self
    var entries: [SaveResources.Entry] = []
    for (submission, found) in zip(submissions, existing) {
      var entry = SaveResources.Entry(submission.json, placeholder: submission.fullURL)
      entry.condition = submission.condition
      entry.existing = found?.name
      entry.doubts = submission.doubts
      if found == nil {
        entry.resolved = try await resolver.resolving(submission.json, in: submission)
        try await resolver.findSubjectByNumber(of: &entry)
      }
      entries.append(entry)
    }
    return entries
  }

  // MARK: Conditions

  private mutating func existingPatient(_ submission: Submission) async throws -> StoredVersion? {
    guard case .number(let number) = submission.condition,
      let (record, identity, isStale) = try await writer.store.person(with: number, timeout: timeout)
    else { return nil }
    // A record that is word for word what was sent is that person's, however little it says.
    var stored = record.json
    stored.setMember("id", to: nil)
    let isSame = stored.withSortedMembers == submission.json.withSortedMembers
    if !isSame, let doubt = PersonIdentity(patient: submission.json).doubt(thatItIs: identity),
      try await !writer.hasMade(record.name)
    {
      throw Problem(
        .conflict, "anothers-record", "\(record.name.reference) has this number, and \(doubt): check who it is")
    }
    if let stated = R4.Patient(json: submission.json), let stored = R4.Patient(json: record.json) {
      warnings = stated.warnings(ofAlertsNotIn: stored, record.name)
    }
    if isStale { warnings.append(.staleRecord(record.name.id)) }
    return record
  }

  private mutating func namedPatient(of submission: Submission) async throws -> ResourceID? {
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
    guard case .relative(R4.Patient.type, let text) = ReferenceText(reference), let id = ResourceID(text) else {
      return nil
    }
    do { return try await writer.locate(R4.Patient.type, id) } catch let error as EncounterError
      where error.code == .notFound
    {
      return nil
    }
  }

  /// No index leads from an identifier to a resource, so the patient's record is searched.
  private mutating func match(_ type: String, _ condition: SaveResources.Condition, alsoWithdrawn: Bool = false)
    async throws -> ResourceID?
  {
    guard let patient else { return nil }
    if records[type] == nil { records[type] = try await writer.record(of: patient, type) }
    let matches = (records[type] ?? []).filter {
      condition.isMet(by: $0.json) && (alsoWithdrawn || !$0.json.isEnteredInError)
    }
    guard matches.count <= 1 else {
      throw Problem(
        .preconditionFailed, "duplicate", "the patient has several of the type \(type) with this identifier")
    }
    return matches.first?.id
  }

  // MARK: The caller's own names

  private mutating func lookUpOwnNames() async throws {
    let references: [JSONValue] = submissions.flatMap { submission in
      submission.json.references.map { ["reference": .string($0)] } + [
        submission.json[submission.json.patientMember] ?? [:]
      ]
    }
    let names = Array(Set(references.compactMap(ownName)))
    guard names.count <= SenderLookup.namesMax else { throw SenderLookup.tooMany }
    own = Dictionary(uniqueKeysWithValues: zip(names, try await writer.call.lookUp(names)))
  }

  /// - Parameter reference: one that has only an identifier must be a subject.
  private func ownName(in reference: JSONValue) -> SourceID? {
    let sender = writer.call.sender
    guard let text = reference["reference"]?.string else {
      return sender.name(ofSubject: reference)
    }
    switch ReferenceText(String(text.trimmingPrefix(writer.call.base + "/"))) {
    case .relative(let type, let id) where ResourceID(id)?.isMadeHere == false: return sender.name(type, id: id)
    case .conditional(let type, let query):
      // Numbers are looked up for all callers, and a patient's record is searched for the others of these types.
      let condition = (try? Writer.condition(query)) ?? []
      guard !SaveResources.types.contains(type) || SaveResources.Condition(condition, for: type) == nil,
        case .identifier(let system?, let value) = SaveResources.Condition(condition)
      else { return nil }
      return sender.name(type, system: system, value: value)
    default: return nil
    }
  }

  private func ownTarget(of reference: JSONValue) throws(Problem) -> String? {
    guard let name = ownName(in: reference), let lookup = own[name] else { return nil }
    // Staff who were sent twice must not stop a finding.
    guard lookup.matches.count == 1 || SaveResources.types.contains(name.type) else { return nil }
    return try lookup.ownMatch(of: name.type).map { "\(name.type)/\($0.survivor)" }
  }

  // MARK: References

  private mutating func resolving(_ json: JSONValue, in submission: Submission) async throws -> JSONValue {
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
    if case .conditional(let type, let query) = ReferenceText(text), !SaveResources.types.contains(type),
      try ownTarget(of: json) == nil
    {
      // The caller has stored no such resource, and the identifier says the same.
      guard json["identifier"] == nil, !query.contains(","), let (system, value) = ReferenceText.identifier(of: query)
      else { return resolved }
      resolved.setMember("reference", to: nil)
      resolved.setMember("type", to: .string(type))
      resolved.setMember("identifier", to: ["system": .string(system), "value": .string(value)])
    } else {
      resolved.setMember("reference", to: .string(try await target(of: text, in: submission)))
    }
    return resolved
  }

  private mutating func target(of text: String, in submission: Submission) async throws -> String {
    let stated: JSONValue = ["reference": .string(text)]
    switch ReferenceText(text) {
    case .relative(let type, let id):
      var absolute: String?
      if case .absolute(let base, _, _) = ReferenceText(submission.fullURL ?? "") { absolute = "\(base)/\(type)/\(id)" }
      // Many systems name an entry by its own id, whatever its fullUrl is.
      let isForeign = ResourceID(id)?.isMadeHere == false && submissions.count > 1
      let place =
        submissions.firstIndex { absolute != nil && $0.fullURL == absolute }
        ?? submissions.firstIndex { isForeign && $0.type == type && $0.sourceID == id }
      return try place.map(SaveResources.link) ?? ownTarget(of: stated) ?? text
    case .absolute(let base, let type, let id):
      let isSubject = [R4.Patient.type, R4.Encounter.type].contains(type)
      let isOwn = base == writer.call.base || isSubject && ResourceID(id)?.isMadeHere == true
      return isOwn ? try ownTarget(of: stated) ?? String(text.dropFirst(base.count + 1)) : text
    case .conditional(let type, let query):
      if let own = try ownTarget(of: stated) { return own }
      // The operation refuses such a reference as a subject or an encounter.
      guard let condition = SaveResources.Condition((try? Writer.condition(query)) ?? [], for: type) else {
        return text
      }
      if case .number(let number) = condition { return try await reference(toPatientWith: number, at: submission.type) }
      if let place = submissions.firstIndex(where: { $0.type == type && condition.isMet(by: $0.json) }) {
        return SaveResources.link(toEntry: place)
      }
      if let known = targets[text] { return known }
      guard let id = try await match(type, condition) else {
        throw Problem.invalid(
          submission.type, "the patient has no \(type) with the identifier of a conditional reference")
      }
      targets[text] = "\(type)/\(id)"
      return "\(type)/\(id)"
    case .contained, .urn, .elsewhere: return text
    }
  }

  /// Finds a subject by its number, unless its reference leads to a patient.
  private mutating func findSubjectByNumber(of entry: inout SaveResources.Entry) async throws {
    let member = entry.json.patientMember
    let type = entry.json["resourceType"]?.string ?? ""
    guard var subject = entry.resolved[member] else { return }
    if subject["reference"] == nil, let own = try ownTarget(of: subject) {
      subject.setMember("reference", to: .string(own))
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
    if let place = submissions.firstIndex(where: { SaveResources.Condition.number(number).isMet(by: $0.json) }) {
      return SaveResources.link(toEntry: place)
    }
    if let known = subjects[number] { return known }
    let reference = "\(R4.Patient.type)/\(try await writer.patient(with: number, at: path))"
    subjects[number] = reference
    return reference
  }
}

extension Writer {
  func record(of patient: ResourceID, _ type: String) async throws -> [Resolver.Found] {
    let timeout = call.timeout
    guard type == R4.Encounter.type else {
      return try await store.record(of: patient, only: type, withRelated: false, timeout: timeout).resources.map {
        (ResourceID($0.id.text, at: $0.nation) ?? $0.id, $0.json)
      }
    }
    let names = try await store.encounters(of: patient, limit: Page.rowsMax, timeout: timeout).map {
      (type, $0.encounter)
    }
    var found: [Resolver.Found] = []
    for start in stride(from: 0, to: names.count, by: Page.countMax) {
      let some = Array(names[start...].prefix(Page.countMax))
      found += try await store.current(some, timeout: timeout).map { ($0.name.id, $0.json) }
    }
    return found
  }

  func patient(with number: PatientNumber, at path: String) async throws -> ResourceID {
    guard let holder = try await store.person(with: number, timeout: call.timeout) else {
      throw Problem(
        .unprocessableContent, "not-found", "no patient has the number in '\(path)': create the patient first", at: path
      )
    }
    return holder.record.name.id
  }
}

extension JSONValue {
  /// The national number in a Reference's identifier. Without its system, ten digits may be any hospital's own number.
  var patientNumber: PatientNumber? {
    guard let system = self["identifier"]?["system"]?.string, let value = self["identifier"]?["value"]?.string else {
      return nil
    }
    return PatientNumber.Scheme(system: system).flatMap { try? PatientNumber(value, as: $0) }
  }
}
