import QuartetBase

/// Stores resources as given, under their own ids. This serves bulk imports, and resource types that no operation
/// creates.
///
/// A resource that replaces a stored one becomes its next version. One that is identical to the stored version is
/// skipped. A patient record is never replaced by another person's, even if `replaces` is set.
public struct StoreResources: EncounterOperation, Decodable {
  public static let name = "storeResources"
  public static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
  public var nation: Nation
  /// The resources to store. Each must have a `resourceType` and an `id`.
  public var resources: [JSONValue]
  /// Whether a resource that differs from the stored one replaces it, or is refused (`duplicate`).
  public var replaces: Bool
  /// Mappings from source systems' ids to resources of this nation, which are either in `resources` or already stored.
  /// Nil if there are none.
  public var links: [SourceLink]?
  /// Details from other sources about patients who already have a record in this nation. Nil if there are none.
  package var additions: [AdditionalPatientDetails]?
  /// A prescription item of this nation to mark as having an imported dispense.
  package var dispensed: DispensedItem?
  /// Set by ``ReceiveResources``, which does its own checks that the sender may replace a resource and that its patient
  /// is unchanged.
  var sender: ResourceSender?
  /// Set if the import is made in a sender's name.
  package var senderImport: SenderImport?
  /// Whether the resources come from a sender's FHIR request, and not from a file.
  var isLive: Bool = false
  /// The resources, as `Type/id`, that name one patient but a call of another, each with that call.
  var misfiled: [String: ResourceID] = [:]
  var mirrored: MirroredCalls = MirroredCalls()

  private enum CodingKeys: CodingKey {
    case nation, resources, replaces, links, additions, dispensed, sender, senderImport
  }

  /// What to do about a resource that exceeds the size of a value. Base64 makes 750 KiB into just under 1 MiB.
  package static let adviceOnSize: String =
    "An attachment may have 750 KiB: scan it at a lower resolution, store its pages as separate Binaries, or give only its URL"

  typealias Item = (type: String, id: ResourceID, json: JSONValue)

  public init(at nation: Nation, _ resources: [JSONValue], replaces: Bool = false, links: [SourceLink] = []) {
    self.nation = nation
    self.resources = resources
    self.replaces = replaces
    self.links = links.isEmpty ? nil : links
  }

  public init(from decoder: any Decoder) throws {
    let stored = try decoder.container(keyedBy: CodingKeys.self)
    self.init(
      at: try stored.decode(Nation.self, forKey: .nation), try stored.decode([JSONValue].self, forKey: .resources),
      replaces: try stored.decode(Bool.self, forKey: .replaces),
      links: try stored.decodeIfPresent([SourceLink].self, forKey: .links) ?? [])
  }

  public var home: Nation? { nation }

  public func decide(_ view: inout DecisionView) throws(DecisionStop) -> Written {
    let links = links ?? []
    try view.require(
      !resources.isEmpty || !links.isEmpty || additions != nil || dispensed != nil, "resources",
      "give at least one resource")
    var items: [(type: String, id: ResourceID, json: JSONValue)] = []
    for (place, json) in resources.enumerated() {
      guard let type = json.resourceType, keyPart(type) != nil, let id = json["id"]?.string.flatMap({ ResourceID($0) })
      else {
        throw .refused(.invalid("resources[\(place)].id", "the resource needs a resourceType and a valid FHIR R4 id"))
      }
      guard !items.contains(where: { $0.type == type && $0.id == id }) else {
        throw .refused(.invalid("resources[\(place)].id", "the same resource id is given twice"))
      }
      try view.require(
        id.home == nil || id.home == view.home, "resources[\(place)].id",
        "the id belongs to another nation: store the resource there")
      items.append((type, id, json))
    }
    let isOfStored =
      additions != nil || dispensed != nil
      || links.contains { link in !items.contains { $0.type == link.id.type && $0.id == link.record } }
    if view.isFirstTry, !replaces, !isOfStored {
      view.expectNothing()
    } else {
      try view.need(
        items.flatMap { [Keys.head($0.type, $0.id), Keys.body($0.type, $0.id)] }
          + links.flatMap { [view.secrets.key(of: $0.id), Keys.head($0.id.type, $0.record)] }
          + (additions ?? []).flatMap { addition in
            [Keys.head(R4.Patient.type, addition.record), Keys.body(R4.Patient.type, addition.record)]
              + [addition.source.map { view.secrets.keyOfLastStated(of: addition.record, by: $0) }].compactMap(\.self)
          })
    }
    if replaces { try prefetchRequestRecords(&view, of: items) }
    let written: [VersionedID] =
      if let senderImport { try senderImport.store(items, of: self, &view) } else { try store(items, &view) }
    try requireOwnCalls(view)
    if senderImport != nil { try mirrored.apply(&view) }
    return Written(written)
  }

