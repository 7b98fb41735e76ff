import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// Decides which record a patient of the import belongs to. `PersonIdentity` says who is the same person.
extension RecordFinder {
  func identity(_ node: Int) -> PersonIdentity? { catalogue.nodes[node].person.map { catalogue.people[$0] } }

  private func successor(of node: Int) -> Catalogue.Target? {
    catalogue.targets(of: node).first { $0.role == .successor }?.target
  }

  mutating func decidePatient(
    _ node: Int, _ known: [Known], isMapped: Bool, _ people: [PersonOnRecord]
  ) async throws(ImportError) {
    guard let person = identity(node) else { return }
    if let same = same(node, known) { return try await take(node, same) }
    // Without a source, each nation may have a record with the same id.
    let home = home(of: node) ?? Self.lastResort
    if let other = known.first(where: { isMapped || !mayBeRenamed(node) && $0.record.home == home }) {
      let earlier = PersonIdentity(patient: other.stored.body, at: now)
      if let obstacle = person.obstacle(toReplacing: earlier) {
        if !isMapped { catalogue.nodes[node].disputed = other.record }
        var reason = "the record under this id has \(obstacle): it is another person's, and stays"
        if !isMapped { reason += "; of another supplier's file say --source" }
        if person.difference(from: earlier) == .number {
          reason += ". If the stored number is wrong, run 'quartet patient correct-number \(other.record) NUMBER' first"
        }
        return refuse(node, "anothersRecord", reason)
      }
    }
    // A record that its source has replaced stays a record of its own, so that its link is kept.
    guard successor(of: node) == nil else { return takeNew(node, isFree: known.isEmpty) }
    var others = people.map { Other(record: $0.record, identity: $0.identity) }
    for holder in person.numbers.compactMap({ holders[$0] }) {
      guard let record = catalogue.nodes[holder].record, let identity = identity(holder) else { continue }
      others.append(Other(record: record, identity: identity, node: holder))
    }
    let joinable = others.filter { $0.identity.isActive && !areKeptApart(node, person, $0) }
    if let match = joinable.first(where: { person.doubt(thatItIs: $0.identity) == nil }) {
      return link(node, to: match)
    }
    if let other = joinable.last, let doubt = person.doubt(thatItIs: other.identity) {
      contested.formUnion(person.numbers.map { Catalogue.condition($0) })
      let place = other.node.map { "in this import already, at \(catalogue.place(of: $0).short)" }
      return refuse(
        node, "anotherPerson",
        "its number is \(place ?? "on record already, with Patient/\(other.record)"), and \(doubt): correct the one that is wrong"
      )
    }
    if let other = others.first(where: { !isExported(node) || $0.identity.isActive && person.isActive }) {
      sharing.append((node, other.record))
    }
    takeNew(node, isFree: known.isEmpty)
  }

  /// Somebody who has one of a patient's numbers.
  private struct Other {
    var record: ResourceID
    var identity: PersonIdentity
    /// Nil if the person is on record.
    var node: Int?
  }

  private func isExported(_ node: Int) -> Bool { ResourceID(catalogue.nodes[node].id)?.isMadeHere ?? false }

  /// Whether both are in an export of Quartet. That store had them as two records, and an export imports whole.
  private func areKeptApart(_ node: Int, _ person: PersonIdentity, _ other: Other) -> Bool {
    guard catalogue.nodes[node].source == 0,
      let listed = catalogue.knownName(R4.Patient.type, other.record.text, of: 0).flatMap({ catalogue.names[$0].node }),
      isExported(node) || isExported(listed)
    else { return false }
    return !person.isActive || person.verified.isDisjoint(with: other.identity.verified)
  }

  /// Among the records under a patient's id, the one of the same person.
  func same(_ node: Int, _ known: [Known]) -> Known? {
    guard let person = identity(node) else { return nil }
    return known.first { one in
      let other = PersonIdentity(patient: one.stored.body, at: now)
      // The id proves nothing if only one of the two came with a source.
      guard one.isMeant || !mayBeRenamed(node) else { return person.isCertainly(other) }
      return person.obstacle(toReplacing: other) == nil
    }
  }

  /// Uses the record that an id means, or the one that it was merged into.
  private mutating func take(_ node: Int, _ known: Known) async throws(ImportError) {
    var record = known.record
    if let patient = R4.Patient(json: known.stored.body), patient.replacedBy != nil {
      let (encounters, timeout) = (encounters, options.timeout)
      let active = try await ask([record]) { (part) async throws(EncounterError) in
        [try await encounters.active(part[0], timeout: timeout)]
      }
      record = (active.first ?? nil) ?? record
    }
    let marks = [known.stored.body, known.stored.first].map { References.mark(of: $0, isLinked: false) }
    let content = catalogue.nodes[node].content
    catalogue.nodes[node].record = record
    if record != known.record {
      catalogue.nodes[node].mergedRecord = known.record
      catalogue.nodes[node].isSettled = marks.contains(content)
    }
    // A message contains a copy of the patient. The copy is not a new version of the record.
    let isCopy = catalogue.nodes[node].isPlaceholder && marks[0] != content
    catalogue.nodes[node].isLinked = record != known.record || !isOwn(node, record) || isCopy
    catalogue.nodes[node].isThere = true
    hold(node)
  }

  private mutating func link(_ node: Int, to other: Other) {
    catalogue.nodes[node].record = other.record
    catalogue.nodes[node].holder = other.node
    catalogue.nodes[node].isLinked = true
    catalogue.nodes[node].isThere = true
    hold(node)
  }

  mutating func hold(_ node: Int) {
    // The facts of a merged record do not speak for the one that stayed.
    guard let person = identity(node), successor(of: node) == nil, catalogue.nodes[node].mergedRecord == nil else {
      return
    }
    for number in person.numbers where holders[number] == nil { holders[number] = node }
  }

  // MARK: Merges

  /// Refuses patients who are replaced by each other, because none of them would be active.
  mutating func refuseCircles(among patients: [Int]) {
    var walks: [Int: Int] = [:]
    for first in patients {
      var node = first
      while walks[node] == nil, case .node(let next)? = successor(of: node) {
        walks[node] = first
        node = next
      }
      if walks[node] == first {
        refuse(node, "circle", "its link 'replaced-by' leads back to it: say which record stays")
      }
    }
  }

  /// A source may replace a record by one that is the same record here. That record must stay active.
  mutating func settleMergesIntoThemselves(among patients: [Int]) {
    for node in patients where catalogue.nodes[node].isThere {
      guard let target = successor(of: node), catalogue.record(of: target) == catalogue.nodes[node].record else {
        continue
      }
      catalogue.nodes[node].isLinked = true
      catalogue.nodes[node].isSettled = true
    }
  }
}
