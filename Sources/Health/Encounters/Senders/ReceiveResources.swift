package import QuartetBase
package import QuartetJSON

/// Stores a FHIR transaction from a sender (a caller of the FHIR server). The operation uses ``StoreResources``, and
/// adds the checks that an import skips because it trusts its input.
package struct ReceiveResources: EncounterOperation {
  /// This operation is recorded under the name of `StoreResources`, the import operation, so that older releases also
  /// treat its resources as imported from another system.
  package static let name: String = StoreResources.name
  package static let traits: OperationTraits<Self> = OperationTraits(
    creates: [], readsAllergies: false,
    lifts: { operation in
      operation.entries.filter { $0.action == .replace }.compactMap { entry in
        R4.Patient(json: entry.json).map { .replacing(entry.record, with: $0) }
      }
    })
  static let amendingAdvice: String =
    "GET the stored resource, edit it, and PUT it under its Quartet id in a separate request"

  package struct Entry: Sendable {
    package enum Action: Sendable { case create, replace, keep }

    package var action: Action
    package var record: ResourceID
    /// The resource as it would be stored.
    package var json: JSONValue
    /// Set if the sender's id or identifier (`name`) still has to be mapped to `record`. `seen` holds the resources
    /// that it mapped to when it was looked up, so that a concurrent request that adds another can be detected.
    package var newName: (name: SourceID, seen: Set<ResourceID>)?
    package var expectedVersion: UInt64?
    package var isPut: Bool = false

    package init(_ action: Action, _ record: ResourceID, _ json: JSONValue) {
      self.action = action
      self.record = record
      self.json = json
    }

    package var type: String { json.resourceType ?? "" }
    package var reference: String { "\(type)/\(record)" }
  }

  /// The resources as sent. These are encoded as the request's arguments instead of `entries`, which depend on lookups
  /// that may give different results on a retry.
  private let sent: [JSONValue]
  private let sender: ResourceSender
  package let home: Nation?
  /// The resolved entries. Empty if the request is known to have run before, in which case only its stored result may
  /// be returned.
  package var entries: [Entry] = []
  package var warnings: [EncounterWarning] = []
  private var mayChangeKeptPatients: Bool = true
  private var mirrored: MirroredCalls = MirroredCalls()

  private enum CodingKeys: CodingKey { case sent, sender }

  package init(_ sent: [JSONValue], from sender: ResourceSender, at nation: Nation) {
    self.sent = sent
    self.sender = sender
    home = nation
  }

  /// Stores the resources, and returns their ids and versions in the order of the entries.
  package func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    guard !entries.isEmpty else { throw .refused(.requestRecordGone) }
    try needRows(&view)
    try requireNoneArchived(&view)
    let names: [VersionedID] = try store(&view)
    view.warnings += warnings
    view.note(encounter: nil, patient: patients.first)
    return Written(names)
  }

  private func requireNoneArchived(_ view: inout DecisionView) throws(DecisionStop) {
    let new: [ResourceID] = entries.filter { $0.action == .create }.map(\.record)
    var archived: Set<String> = []
    for entry in entries {
      let call: [String] = entry.json.encounterReferred.map { ["\(R4.Encounter.type)/\($0)"] } ?? []
      if new.contains(entry.record) {
        guard ArchivableResources.includes(entry.json, isImported: true),
          try view.stub(ofCallOf: entry.json, besides: new) != nil
        else { continue }
        archived.formUnion(call)
      } else if try view.hasLeft(entry.type, entry.record) {
        archived.formUnion(call + [entry.reference])
      } else if entry.isPut, entry.type == R4.Encounter.type,
        R4.Encounter(json: try view.storedBody(of: entry))?.archiveFile != nil
      {
        archived.insert(entry.reference)
      }
    }
    guard archived.isEmpty else { throw .refused(.archived(archived.sorted())) }
  }

  private func store(_ view: inout DecisionView) throws(DecisionStop) -> [VersionedID] {
    try linkNames(&view)
    var storing: StoreResources = StoreResources(at: view.home, [], replaces: true)
    storing.sender = sender
    storing.isLive = true
    var items: [StoreResources.Item] = []
    var names: [VersionedID] = []
    for entry in entries {
      names.append(VersionedID(type: entry.type, id: entry.record, version: try version(of: entry, &view)))
      if let json = try body(of: entry, &view) { items.append((entry.type, entry.record, json)) }
    }
    let written: [VersionedID] = try storing.store(items, &view)
    var kept: [(entry: Entry, stored: JSONValue)] = []
    for entry in entries where entry.action != .create {
      let stored: JSONValue = try view.storedBody(of: entry)
      try view.requireSamePatient(entry, as: stored)
      if entry.type == R4.Patient.type,
        entry.action == .keep || !items.contains(where: { $0.id == entry.record && $0.type == entry.type })
      {
        kept.append((entry, stored))
      }
    }
    for staged in view.staged { try view.check(received: staged) }
    for (entry, stored) in kept { try keep(patient: entry, stored, &view) }
    try view.linkIdentifiers()
    try mirrored.apply(&view)
    return names.map { name in view.current(written.first { $0.reference == name.reference } ?? name) }
  }

  /// The patients that the entries are about. The request's audit record stores only the first.
  package var patients: [ResourceID] {
    var seen: Set<ResourceID> = []
    return entries.compactMap { $0.type == R4.Patient.type ? $0.record : PatientReference(in: $0.json)?.record }
      .filter { seen.insert($0).inserted }
  }

  /// Prefetches the rows of all entries in one batch, to avoid a round trip for each entry.
  private func needRows(_ view: inout DecisionView) throws(DecisionStop) {
    var rows: [RowAddress] = []
    for entry in entries {
      let nation: Nation = entry.record.home ?? view.home
      rows.append(RowAddress(nation, Keys.head(entry.type, entry.record)))
      if entry.action != .create { rows.append(RowAddress(nation, Keys.body(entry.type, entry.record))) }
      if entry.action != .create, entry.type == R4.Patient.type, nation == view.home {
        rows.append(RowAddress(nation, view.secrets.keyOfLastStated(of: entry.record, by: sender.source)))
      }
      if let name = entry.newName?.name { rows.append(RowAddress(view.home, view.secrets.key(of: name))) }
    }
    try view.needEvidence(rows, mustAnswer: true)
  }

  private func linkNames(_ view: inout DecisionView) throws(DecisionStop) {
    var names: [(name: SourceID, target: SenderIDMappingRow.MappedResource)] = []
    for entry in entries {
      let target: SenderIDMappingRow.MappedResource = SenderIDMappingRow.MappedResource(
        record: entry.record, isOwn: entry.action != .keep)
      if let (name, seen) = entry.newName {
        guard try view.senderRow(of: name).targets.allSatisfy({ seen.contains($0.record) }) else {
          throw .refused(EncounterError(.duplicate, "another request has created this resource"))
        }
        names.append((name, target))
      }
    }
    try view.link(names)
  }

  private func keep(patient entry: Entry, _ stored: JSONValue, _ view: inout DecisionView) throws(DecisionStop) {
    guard !view.hasSkippedAsOlder(entry.reference) else { return }
    let calls: [ResourceID] = entries.compactMap { other in
      guard PatientReference(in: other.json)?.record == entry.record else { return nil }
      return other.type == R4.Encounter.type ? other.record : other.json.encounterReferred
    }
    var details: AdditionalPatientDetails = AdditionalPatientDetails(to: entry.record, entry.json, from: sender.source)
    details.mayChangeRecord = mayChangeKeptPatients
    try details.apply(&view, calls: Set(calls).filter { $0.isAtHome(in: view.home) }.sorted())
    guard !view.hasSkippedAsOlder(entry.reference) else { return }
    // Map the sender's identifiers to this patient. They are not added to the record, but the sender's later references
    // will use them.
    try view.relink(sender.names(ofIdentifiersIn: entry.json), to: entry.record, stored, of: sender)
  }

  /// Returns the resource's version number before this request, or 0 if it does not exist.
  private func version(of entry: Entry, _ view: inout DecisionView) throws(DecisionStop) -> UInt64 {
    let key: Key = Keys.head(entry.type, entry.record)
    var version: UInt64 = 0
    if case .row(let bytes?) = try view.elsewhere(entry.record.home ?? view.home, key, mustAnswer: true) {
      guard let head = ResourceHead(bytes) else { throw .refused(.unreadable(entry.type, entry.record, row: key)) }
      version = head.version
    }
    if let expected = entry.expectedVersion, expected != version {
      throw .refused(.wrongVersion(version, not: expected, of: entry.reference))
    }
    return version
  }

  /// Returns the JSON to store for an entry, or nil to leave the stored resource unchanged.
  private func body(of entry: Entry, _ view: inout DecisionView) throws(DecisionStop) -> JSONValue? {
    guard entry.action == .replace else { return entry.action == .create ? entry.json : Optional.none }
    guard let before = try view.stored(entry.type, entry.record) else {
      throw .refused(.notFound(entry.type, entry.record))
    }
    let json: JSONValue? = try view.replacement(of: before, by: entry, from: sender, isAlone: entries.count == 1)
    if let patient = json.flatMap({ R4.Patient(json: $0) }), let earlier = R4.Patient(json: before.body) {
      try view.require(
        patient.isActive == earlier.isActive, "Patient.active", "'active' cannot be changed: use $mergePatients")
    }
    return json
  }
}

