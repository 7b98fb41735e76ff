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
      // A claim row keeps the prescription number unique by reserving it for one owner. For a prescription that Quartet
      // issued, the owner is its first item. Imported items do not say which prescription they form, so they all use
      // the owner `NATION/import`, which lets them share a number.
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

  /// Returns the claim rows that may reserve an item's prescription number: one for the number as typed and, for a
  /// paper form, one for its normalised serial.
  package func claims(of item: R4.MedicationRequest) -> [RowAddress] {
    guard let group = item.group, let form = item.form else { return [] }
    let registry = Self.registry(of: form, home: home)
    let spellings = form == .paper ? [group.value, PrescriptionForm.normalised(serial: group.value)] : [group.value]
    return spellings.map { number in
      let code = secrets.code(ofPrescription: number, system: group.system, registry: registry)
      return RowAddress(registry, Keys.claim(ofPrescription: code))
    }
  }

  /// Returns the nation whose keyspace keeps a prescription number unique. The nations share the electronic service, so
  /// its numbers are all registered in England. A paper form is registered where it was signed.
  static func registry(of form: PrescriptionForm, home: Nation) -> Nation {
    switch form {
    case .electronic: .england
    case .paper: home
    }
  }
}

/// An item of a prescription as a pharmacy's list shows it.
public struct PrescriptionFound: Hashable, Sendable, Encodable {
  public var item: ResourceID
  /// When the item was issued. If the record has only a day, month or year, this is the start of that period. If it has
  /// no date, this is the start of 1970.
  public var issued: Instant
  public var status: PrescriptionStatus
  /// Whether ``issued`` is the exact time.
  public var isIssueKnown = true
  /// The recorded issue date if it is inexact, such as `2026-03`. Nil if the time is exact or missing.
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

  init?(told row: ListIndexRow) {
    guard let issued = Instant(reverseSortText: row.place),
      let status = row.json?["status"]?.string.flatMap({ PrescriptionStatus(rawValue: $0) })
    else { return nil }
    self.init(item: row.id, issued: issued, status: status)
  }
}

extension StoreContext {
  package func prescriptions(
    forPharmacy ods: String, issuedIn nation: Nation, limit: Int = .max
  ) async throws(EncounterError) -> [PrescriptionFound] {
    let ods = codeText(ods)
    guard Service.isCode(ods) else { throw .invalid("pharmacy", "the pharmacy must be a valid ODS code") }
    return try await list(
      PrescriptionFound.self, Keys.items(forPharmacy: ods), of: nation, limit: limit
    ).map(\.item)
  }

  package func prescriptions(forPharmacy ods: String, limit: Int = .max) async throws -> PartialAnswer<
    [PrescriptionFound]
  > {
    try await despiteSilence { store in
      var items: [PrescriptionFound] = []
      for nation in Nation.allCases {
        items += try await store.prescriptions(forPharmacy: ods, issuedIn: nation, limit: limit)
      }
      return Array(items.sorted { ($1.issued, $0.item) < ($0.issued, $1.item) }.prefix(limit))
    }
  }

  package func prescription(_ number: String, _ form: PrescriptionForm) async throws(EncounterError) -> [Found<
    R4.MedicationRequest
  >] {
    try await failingOnUnreportedCorruption { (store) async throws(EncounterError) in
      try await store.intactItems(ofPrescription: number, form)
    }
  }

  /// Given any spelling of a paper form's serial number, returns the spelling with which the prescription was issued.
  private func storedSerial(_ typed: String, in nation: Nation) async throws(EncounterError)
    -> String
  {
    let serial = PrescriptionForm.normalised(serial: typed)
    let codes = [typed, serial].map {
      secrets.code(ofPrescription: $0, system: PrescriptionForm.paper.system, registry: nation)
    }
    let keys = [Keys.items(ofPrescription: codes[0]), Keys.claim(ofPrescription: codes[1])]
    let rows: [KeyValue?]
    do throws(QuartetError) { rows = try await store(of: nation).get(keys, options: clock.reading).value } catch {
      // A custom role may not read the claim, and then finds a serial number only as it was issued.
      guard error.code == .unauthorised else { throw EncounterError(reading: error, from: nation) }
      return typed
    }
    guard rows[0] == nil else { return typed }
    guard let claim = ClaimRow(rows[1]?.value?.bytes ?? []), let owner = LocalReference(claim.owner) else {
      return serial
    }
    return try await bodies(owner.type, [owner.id], near: nation)[owner.id]?["groupIdentifier"]?["value"]?.string
      ?? serial
  }

  /// Distinguishes an unused prescription number from one whose items were archived or erased, and throws `archived`
  /// for the latter. Call it when no items were found.
  ///
  /// `claims` are the rows that reserve the number. Archiving keeps such a row, but replaces its owner with a
  /// placeholder. A row whose owner is still an item comes from an unfinished request, and is ignored.
  private func requireNotArchived(_ claims: Set<RowAddress>) async throws(EncounterError) {
    for address in claims {
      let row: KeyValue?
      do throws(EncounterError) {
        row = try await RecordReader(self).rows([address.key], of: address.nation)[0]
      } catch {
        // A custom role may lack permission to read the row. Ignore that error if the cluster has never archived
        // anything, so that roles need the extra permission only once there is an archive.
        guard error.code == .unauthorised, try await archiveWarnings(in: Nation.allCases).isEmpty
        else { throw error }
        continue
      }
      guard let claim = ClaimRow(row?.value?.bytes ?? []), LocalReference(claim.owner) == nil else { continue }
      if let call = keyPart(row?.json?["encounter"]?.string) { throw .archived(["\(R4.Encounter.type)/\(call)"]) }
      throw EncounterError(.archived, "the prescription with this number has been archived or erased")
    }
  }

  private func intactItems(ofPrescription number: String, _ form: PrescriptionForm) async throws(EncounterError)
    -> [Found<R4.MedicationRequest>]
  {
    try await requireOwnKeys()
    var ids: [ResourceID] = []
    var claims: Set<RowAddress> = []
    let number = form == .electronic ? (try? PrescriptionNumber(number).text) ?? number : number
    for nation in Nation.allCases {
      let registry = IndexEntries.registry(of: form, home: nation)
      let number = form == .paper ? try await storedSerial(number, in: nation) : number
      let code = secrets.code(ofPrescription: number, system: form.system, registry: registry)
      let key = Keys.items(ofPrescription: code)
      claims.insert(RowAddress(registry, Keys.claim(ofPrescription: code)))
      let reply = try await reading { () async throws(QuartetError) in
        try await store(of: nation).get(key, options: clock.reading)
      }
      guard let stored = reply.value?.value else { continue }
      let entries = SharedRow(stored.bytes)?.entries ?? []
      let named = entries.compactMap { ResourceID($0.id, at: nation) }
      // Throw for a corrupt index row, because an empty result would mean that the number was never used.
      guard !named.isEmpty else { throw .damaged("the row \(DamagedRow(key, of: nation)) cannot be read") }
      if named.count < entries.count { reportDamage(key, of: nation) }
      ids += named
    }
    if ids.isEmpty { try await requireNotArchived(claims) }
    var items: [Found<R4.MedicationRequest>] = []
    for id in ids {
      let item = try await readIfSound(R4.MedicationRequest.self, id, includingHidden: true, mustExist: true)
      if let item { items.append(item) }
    }
    if items.isEmpty, let id = ids.first {
      throw .damaged("a stored resource cannot be read", ["\(R4.MedicationRequest.type)/\(id)"])
    }
    return items
  }
}
