import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// Matches imported patients to patient records. `PersonIdentity` decides whether two patients are the same person.
extension RecordFinder {
  func identity(_ node: Int) -> PersonIdentity? { catalogue.nodes[node].person.map { catalogue.people[$0] } }

  private func successor(of node: Int) -> ImportCatalogue.ResolvedReference? {
    catalogue.targets(of: node).first { $0.role == .successor }?.target
  }

  mutating func decidePatient(
    _ node: Int, _ known: [CandidateRecord], isMapped: Bool, _ people: [StoredPerson]
  ) async throws(ImportError) {
    guard let person = identity(node) else { return }
    if let same = recordOfSamePerson(node, known) { return try await take(node, same) }
    if let corrected = known.first(where: { hasCorrectedNumber($0, of: person) }) {
      catalogue.nodes[node].hasFormerNumber = true
      try await take(node, corrected)
      catalogue.nodes[node].isLinked = true
      return
    }
    // No stored record with this id is the same person. Reject the imported patient if storing them would overwrite
    // somebody else's record. That can happen in two ways. An earlier import may have mapped the id to that record
    // (`isMapped`). Or the patient must keep their id, as in a file imported without `--source`, and that id is taken
    // in the nation where they would be stored. The same id in another nation is no conflict.
    let home = home(of: node) ?? Self.fallbackNation
    if let other = known.first(where: { isMapped || !mayBeRenamed(node) && $0.record.home == home }) {
      let earlier = PersonIdentity(patient: other.stored.body, at: now)
      if let obstacle = person.obstacle(toReplacing: earlier) {
        if !isMapped { catalogue.nodes[node].disputed = other.record }
        var reason =
          "the stored patient with this id has \(obstacle), and seems to be another person. "
          + "That record was not changed"
        if !isMapped { reason += "; if the file is from another supplier, use --source" }
        if person.difference(from: earlier) == .number {
          reason += ". If the stored number is wrong, run 'quartet patient correct-number \(other.record) NUMBER' first"
        }
        return refuse(node, "anothersRecord", reason)
      }
    }
    // A patient with a `replaced-by` link is a duplicate that the source system has merged into another. Give them a
    // record of their own, because matching them to an existing record by patient number would lose that link.
    guard successor(of: node) == nil else { return assignNewRecord(node, isFree: known.isEmpty) }
    var others = people.map { CandidatePatient(record: $0.record, identity: $0.identity) }
    for holder in person.numbers.compactMap({ holders[$0] }) {
      guard let record = catalogue.nodes[holder].record, let identity = identity(holder) else { continue }
      others.append(CandidatePatient(record: record, identity: identity, node: holder))
    }
    let joinable = others.filter { $0.identity.isActive && !areKeptApart(node, person, $0) }
    if let match = joinable.first(where: { person.doubt(thatItIs: $0.identity) == nil }) {
      return link(node, to: match)
    }
    if let other = joinable.last, let doubt = person.doubt(thatItIs: other.identity) {
      contested.formUnion(person.numbers.map { ImportCatalogue.condition($0) })
      let place = other.node.map { "the patient at \(catalogue.place(of: $0).short)" }
      return refuse(
        node, "anotherPerson",
        "this patient has the same patient number as \(place ?? "Patient/\(other.record)"), but \(doubt): "
          + "correct the record that is wrong. If the patient has two names, send both"
      )
    }
    if let other = others.first(where: { !isExported(node) || $0.identity.isActive && person.isActive }) {
      sharing.append((node, other.record))
    }
    assignNewRecord(node, isFree: known.isEmpty)
  }

  /// True if a sender still has the number with which its patient's record began, and which has since been corrected.
  private func hasCorrectedNumber(_ known: CandidateRecord, of person: PersonIdentity) -> Bool {
    let (first, current) = (
      PersonIdentity(patient: known.stored.first, at: now), PersonIdentity(patient: known.stored.body, at: now)
    )
    return catalogue.sender != nil && known.isMeant && person.isCertainly(first)
      && person.difference(from: current) == .number
  }

  /// A stored or imported patient who shares an NHS, CHI or H&C number with the patient being matched.
  private struct CandidatePatient {
    var record: ResourceID
    var identity: PersonIdentity
    /// The candidate's index in the catalogue, or nil for a patient who is already stored.
    var node: Int?
  }

  private func isExported(_ node: Int) -> Bool { ResourceID(catalogue.nodes[node].id)?.isMadeHere ?? false }