  func store(_ items: [Item], _ view: inout DecisionView) throws(DecisionStop) -> [VersionedID] {
    view.sentWhole = Set(items.map(\.id))
    let services = try self.services(&view, of: items)
    var written: [VersionedID] = []
    for (type, id, json) in items { written.append(try store(&view, type, id, json, of: services[id])) }
    for link in links ?? [] { try store(&view, link) }
    for addition in additions ?? [] { try addition.apply(&view) }
    // An export from another cluster may contain the stubs that archived calls leave behind. If one is imported,
    // advance the archive horizon, which tells readers that calls up to this time may have been archived.
    if view.staged.contains(where: { R4.Encounter(json: $0.body)?.archiveFile != nil }) {
      view.put(Keys.archiveHorizon, Array("\(view.now)".utf8))
    }
    try requireRules(&view)
    try countCalls(&view)
    return written
  }

  /// Writes the row that maps a source system's id to a resource. The resource must already exist, or be created by
  /// this transaction.
  private func store(_ view: inout DecisionView, _ link: SourceLink) throws(DecisionStop) {
    let (key, type) = (view.secrets.key(of: link.id), link.id.type)
    let reference = "\(type)/\(link.record)"
    if let bytes = try view.row(key) {
      guard let row = SourceIDMappingRow(bytes) else {
        throw .refused(.damaged("the row that maps a source's id to its resource is corrupt"))
      }
      let isNews = link.isDisputed == true && !row.isDisputed
      guard row.claim.owner == reference || link.isDisputed == true else {
        throw .refused(
          EncounterError(
            .conflict, "this id from the source system is already mapped to another stored resource",
            about: [row.claim.owner, reference]))
      }
      guard isNews else { return }
      view.put(key, SourceIDMappingRow(claim: row.claim, source: row.source, isDisputed: true).bytes)
      return
    }
    if !view.staged.contains(where: { $0.type == type && $0.id == link.record }) {
      guard try view.row(Keys.head(type, link.record)) != nil else { throw .refused(.notFound(type, link.record)) }
    }
    let claim = ClaimRow(owner: reference, home: view.home, request: view.request.id, at: view.at)
    view.put(key, SourceIDMappingRow(claim: claim, source: link.id.source, isDisputed: link.isDisputed ?? false).bytes)
  }

  /// Refuses a new version that would turn a patient record into another person's, or move a resource to another
  /// patient.
  ///
  /// Moving a resource is allowed if the request identifies the system that it came from, as with `--source`, because
  /// that system is then correcting its own data. Otherwise the new version could be another supplier's unrelated
  /// resource that happens to have the same id.
  private func requireSameRecord(
    _ before: JSONValue, _ json: JSONValue, _ type: String, _ id: ResourceID, at time: Instant
  ) throws(DecisionStop) {
    var difference: String?
    var isOfNumber = false
    if type == R4.Patient.type {
      let (now, earlier) = (PersonIdentity(patient: json, at: time), PersonIdentity(patient: before, at: time))
      (difference, isOfNumber) = (now.obstacle(toReplacing: earlier), now.difference(from: earlier) == .number)
    } else if sender == nil, !(links ?? []).contains(where: { $0.id.type == type && $0.record == id }),
      let earlier = before.patientReferred, let now = json.patientReferred, earlier != now
    {
      difference = "another patient"
    }
    guard let difference else { return }
    throw .refused(
      EncounterError(
        .anothersRecord,
        "the resource that is stored under this id has \(difference), so this one cannot replace it"
          + (isOfNumber ? ". If the stored number is wrong, use 'quartet patient correct-number' first" : ""),
        about: ["\(type)/\(id)"]))
  }

