import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// Matches imported Electronic Prescription Service (EPS) items to stored items by their item number.
extension RecordFinder {
  typealias Matcher = PrescriptionItemMatcher

  /// Groups the resources that mention prescription items by patient. Patients must already have been assigned their
  /// records.
  private func owners(in order: [Int]) -> [Matcher.PatientPrescriptionGroup] {
    var owners: [Matcher.PatientPrescriptionGroup] = []
    var places: [String: Int] = [:]
    for node in order where catalogue.nodes[node].refusal == nil {
      guard let mention = catalogue.mentions[node] else { continue }
      let owner: Matcher.PatientPrescriptionGroup = owner(of: node, mention.subject)
      let record: String? = owner.record.map { "\($0.home ?? Self.fallbackNation)/\($0)" }
      let key: String = record ?? owner.numbers.first.map { ImportCatalogue.condition($0) } ?? "\(node)"
      let place: Int = places[key] ?? owners.count
      if place == owners.count { owners.append(owner) }
      places[key] = place
      owners[place].mentions.append((node, mention))
    }
    return owners
  }

  private func owner(of node: Int, _ subject: PatientReference?) -> Matcher.PatientPrescriptionGroup {
    if let target = catalogue.patient(of: node) {
      var owner: Matcher.PatientPrescriptionGroup = Matcher.PatientPrescriptionGroup(
        record: record(of: target, for: node), numbers: [])
      if case .node(let patient) = target { owner.numbers = identity(patient)?.numbers ?? [] }
      return owner
    }
    let record: ResourceID? = catalogue.condition(describingPatientOf: node).flatMap {
      ReferenceRewriter(catalogue).patient(with: $0, subject, from: catalogue.nodes[node].input)
    }
    let number: PatientNumber? = subject?.json["reference"] == nil ? subject?.number : nil
    return Matcher.PatientPrescriptionGroup(record: record, numbers: number.map { [$0] } ?? [])
  }

  /// For each imported prescription item, finds the stored items and the preceding imported item that have the same
  /// number.
  mutating func findItems(in order: [Int]) async throws(ImportError) {
    guard !catalogue.mentions.isEmpty else { return }
    itemOwners = owners(in: order)
    let matcher: Matcher = try await Matcher(encounters, options)
    let stored: [[Matcher.MatchableItem]] = try await queryInChunks(itemOwners, size: 1) {
      (part) async throws(EncounterError) in
      [try await matcher.items(of: part[0])]
    }
    let messages: Set<Int> = Set(catalogue.nodes.lazy.filter { $0.type == "MessageHeader" }.compactMap(\.bundle))
    for (owner, all) in zip(itemOwners, stored) {
      let items = Dictionary(grouping: all, by: \.number.value)
      let mentions = Dictionary(grouping: owner.mentions.filter { $1.stage != nil }, by: \.mention.numbers[0].value)
      for (node, mention) in owner.mentions where mention.stage != nil {
        let one: ImportCatalogue.ResourceNode = catalogue.nodes[node]
        // Skip items that may come from a Quartet export. They are matched by id alone, so that an export imports
        // completely even if two items share a number.
        if ResourceID(one.id)?.isMadeHere == true || mention.hasID && one.bundle == nil && one.source == 0 { continue }
        let number: PrescriptionItemNumber = mention.numbers[0]
        let copies: [Matcher.MatchableItem] = items[number.value, default: []].filter { $0.number.matches(number) }
        let versions: [Int] = mentions[number.value, default: []].filter { $1.numbers[0].matches(number) }.map(\.node)
        if !copies.isEmpty { storedItems[node] = copies }
        catalogue.nodes[node].holder = versions.prefix { $0 != node }.last
        if copies.isEmpty, one.bundle.map(messages.contains) == true,
          versions.allSatisfy({ catalogue.mentions[$0]?.stage != .open })
        {
          unmatched.append(node)
        }
      }
    }
  }

  /// Assigns a prescription item to the record with the same item number. Returns false if the caller should match it
  /// by id instead.
  /// - Parameter own: the record that the item's id maps to, if any.
  mutating func assignByItemNumber(_ node: Int, own: ResourceID?) -> Bool {
    guard let stage = catalogue.mentions[node]?.stage else { return false }
    let one: ImportCatalogue.ResourceNode = catalogue.nodes[node]
    var copies: [Matcher.MatchableItem] = storedItems[node] ?? []
    // Two stored items can have this number, because earlier releases stored a cancellation as a second item. If the
    // imported message ends the item, apply it to the stored item that is still open.
    if stage != .open, copies.contains(where: { $0.stage == .open }) { copies.removeAll { $0.stage != .open } }
    let stored: Matcher.MatchableItem? =
      copies.first { $0.record == own } ?? copies.first { $0.content == one.content } ?? copies.first
    var earlier: Int? = one.holder
    while let other = earlier, catalogue.nodes[other].record == nil { earlier = catalogue.nodes[other].holder }
    guard let record = stored?.record ?? earlier.flatMap({ catalogue.nodes[$0].record }), record != own else {
      return false
    }
    catalogue.nodes[node].record = record
    catalogue.nodes[node].isThere = stored != nil
    catalogue.nodes[node].isIDTaken = own != nil || one.first.map { catalogue.nodes[$0].record != record } == true
    let known = earlier.map { catalogue.nodes[$0].content } ?? stored?.content
    // Skip the write (`isSettled`) if this is a resent prescription message. A resent item has the same content as the
    // earlier copy, apart from its references.
    catalogue.nodes[node].isSettled =
      one.isPlaceholder && one.content == known
    return true
  }

  /// Marks open prescription items as dispensed where a dispense refers to them, and returns the warnings about items.
  /// Call it after everything is stored.
  func completeItems(_ writer: ImportWriter) async throws(ImportError) -> [Matcher.ItemWarning] {
    guard !itemOwners.isEmpty else { return [] }
    let matcher: Matcher = try await Matcher(encounters, options)
    let reason: String =
      "this resource ends a prescription item, but the patient has no prescription item with this number. "
      + "The resource was stored, but nothing was stopped"
    let notes: [Matcher.ItemWarning] = try await queryInChunks(itemOwners, size: 1) {
      (part) async throws(EncounterError) in
      try await matcher.complete(part[0], writer)
    }
    return unmatched.map { Matcher.ItemWarning(node: $0, code: "noItem", reason: reason) } + notes
  }
}