extension ReceiveResources: StagedOperation {
  /// The patient entry whose national numbers must be checked. Only a replaced patient needs this, because a new
  /// patient's numbers have already been looked up.
  private var replacedPatient: Entry? { entries.first { $0.action == .replace && $0.type == R4.Patient.type } }

  func prepared(_ reader: CheckReader) async -> ReceiveResources {
    guard let home else { return self }
    var prepared: ReceiveResources = self
    prepared.mirrored = await MirroredCalls(
      entries.filter { $0.action == .replace }.map { ($0.record, $0.json) }, in: home, reader)
    return prepared
  }

  func followUp(_ reader: CheckReader, _ request: Request, _ performed: inout Performed<Written>) async {
    await reader.followMirroredCalls(&performed, request)
  }

  func fallback(after error: EncounterError, of request: Request) -> (operation: Self, request: Request)? {
    guard error.code == .unauthorised else { return nil }
    guard mayChangeKeptPatients, entries.contains(where: { $0.type == R4.Patient.type && $0.action != .create }) else {
      return minimal(request, if: entries.contains { $0.action == .replace })
    }
    var lesser: ReceiveResources = self
    lesser.mayChangeKeptPatients = false
    return (lesser, request)
  }

  var recorded: R4.Patient? { replacedPatient.flatMap { R4.Patient(json: $0.json) } }
  var amended: ResourceID? { replacedPatient?.record }
}