  /// Adds imported encounters to their patients' recent calls, so that the repeat caller check also counts calls that
  /// other systems took. That check keeps only the last 96 hours, so older encounters are skipped.
  private func countCalls(_ view: inout DecisionView) throws(DecisionStop) {
    let encounters = view.staged.filter { $0.type == R4.Encounter.type }
    let known = encounters.filter { $0.before != nil }.map(\.id)
    try view.need(known.map { Keys.caller($0) })
    for id in known { _ = try view.forgetCall(id) }

    let windowStart = view.at.adding(seconds: -RepeatCaller.windowSeconds)
    var calls: [(encounter: ResourceID, patient: ResourceID, start: Instant)] = []
    for staged in encounters where !staged.isHidden {
      guard let encounter = R4.Encounter(json: staged.body), let patient = encounter.patient,
        let start = encounter.start, start > windowStart, start <= view.at
      else { continue }
      calls.append((staged.id, patient, start))
    }
    let others = calls.map(\.patient).filter { id in
      !view.staged.contains { $0.type == R4.Patient.type && $0.id == id }
    }
    try view.needEvidence(
      others.map { RowAddress($0.home ?? view.home, Keys.body(R4.Patient.type, $0)) }, mustAnswer: false)
    var marks: [CallerMarks] = []
    for call in calls { marks.append(try self.marks(&view, of: call.patient)) }
    try view.need(marks.flatMap(\.ownRows))
    for (call, marks) in zip(calls, marks) { try view.countCall(marks, by: call.encounter, since: call.start) }
  }

  /// Uses the patient's record from this transaction or from the cluster, or an unknown patient if there is none.
  private func marks(_ view: inout DecisionView, of id: ResourceID) throws(DecisionStop) -> CallerMarks {
    func marks(_ json: JSONValue?) -> CallerMarks {
      view.marks(of: json.flatMap { R4.Patient(json: $0) } ?? R4.Patient(unknown: nil), id)
    }
    if let staged = view.staged.first(where: { $0.type == R4.Patient.type && $0.id == id }) {
      return marks(staged.body)
    }
    let address = RowAddress(id.home ?? view.home, Keys.body(R4.Patient.type, id))
    guard case .row(let row?) = try view.elsewhere(address.nation, address.key, mustAnswer: false) else {
      return marks(nil)
    }
    if let known = view.callers[address], known.row == row { return known.marks }
    let found = marks(try? JSONValue(parsing: row))
    view.callers[address] = (row, found)
    return found
  }

  /// Prefetches, in one batch, the request records of the versions that this import would replace.
  private func prefetchRequestRecords(
    _ view: inout DecisionView, of items: [(type: String, id: ResourceID, json: JSONValue)]
  ) throws(DecisionStop) {
    var writers: [Key] = []
    for (type, id, json) in items {
      guard let before = try view.stored(type, id), before.bytes != json.serialized() else { continue }
      writers.append(Keys.request(before.head.request))
    }
    try view.need(writers)
  }

  /// Returns true if the resource was imported, and has no later change that a new import would undo, such as the
  /// dispensing of a prescription.
  private func isAsImported(_ view: inout DecisionView, _ type: String, _ id: ResourceID, _ current: ResourceHead)
    throws(DecisionStop) -> Bool
  {
    var head = current
    while head.isImported, let bytes = try view.row(Keys.request(head.request)),
      let record = RequestRecord(bytes, request: head.request, home: view.home)
    {
      let isAddition = type == R4.Patient.type ? try view.isAddition(head.version, of: id, by: record.operation) : false
      if record.operation == Self.name, !isAddition { return true }
      // If an addition or one of the operations in `kept` wrote this version of a patient, examine the previous version
      // instead. A new import preserves changes such as a merge or a corrected number, so they are no reason to refuse it.
      let kept = [MergePatients.name, AnnounceMerge.name, CorrectNumber.name]
      guard type == R4.Patient.type, isAddition || kept.contains(record.operation), head.version > 1,
        let earlier = try view.row(Keys.oldHead(type, id, head.version - 1)).flatMap({ ResourceHead($0) })
      else { return false }
      head = earlier
    }
    return false
  }

