import QuartetClient
import QuartetIdentifiers

extension IndexEntries {
  func prescription(_ item: R4.MedicationRequest, _ id: ResourceID) -> [IndexEntry] {
    var entries = ofEncounter(item.encounter, R4.MedicationRequest.type, id)
    if let group = item.group, let form = item.form {
      let registry = Self.registry(of: form, home: home)
      let code = secrets.code(ofPrescription: group.value, system: group.system, registry: registry)
      let entry = SharedRow.Entry(
        id: id.text, at: SharedRow.epoch, value: item.item.map { .integer($0) } ?? .null)
      entries.append(IndexEntry(key: Keys.items(ofPrescription: code), place: .shared(entry, .whole)))
      // The first item of a prescription that was issued here owns the number. An import does not say which items
      // belong together, so all its items with one number count as one prescription.
      let owner =
        switch item.item {
        case nil: "\(home)/import"
        case 1: "\(R4.MedicationRequest.type)/\(id)"
        default: nil as String?
        }
      if let owner {
        let place = IndexEntry.Place.claim(registry, rule: 3, owner: owner)
        entries.append(IndexEntry(key: Keys.claim(ofPrescription: code), place: place))
      }
    }
    if let status = item.status, status != .enteredInError, let pharmacy = keyPart(item.pharmacy) {
      let issued = item.toldIssue
      let isPlain =
        issued.moment != nil && item.json["dispenseRequest"]?["performer"]?.hasPlainOrganisationCode == true
      entries.append(
        IndexEntry(
          key: Keys.item(forPharmacy: pharmacy, issued.earliest, id),
          place: .own(isPlain ? ["status": .string(status.rawValue)] : IndexEntry.untold)))
    }
    return entries
  }

  /// Returns the rows that may register an item's number: as it was typed, and a paper serial's normal form.
  package func claims(of item: R4.MedicationRequest) -> [RowAddress] {
    guard let group = item.group, let form = item.form else { return [] }
    let registry = Self.registry(of: form, home: home)
    let spellings = form == .paper ? [group.value, PrescriptionForm.normalised(serial: group.value)] : [group.value]
    return spellings.map { number in
      let code = secrets.code(ofPrescription: number, system: group.system, registry: registry)
      return RowAddress(registry, Keys.claim(ofPrescription: code))
    }
  }

  /// Where it is known which prescriptions there are: tokens of the electronic service, which nations share, in
  /// England; forms where they were signed.
  static func registry(of form: PrescriptionForm, home: Nation) -> Nation {
    switch form {
    case .electronic: .england
    case .paper: home
    }
  }
}

/// An item of a prescription as a pharmacy's list shows it.
public struct PrescriptionFound: Hashable, Sendable {
  public var item: ResourceID
  /// If the exact time is not known: the beginning of the day, month or year that is known, or of 1970.
  public var issued: Instant
  public var status: PrescriptionStatus
  /// Whether ``issued`` is the exact time.
  public var isIssueKnown = true
  /// What the record has if that is no exact time: `2026-03`. Nil if it has nothing.
  public var partialIssue: String?
}

extension PrescriptionFound: ListItem {
  static var resourceType: String { R4.MedicationRequest.type }

  init?(_ id: ResourceID, resource: JSONValue) {
    guard let item = R4.MedicationRequest(json: resource), let status = item.status else { return nil }
    let issued = item.toldIssue
    self.init(
      item: id, issued: issued.earliest ?? SharedRow.epoch, status: status, isIssueKnown: issued.moment != nil,
      partialIssue: issued.inexactText)
  }

  init?(told row: ListedRow) {
    guard let issued = Instant(reverseSortText: row.place),
      let status = row.json?["status"]?.string.flatMap({ PrescriptionStatus(rawValue: $0) })
    else { return nil }
    self.init(item: row.id, issued: issued, status: status)
  }
}

