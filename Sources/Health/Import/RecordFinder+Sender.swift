import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Resolves a sender's ids and identifiers, for its FHIR transactions and for imports in its name.
extension RecordFinder {
  private func lookUp(_ names: [SourceID], of sender: ResourceSender, in directory: StoreContext)
    async throws(ImportError) -> [ResourcesBySenderID]
  {
    let timeout: Interval = options.timeout
    return try await queryInChunks(names) { (part) async throws(EncounterError) in
      try await directory.allowingEachRead(timeout).lookUp(part, of: sender, needsAllNations: true)
    }
  }

  /// Resolves references to resources outside the input. Ids that Quartet did not generate are looked up in this
  /// sender's namespace, whatever base URL they have. This stops a sender from looking up another system's ids by using
  /// that system's URL.
  mutating func findNames(of sender: ResourceSender, in directory: StoreContext) async throws(ImportError) {
    let given: Int = catalogue.source(named: sender.source)
    var asked: [Int] = []
    for place in catalogue.names.indices {
      let name: ImportCatalogue.SourceResourceName = catalogue.names[place]
      guard name.node == nil, name.source == 0 || catalogue.sendersSources.contains(name.source) else { continue }
      if let id = ResourceID(name.id), id.isMadeHere {
        catalogue.setFound(place, .record(id))
      } else {
        asked.append(place)
      }
    }
    for start in stride(from: 0, to: asked.count, by: Self.partSize * Self.partsMax) {
      let part: ArraySlice<Int> = asked[start...].prefix(Self.partSize * Self.partsMax)
      let names: [SourceID] = part.map { sender.name(catalogue.names[$0].type, id: catalogue.names[$0].id) }
      for (place, lookup) in zip(part, try await lookUp(names, of: sender, in: directory)) {
        let name: ImportCatalogue.SourceResourceName = catalogue.names[place]
        // The lookup also finds a resource whose Quartet id equals the referenced id (`isByStoreID`). Ignore such a match
        // if the reference is under the sender's own base URL, because it then means an id in the sender's system. Also
        // ignore it if it is the only match and the id is all digits: every supplier counts from 1, so it may be a
        // coincidence.
        let matches: [ResourcesBySenderID.Match] = lookup.matches.filter {
          !$0.isByStoreID || name.source == given && (!name.id.isBareNumber || lookup.matches.count > 1)
        }
        if matches.count == 1 { catalogue.setFound(place, .record(matches[0].survivor)) }
        if matches.count == 1, matches[0].isByStoreID { importedNames.insert(place) }
        guard matches.count > 1, name.type == R4.Patient.type else { continue }
        let reason: String =
          "a reference matches several patients: refer to the patient by the id that this server assigned"
        guard namedRecords == nil else { throw .encounters(EncounterError(.conflict, reason)) }
        catalogue.setFound(place, .unsafe(reason))
      }
    }
  }

  /// Rejects a new resource under a sender's own id whose patient or call is named only by an id that an import kept.
  /// The sender may mean somebody else who has that id in its own system, unless a number in the reference agrees.
  mutating func refuseImportedNames(in node: Int) {
    guard !importedNames.isEmpty, !unnamedNodes.contains(node), !catalogue.nodes[node].isPlaceholder else { return }
    let targets = catalogue.targets(of: node).filter { [.patient, .encounter].contains($0.role) }
    // A call must have the resource's patient, so only the first of the two needs to be certain.
    guard let (_, target) = targets.first, case .name(let name) = target, importedNames.contains(name),
      catalogue.numberedPatient(of: node) != catalogue.record(of: target)
    else { return }
    refuse(
      node, "anotherPerson",
      "the referenced \(catalogue.names[name].type) is not yours, but was imported under that id: send yours first. "
        + "If you mean the imported one, add the patient's number to the reference, or have its source adopted "
        + "with 'quartet fhir adopt'")
  }