  /// True if two patients with the same NHS, CHI or H&C number must not be combined into one record. That is the case
  /// when the input is a Quartet export that contains both, because importing an export must reproduce all its records.
  /// The exception is an active patient whose number is verified in both records.
  private func areKeptApart(_ node: Int, _ person: PersonIdentity, _ other: CandidatePatient) -> Bool {
    guard catalogue.nodes[node].source == 0,
      let listed = catalogue.knownName(R4.Patient.type, other.record.text, of: 0).flatMap({ catalogue.names[$0].node }),
      isExported(node) || isExported(listed)
    else { return false }
    return !person.isActive || person.verified.isDisjoint(with: other.identity.verified)
  }

  /// Returns the record of the same person among the stored records that the patient's id may refer to.
  func recordOfSamePerson(_ node: Int, _ known: [CandidateRecord]) -> CandidateRecord? {
    guard let person = identity(node) else { return nil }
    return known.first { one in
      let other = PersonIdentity(patient: one.stored.body, at: now)
      // An id that is local to a source system or a bundle can equal a stored id by chance. Unless an earlier import
      // mapped the id to this record (`isMeant`), require that the personal details match beyond doubt.
      guard one.isMeant || !mayBeRenamed(node) else { return person.isCertainly(other) }
      return person.obstacle(toReplacing: other) == nil
    }
  }

  /// Assigns a patient to the record found by id or, if that record was merged, to the surviving record.
  private mutating func take(_ node: Int, _ known: CandidateRecord) async throws(ImportError) {
    var record = known.record
    if let patient = R4.Patient(json: known.stored.body), patient.replacedBy != nil {
      let (encounters, timeout) = (encounters, options.timeout)
      let active = try await queryInChunks([record]) { (part) async throws(EncounterError) in
        [try await encounters.within(timeout).active(part[0])]
      }
      record = (active.first ?? nil) ?? record
    }
    let marks = [known.stored.body, known.stored.first].map { ReferenceScanner.mark(of: $0, isLinked: false) }
    let content = catalogue.nodes[node].content
    catalogue.nodes[node].record = record
    if record != known.record {
      catalogue.nodes[node].mergedRecord = known.record
      catalogue.nodes[node].isSettled = marks.contains(content)
    }
    // A Patient whose id is valid only within its bundle merely repeats the person's details for that one message. If
    // those details differ from the stored record, use the record but do not overwrite it.
    let isCopy = catalogue.nodes[node].isPlaceholder && marks[0] != content
    catalogue.nodes[node].isLinked = record != known.record || !isOwn(node, record) || isCopy
    catalogue.nodes[node].isThere = true
    registerPatientNumbers(node)
  }

  private mutating func link(_ node: Int, to other: CandidatePatient) {
    catalogue.nodes[node].record = other.record
    catalogue.nodes[node].holder = other.node
    catalogue.nodes[node].isLinked = !isSendersUpdate(node, of: other.node)
    catalogue.nodes[node].isThere = true
    registerPatientNumbers(node)
  }

  mutating func registerPatientNumbers(_ node: Int) {
    // Remember this patient's numbers, so that later patients in the import can be matched to them. Skip a patient who
    // was replaced or merged, because their details may differ from those of the surviving record.
    guard let person = identity(node), successor(of: node) == nil, catalogue.nodes[node].mergedRecord == nil,
      !catalogue.nodes[node].hasFormerNumber
    else {
      return
    }
    for number in person.numbers where holders[number] == nil { holders[number] = node }
  }

  // MARK: Merges

  /// Rejects patients whose `replaced-by` links form a cycle, because none of them would stay active.
  mutating func refuseReplacementCycles(among patients: [Int]) {
    var walks: [Int: Int] = [:]
    for first in patients {
      var node = first
      while walks[node] == nil, case .node(let next)? = successor(of: node) {
        walks[node] = first
        node = next
      }
      if walks[node] == first {
        refuse(
          node, "circle",
          "the patients' 'replaced-by' links form a cycle: remove the link from the patient who should stay active")
      }
    }
  }

  /// Skips writing a patient whose `replaced-by` link resolves to the patient's own record. The source's two patients
  /// are one record in this cluster, and that record must stay active.
  mutating func skipSelfMerges(among patients: [Int]) {
    for node in patients where catalogue.nodes[node].isThere {
      guard let target = successor(of: node), catalogue.record(of: target) == catalogue.nodes[node].record else {
        continue
      }
      catalogue.nodes[node].isLinked = true
      catalogue.nodes[node].isSettled = true
    }
  }
}
