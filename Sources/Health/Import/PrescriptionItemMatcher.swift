import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// The Electronic Prescription Service (EPS) item numbers in an imported MedicationRequest or MedicationDispense.
struct PrescriptionItemInfo: Sendable {
  let numbers: [PrescriptionItemNumber]
  /// The prescription item's stage in its life cycle. Nil for a dispense.
  let stage: PrescriptionItemStage?
  /// The reference to the patient, if it gives an NHS, CHI or H&C number rather than a record's id.
  let subject: PatientReference?
  let hasID: Bool

  init?(_ resource: JSONValue) {
    let own: PrescriptionItemNumber? = PrescriptionItemNumber(ofItem: resource)
    numbers = own.map { [$0] } ?? PrescriptionItemNumber.all(inDispense: resource)
    guard !numbers.isEmpty else { return nil }
    stage = own == nil ? nil : PrescriptionItemStage(of: resource)
    subject = PatientReference(in: resource).flatMap { $0.number == nil ? nil : $0 }
    hasID = resource["id"] != nil
  }
}

/// Matches Electronic Prescription Service (EPS) messages to stored prescription items. It searches only the patient's
/// own record, so it cannot match another patient's item.
struct PrescriptionItemMatcher: Sendable {
  /// A patient, with the imported resources that mention that patient's prescription items.
  struct PatientPrescriptionGroup: Sendable {
    var record: ResourceID?
    var numbers: [PatientNumber]
    var mentions: [(node: Int, mention: PrescriptionItemInfo)] = []
  }

  struct MatchableItem: Sendable {
    var record: ResourceID
    var number: PrescriptionItemNumber
    var stage: PrescriptionItemStage
    /// A hash of the item without its references, comparable to ``ImportCatalogue/Node/content``.
    var content: Int
  }

  struct ItemWarning: Sendable {
    var node: Int
    var code: String
    var reason: String
  }

  private let store: StoreContext
  private let timeout: Interval

  /// Creates a matcher. It first checks which nations have no quorum, and later uses stale reads for those, as the id
  /// lookup does.
  init(_ encounters: StoreContext, _ options: ImportOptions) async throws(ImportError) {
    let silent: [Nation]
    do throws(EncounterError) {
      silent = try await options.retryingWhileUnavailable { () async throws(EncounterError) in
        try await encounters.silentNations(within: options.timeout)
      }
    } catch {
      throw .encounters(error)
    }
    store = encounters.readingStale(silent)
    timeout = options.timeout
  }

  func items(of owner: PatientPrescriptionGroup) async throws(EncounterError) -> [MatchableItem] {
    try await filed(R4.MedicationRequest.type, owner).compactMap { (one: StoredJSON) -> MatchableItem? in
      guard let number = PrescriptionItemNumber(ofItem: one.json), let record = ResourceID(one.id.text, at: one.nation)
      else {
        return nil
      }
      let content: Int = ReferenceScanner.mark(of: one.json, isLinked: false)
      return MatchableItem(record: record, number: number, stage: PrescriptionItemStage(of: one.json), content: content)
    }
  }

  private func filed(_ type: String, _ owner: PatientPrescriptionGroup) async throws(EncounterError) -> [StoredJSON] {
    try await store.allowingEachRead(timeout).filed(type, of: owner.record, numbers: owner.numbers)
  }

  /// Marks a patient's open prescription items as dispensed where a dispense refers to them, and returns warnings for
  /// the user. Call it after everything is stored, because an item and its dispense can arrive in either order.
  func complete(_ owner: PatientPrescriptionGroup, _ writer: ImportWriter) async throws(EncounterError)
    -> [ItemWarning]
  {
    let items = Dictionary(grouping: try await items(of: owner), by: \.number.value)
    var given: [String: [(number: PrescriptionItemNumber, dispense: ResourceID)]] = [:]
    for one in try await filed(R4.MedicationDispense.type, owner) where Self.isHandedOut(one.json) {
      for number in PrescriptionItemNumber.all(inDispense: one.json) {
        given[number.value, default: []].append((number, one.id))
      }
    }
    let notified = Dictionary(
      grouping: owner.mentions.filter { $0.mention.stage == nil }.flatMap(\.mention.numbers), by: \.value)
    var notes: [ItemWarning] = []
    var seen: Set<ResourceID> = []
    for (node, mention) in owner.mentions {
      func note(_ code: String, _ reason: String) { notes.append(ItemWarning(node: node, code: code, reason: reason)) }
      for number in mention.numbers {
        let copies: [MatchableItem] = items[number.value, default: []].filter { $0.number.matches(number) }
        if copies.isEmpty, mention.stage == nil {
          note("noItem", "the patient has no prescription item with this dispense's item number yet")
        }
        for item in copies where item.stage == .open && seen.insert(item.record).inserted {
          let about: String = "\(R4.MedicationRequest.type)/\(item.record)"
          if copies.contains(where: { $0.stage != .open }) {
            note(
              "notStopped",
              "\(about) was not stopped, although a copy with the same item number has ended: check whether to cancel it"
            )
          }
          guard let dispense = given[number.value]?.first(where: { $0.number.matches(item.number) })?.dispense else {
            continue
          }
          if let issue = try await writer.mark(item.record, dispensedBy: dispense) {
            note(issue.code, issue.reason)
          } else if !notified[number.value, default: []].contains(where: number.matches) {
            note(
              "dispensed", "\(about) is open, but was already dispensed: see \(R4.MedicationDispense.type)/\(dispense)")
          }
        }
      }
    }
    return notes
  }

  /// True if the medicine was handed out. In EPS the type code decides, not the status: 0001 means dispensed in full,
  /// and 0003 in part. A dispense that was entered in error does not count.
  private static func isHandedOut(_ dispense: JSONValue) -> Bool {
    let status: String? = dispense["status"]?.string
    let type: JSONValue? = dispense["type"]?["coding"]?.array?.first {
      $0["system"]?.string == "https://fhir.nhs.uk/CodeSystem/medicationdispense-type"
    }
    guard let code = type?["code"]?.string else { return status == "completed" }
    return status != "entered-in-error" && ["0001", "0003"].contains(code)
  }
}