  /// Returns the stored resource that each node's id or condition names, and rejects nodes for which that is ambiguous.
  mutating func records(of nodes: [Int], sentBy sender: ResourceSender) async throws(ImportError) -> [ResourceID?] {
    let named: [(node: Int, name: SourceID)] = nodes.compactMap { node in
      let name: SourceID? = catalogue.conditions[node, default: catalogue.sourceID(of: catalogue.nodes[node])]
      return name.map { (node, $0) }
    }
    var matches: [Int: [ResourcesBySenderID.Match]] = [:]
    for ((node, name), lookup) in zip(named, try await lookUp(named.map(\.name), of: sender, in: encounters)) {
      let ignoresWithdrawn: Bool = name.isIdentifier && !catalogue.nodes[node].isEnteredInError
      matches[node] = lookup.forWrite(of: name.type, isConditionalCreate: catalogue.nodes[node].isConditional).matches
        .filter { !ignoresWithdrawn || $0.json?.isEnteredInError != true }
    }
    let unmatched: [(node: Int, name: SourceID)] = named.filter { $1.isIdentifier && matches[$0]?.isEmpty == true }
    for (node, found) in try await matchesInRecords(unmatched, of: sender) { matches[node] = found }
    return nodes.map { node in
      guard let found = matches[node], let match = found.first else { return nil }
      if found.contains(where: \.isByStoreID) {
        refuse(
          node, "ambiguous",
          "a resource that is not the caller's was imported under this id: "
            + "run 'quartet fhir adopt' if its source is the caller's, or else give the caller's ids a prefix")
      } else if found.count > 1 {
        refuse(
          node, "ambiguous", "several stored resources have this id or identifier: withdraw or merge the duplicates")
      }
      catalogue.nodes[node].isSendersOwn = match.isOwn
      return match.record
    }
  }

  /// Rejects patients whom an earlier import stored with the same id under a source's name, because their whole history
  /// would be stored twice. An id that is the patient's number proves nothing, since many suppliers use it.
  mutating func refuseUnadopted(_ patients: [Int]) async throws(ImportError) {
    let new: [(node: Int, name: SourceID, record: ResourceID, person: PersonIdentity)] = patients.compactMap { node in
      let patient: ImportCatalogue.ResourceNode = catalogue.nodes[node]
      guard !patient.isMapped, !patient.isPlaceholder, catalogue.conditions[node] == nil,
        ResourceID(patient.id)?.holdsPatientNumber == false, let record = patient.record, let person = identity(node)
      else { return nil }
      return (node, catalogue.sourceID(of: patient), record, person)
    }
    let store: StoreContext = encounters
    let timeout: Interval = options.timeout
    let sources: [String?] = try await queryInChunks(new, size: 1) { (chunk) async throws(EncounterError) in
      let source: String? = try await store.allowingEachRead(timeout).importSource(
        using: chunk[0].name, in: chunk[0].record.home ?? .england
      ) {
        $0 == chunk[0].record || chunk[0].person.isCertainly(PersonIdentity(patient: $1))
      }
      return [source]
    }
    for case (let patient, let source?) in zip(new, sources) {
      refuse(
        patient.node, "importedBefore",
        "this patient was imported from '\(source)' with the same id. If that is the caller's history, run "
          + "'quartet fhir adopt' first. Otherwise have the caller PUT the patient first")
    }
  }

  private struct RecordPart: Hashable, Sendable {
    let patient: ResourceID
    let type: String
  }

  /// Looks conditions up in the records of stored patients, reading each type of a record once.
  private func matchesInRecords(_ wanted: [(node: Int, name: SourceID)], of sender: ResourceSender)
    async throws(ImportError) -> [(node: Int, matches: [ResourcesBySenderID.Match])]
  {
    var parts: [RecordPart: [(node: Int, name: SourceID)]] = [:]
    for (node, name) in wanted {
      guard
        let target = catalogue.targets(of: node).first(where: { [.patient, .described].contains($0.role) })?.target,
        let patient = catalogue.record(of: target)
      else { continue }
      if case .node(let other) = target, !catalogue.nodes[other].isThere { continue }
      parts[RecordPart(patient: patient, type: name.type), default: []].append((node, name))
    }
    let store: StoreContext = encounters
    let timeout: Interval = options.timeout
    return try await queryInChunks(Array(parts), size: 1) { (chunk) async throws(EncounterError) in
      let lookups: [SourceID: ResourcesBySenderID] = try await store.allowingEachRead(timeout).lookUp(
        chunk[0].key.type, inRecordOf: chunk[0].key.patient, for: sender)
      return chunk[0].value.map { ($0.node, lookups[$0.name]?.matches ?? []) }
    }
  }

  /// Returns true if a patient who was matched by number is to replace that record, as far as the sender may. That
  /// applies to a conditional update by number, and to a later version of `holder`, the input's first such patient.
  func isSendersUpdate(_ node: Int, of holder: Int?) -> Bool {
    let patient: ImportCatalogue.ResourceNode = catalogue.nodes[node]
    guard options.sender != nil, !patient.isConditional else { return false }
    if catalogue.conditions[node] == .some(nil) { return true }
    return holder.map { $0 == patient.first && !catalogue.nodes[$0].isLinked } == true
  }
}