extension EncounterStore {
  /// Items for a pharmacy that were issued in a nation, latest first. Those without a time come last.
  public func prescriptions(
    forPharmacy ods: String, issuedIn nation: Nation, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [PrescriptionFound] {
    let ods = codeText(ods)
    guard Service.isCode(ods) else { throw .invalid("pharmacy", "it is an ODS code") }
    return try await list(
      PrescriptionFound.self, Keys.items(forPharmacy: ods), of: nation, timeout, limit: limit
    ).map(\.item)
  }

  /// Items for a pharmacy from all nations that answer, latest first. Those without a time come last.
  public func prescriptions(
    forPharmacy ods: String, limit: Int = 500, timeout: Interval = .seconds(5)
  ) async throws -> PartialAnswer<[PrescriptionFound]> {
    let clock = Deadline(timeout)
    return try await despiteSilence(timeout: timeout) { store in
      var items: [PrescriptionFound] = []
      for nation in Nation.allCases {
        items += try await store.prescriptions(forPharmacy: ods, issuedIn: nation, limit: limit, timeout: clock.rest)
      }
      return Array(items.sorted { ($1.issued, $0.item) < ($0.issued, $1.item) }.prefix(limit))
    }
  }

  /// The items of a prescription as they stand: none means that its number was never used.
  ///
  /// - Throws: `damaged` if an item cannot be read. A store from ``reportingDamage(to:)`` reports that item and leaves it
  ///   out, if there are others. `archived` if the items have left the cluster.
  public func prescription(
    _ number: String, _ form: PrescriptionForm, timeout: Interval = .seconds(5)
  ) async throws(EncounterError) -> [Found<R4.MedicationRequest>] {
    try await unlessDamageIsUntold { (store) async throws(EncounterError) in
      try await store.soundItems(ofPrescription: number, form, Deadline(timeout))
    }
  }

  /// Returns a paper form's serial number as it was typed at its issue.
  private func storedSerial(_ typed: String, in nation: Nation, _ clock: Deadline) async throws(EncounterError)
    -> String
  {
    let serial = PrescriptionForm.normalised(serial: typed)
    let codes = [typed, serial].map {
      secrets.code(ofPrescription: $0, system: PrescriptionForm.paper.system, registry: nation)
    }
    let keys = [Keys.items(ofPrescription: codes[0]), Keys.claim(ofPrescription: codes[1])]
    guard let rows = try? await store(of: nation).get(keys, options: clock.reading).value, rows[0] == nil else {
      return typed
    }
    guard let claim = ClaimRow(rows[1]?.value?.bytes ?? []), let owner = LocalReference(claim.owner) else {
      return serial
    }
    return try await bodies(owner.type, [owner.id], near: nation, clock)[owner.id]?["groupIdentifier"]?["value"]?.string
      ?? serial
  }

  /// A number's claim outlives its items. One that an item owns is of a request that has not ended.
  private func requireNotArchived(_ claims: Set<RowAddress>, _ clock: Deadline) async throws(EncounterError) {
    for address in claims {
      let row: KeyValue?
      do throws(EncounterError) {
        row = try await RecordReader(self) { clock.rest }.rows([address.key], of: address.nation)[0]
      } catch {
        // A custom role needs the right to read claims only once there is an archive.
        guard error.code == .unauthorised, try await archiveWarnings(in: Nation.allCases, timeout: clock.rest).isEmpty
        else { throw error }
        continue
      }
      guard let claim = ClaimRow(row?.value?.bytes ?? []), LocalReference(claim.owner) == nil else { continue }
      if let call = keyPart(row?.json?["encounter"]?.string) { throw .archived(["\(R4.Encounter.type)/\(call)"]) }
      throw EncounterError(.archived, "the number was used, and its items are archived or erased")
    }
  }

  private func soundItems(
    ofPrescription number: String, _ form: PrescriptionForm, _ clock: Deadline
  ) async throws(EncounterError) -> [Found<R4.MedicationRequest>] {
    try await requireOwnKeys(timeout: clock.rest)
    var ids: [ResourceID] = []
    var claims: Set<RowAddress> = []
    let number = form == .electronic ? (try? PrescriptionNumber(number).text) ?? number : number
    for nation in Nation.allCases {
      let registry = IndexEntries.registry(of: form, home: nation)
      let number = form == .paper ? try await storedSerial(number, in: nation, clock) : number
      let code = secrets.code(ofPrescription: number, system: form.system, registry: registry)
      let key = Keys.items(ofPrescription: code)
      claims.insert(RowAddress(registry, Keys.claim(ofPrescription: code)))
      let reply = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(key, options: clock.reading)
      }
      guard let stored = reply.value?.value else { continue }
      let entries = SharedRow(stored.bytes)?.entries ?? []
      let named = entries.compactMap { ResourceID($0.id, at: nation) }
      // To find nothing would say that the number was never used.
      guard !named.isEmpty else { throw .damaged("the row \(DamagedRow(key, of: nation)) cannot be read") }
      if named.count < entries.count { reportDamage(key, of: nation) }
      ids += named
    }
    if ids.isEmpty { try await requireNotArchived(claims, clock) }
    var items: [Found<R4.MedicationRequest>] = []
    for id in ids {
      let item = try await readIfSound(R4.MedicationRequest.self, id, includingHidden: true, mustExist: true, clock)
      if let item { items.append(item) }
    }
    if items.isEmpty, let id = ids.first {
      throw .damaged("a stored resource cannot be read", ["\(R4.MedicationRequest.type)/\(id)"])
    }
    return items
  }
}