  /// - Parameter service: the healthcare service to fill in, if the resource is a slot without one.
  private func store(
    _ view: inout DecisionView, _ type: String, _ id: ResourceID, _ sent: JSONValue, of service: JSONValue?
  ) throws(DecisionStop) -> VersionedID {
    if sender != nil { try view.requirePossibleTime(of: sent) }
    var json = sent.listable(of: service)
    if R4.Patient(json: json)?.hasImpossibleDates(at: view.now) == true {
      json = view.withPossibleDates(json, besidesThoseOf: try view.stored(type, id)?.body, about: ["\(type)/\(id)"])
    }
    // Remove a merge link from the patient to itself. It arises when two of the source's records map to one record
    // here.
    if var patient = R4.Patient(json: json), patient.replaces(id) {
      patient.setReplaces(id, false)
      json = patient.json
    }
    let isHidden = sender == nil ? json["status"]?.string == "entered-in-error" : json.isEnteredInError
    let id = ResourceID(id.text, at: view.home) ?? id
    // If the resource is expected to be new, check only that its version metadata (head row) is absent. Its JSON (body
    // row) cannot exist without that row, so the transaction needs one comparison instead of two.
    if view.isFirstTry && !replaces || sender != nil, try view.fresh(Keys.head(type, id)) == nil {
      view.stage(Staged(type: type, id: id, before: nil, body: json, isHidden: isHidden, isImported: true))
      return VersionedID(type: type, id: id, version: 1)
    }
    guard let before = try view.stored(type, id) else {
      view.stage(Staged(type: type, id: id, before: nil, body: json, isHidden: isHidden, isImported: true))
      return VersionedID(type: type, id: id, version: 1)
    }
    if let known = R4.Slot(json: before.body)?.service { json = sent.listable(of: known) }
    let unchanged = VersionedID(type: type, id: id, version: before.head.version)
    if json.isExported, json.withoutExportMeta == StoredContent(before.body).json.withoutExportMeta { return unchanged }
    if replaces, try view.isOlder(json, than: before, unchanged.reference) { return unchanged }
    if let patient = R4.Patient(json: json), let earlier = R4.Patient(json: before.body) {
      // Only an amendment lifts an alert, and only an export shows the result of one. Many systems send
      // `deceasedBoolean: false` by default.
      for alert in earlier.alerts(missingIn: patient) where !json.isExported {
        view.warnings.append(.kept(alert, of: unchanged.reference))
      }
      json = view.next(json.isExported ? patient : patient.keepingAdditions(of: earlier), after: earlier, id).json
    }
    guard let next = try nextItem(json, after: before.body, id, &view) else { return unchanged }
    json = next
    // Either version may be the repaired form of the other: the new one when an export is imported, and the stored one
    // when an invalid resource is sent twice.
    if before.bytes == json.serialized() || StoredContent(before.body).json == StoredContent(json).json {
      relist(&view, type, id, before.body)
      return unchanged
    }
    try R4.Encounter(json: before.body)?.requireNotArchived()
    // Check that replacing the stored version is allowed, unless it is byte for byte what was sent. In that case an
    // older release stored it unchanged, and the new version differs only by the fields that Quartet adds for its
    // lists.
    if before.bytes != sent.serialized() {
      try requireSameRecord(before.body, json, type, id, at: view.at)
      let undoesMerge = R4.Patient(json: before.body)?.replacedBy != nil && R4.Patient(json: json)?.replacedBy == nil
      guard replaces, !undoesMerge, sender != nil || before.body.operationFields.isEmpty,
        sender != nil ? true : try isAsImported(&view, type, id, before.head)
      else {
        throw .refused(
          EncounterError(
            .duplicate,
            (replaces
              ? "the resource was created or changed in Quartet itself, so an import cannot replace it"
              : "a different resource is already stored under this id"
                + (sender == nil ? "" : ": add --replace to update it"))
              + adviceOnStopping(before.body, by: json),
            about: ["\(type)/\(id)"]))
      }
      // A live sender's messages are new by their nature, but nothing shows how old a file is.
      if !isLive, before.body.lastUpdated != nil, json.lastUpdated == nil {
        if json.hasSameContent(as: before.body) { return unchanged }
        let text: String = "the stored version has a time and this copy has none: give it 'meta.lastUpdated'"
        throw .refused(EncounterError(.duplicate, text, about: [unchanged.reference]))
      }
    }
    view.stage(Staged(type: type, id: id, before: before, body: json, isHidden: isHidden, isImported: true))
    return VersionedID(type: type, id: id, version: before.head.version + 1)
  }

  /// Writes the index rows that older releases do not write, in case one of those releases stored the resource.
  private func relist(_ view: inout DecisionView, _ type: String, _ id: ResourceID, _ json: JSONValue) {
    for entry in IndexEntries(home: view.home, secrets: view.secrets).of(type, id, json) where entry.isUntold {
      view.put(entry.key, IndexEntry.untold.serialized())
    }
  }
}

extension JSONValue {
  var lastUpdated: Instant? { self["meta"]?["lastUpdated"]?.instant }
}
