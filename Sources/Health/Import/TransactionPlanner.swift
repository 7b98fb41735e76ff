import QuartetBase
import QuartetClient
package import QuartetEncounters
import QuartetIdentifiers
package import QuartetJSON

/// Plans the writes of a FHIR transaction, matching resources to records by the same rules as a bulk import. It stores
/// no resources itself. The planned writes must all be in one nation, so that they are atomic.
package struct TransactionPlanner {
  private let entries: [FHIRTransactionEntry]
  private let uris: [Set<String>]
  private let request: Request
  private let sender: ResourceSender
  private var links: ReferenceRewriter = ReferenceRewriter(ImportCatalogue())
  private var inputs: [(resource: JSONValue, context: ReferenceContext)] = []

  /// - Parameters:
  ///   - base: the server's own address.
  ///   - store: accesses the cluster with the caller's permissions.
  ///   - directory: accesses the cluster with the server's permissions, to translate the sender's ids.
  package init(
    _ entries: [FHIRTransactionEntry], of request: Request, base: String, store: StoreContext,
    directory: StoreContext
  ) async throws(EncounterError) {
    self.entries = entries
    uris = entries.map { Set(ReferenceScanner.uris(in: $0.resource)) }
    self.request = request
    sender = ResourceSender(software: request.agent.software)
    var options: ImportOptions = ImportOptions()
    options.timeout = request.deadline / 2
    options.patience = .zero

    var survey: ImportScanner = ImportScanner(options, at: request.at, report: ImportReport()) { _ in }
    let given: [ImportEntry] = entries.indices.map(importEntry)
    inputs = Array(zip(given.map(\.resource), survey.take(given, from: sender, base: base)))
    var catalogue: ImportCatalogue = survey.end()
    for node in entries.indices {
      for url in attachments(of: node) {
        _ = catalogue.reference(["reference": .string(url)], .other, inputs[node].context)
      }
    }
    guard catalogue.names.count(where: { $0.node == nil }) <= ResourcesBySenderID.namesMax else {
      throw ResourcesBySenderID.tooMany
    }
    let order: [Int] = catalogue.setLevels()
    var finder: RecordFinder = RecordFinder(store, options, catalogue, at: request.at)
    finder.namedRecords = entries.map { $0.match?.record }
    finder.unnamedNodes = Set(entries.indices.filter { entries[$0].name?.isIdentifier != false })
    do {
      try await finder.findNames(of: sender, in: directory)
      try await finder.find(in: order)
    } catch {
      guard case .encounters(let cause) = error else { throw EncounterError(.unavailable, "\(error)") }
      throw cause
    }
    links.catalogue = finder.end()
    links.serverBase = base
    try requireNoRefusal()
    // The finder takes an archived resource for a new one. Keep its id, so that it is not stored a second time.
    for (node, entry) in entries.enumerated() where entry.matchesArchived {
      links.catalogue.nodes[node].record = entry.match?.record
      links.catalogue.nodes[node].isThere = true
    }
  }

  private func importEntry(_ place: Int) -> ImportEntry {
    let sent: FHIRTransactionEntry = entries[place]
    var entry: ImportEntry = ImportEntry(sent.resource, ImportPlace(source: "", line: 1, entry: ""), 1, number: place)
    entry.fullURL = sent.fullURL
    entry.assignedID = sent.name.flatMap { $0.isIdentifier ? nil : $0.id } ?? "\(request.id)-\(place)"
    // Remove the resource's id if it looks like one that Quartet generated. The import code would take such an id to
    // mean that the resource comes from a Quartet export, and would trust it.
    if ResourceID(sent.resource["id"]?.string ?? "")?.isMadeHere == true { entry.resource.setMember("id", to: nil) }
    return entry
  }

  private func requireNoRefusal() throws(EncounterError) {
    for node in entries.indices {
      guard let issue = links.catalogue.refusal(of: node)?.issues.first, issue.code != ImportCatalogue.referredCode
      else {
        continue
      }
      // Reword the import's messages, because they recommend command-line flags that a FHIR client does not have.
      let (code, reason): (EncounterError.Code, String) =
        switch issue.code {
        case "unknownRecord": (.notFound, "the referenced \(unknownType(referredToBy: node)) is unknown")
        case "ambiguous": (.invalid, "a reference matches several resources: use the fullUrl or id of the intended one")
        case "anothersRecord" where entries[node].match.map { !$0.isOwn && !$0.isByStoreID } == true:
          (
            .anothersRecord,
            "your id leads to a shared record, which seems to be another person's. If only the national number differs, "
              + "send the record's, or correct it with $correctNumber. If you chose the wrong person, send this patient "
              + "under a new id, and move your visits with $linkPatient"
          )
        case "anothersRecord":
          (
            .anothersRecord,
            "the stored patient seems to be another person: read the record. If only the national number differs, send "
              + "the record's, or correct it with $correctNumber. Correct a name and a date of birth in two requests. If "
              + "you have reused an id, send this patient under a new id"
          )
        case "anotherPerson": (.anothersRecord, issue.reason)
        default: (.invalid, issue.reason)
        }
      throw EncounterError(code, (entries.count > 1 ? "entry \(node): " : "") + reason, path: issue.path)
    }
  }

  private func unknownType(referredToBy node: Int) -> String {
    unknownTypes(referredToBy: node).first ?? R4.Patient.type
  }

  /// The types of an entry's unresolved references to the sender's own resources.
  private func unknownTypes(referredToBy node: Int) -> [String] {
    links.catalogue.targets(of: node).compactMap { role, target in
      guard role != .described, case .name(let place) = target, case let name = links.catalogue.names[place],
        name.found == .unknown, name.source == inputs[node].context.source
      else { return nil }
      return name.type
    }
  }

  /// Returns an entry's relative attachment URLs, such as `Binary/1`. They use the sender's ids, so they must be
  /// rewritten like references. Otherwise another caller would take `Binary/1` to mean its own resource with that id.
  private func attachments(of node: Int) -> [String] {
    uris[node].filter { if case .relative = ParsedFHIRReference($0) { true } else { false } }
  }

  // MARK: The operation

  /// Builds the operation that stores the transaction.
  /// - Parameter sent: the request's content, which distinguishes a retry from a different request with the same id.
  package mutating func operation(for sent: [JSONValue], secrets: IndexKeys) throws(EncounterError) -> ReceiveResources
  {
    let nation: Nation = try home()
    var renamed: [String: ResourceID] = [:]
    for node in entries.indices where action(of: node) == .create {
      let name: SourceID = sender.name(entries[node].type, id: "\(request.id) \(node)")
      renamed[reference(to: node)] = secrets.recordID(for: name, home: nation)
    }
    for node in entries.indices {
      links.catalogue.nodes[node].record = renamed[reference(to: node)] ?? record(of: node)
    }

    var operation: ReceiveResources = ReceiveResources(sent, from: sender, at: nation)
    for (node, given) in entries.enumerated() {
      var entry: ReceiveResources.Entry = ReceiveResources.Entry(action(of: node), record(of: node), body(of: node))
      // A transaction writes to one nation only, so skip an entry whose resource is stored in another. No change is
      // lost: if the entry had changed that resource, `home()` would have chosen its nation or thrown.
      if entry.record.home != nation { entry.action = .keep }
      if entry.action != .keep {
        guard !operation.entries.contains(where: { $0.action != .keep && $0.reference == entry.reference }) else {
          throw EncounterError(
            .invalid, "entry \(node) writes the same resource as an earlier entry: send only one of them")
        }
        // Leave out the warning about dangling references, because the loop below names their types.
        operation.warnings += Set(links.notes.filter { $0.code != "danglingReference" }.map(\.reason)).sorted().map {
          EncounterWarning(.unresolved, $0, about: [entry.reference])
        }
      }
      let unsent: [String] = ReferenceScanner.unsentAttachments(in: entry.json).map { _ in "Binary" }
      for type in Set(unknownTypes(referredToBy: node) + unsent).sorted() where entry.action != .keep {
        let text: String =
          "this resource refers to an unknown \(type): store the \(type), then resend this resource to link them"
        operation.warnings.append(EncounterWarning(.unresolved, text, about: [entry.reference]))
      }
      if given.isIdentifierOfOperation, given.type == R4.Patient.type, entry.action == .create {
        let text: String = "an operation made another record with this identifier: search by it, and use $mergePatients"
        operation.warnings.append(EncounterWarning(.possibleRecord, text, about: [entry.reference]))
      }
      if links.catalogue.nodes[node].hasFormerNumber {
        let text: String = "the patient's national number has been corrected: read the record, and take its number over"
        operation.warnings.append(EncounterWarning(.contradiction, text, about: [entry.reference]))
      }
      entry.isPut = given.replaces
      if given.match == nil { entry.newName = given.name.map { ($0, given.seen) } }
      entry.expectedVersion = given.expectedVersion
      operation.entries.append(entry)
    }
    return operation
  }

  private func record(of node: Int) -> ResourceID {
    guard let record = links.catalogue.nodes[node].record else { preconditionFailure("an entry has no record") }
    return record
  }

  private func reference(to node: Int) -> String { "\(entries[node].type)/\(record(of: node))" }

  private mutating func body(of node: Int) -> JSONValue {
    var targets: [String: String] = [:]
    for (other, entry) in entries.enumerated() {
      if let url = entry.fullURL { targets[url] = reference(to: other) }
    }
    for url in attachments(of: node) {
      targets[url] = links.text(for: ["reference": .string(url)], url, inputs[node].context)
    }
    let owner: ResourceID? = entries[node].type == "Binary" ? patient(ofBinary: node) : nil
    var resource: JSONValue = links.stored(inputs[node].resource, as: record(of: node), inputs[node].context)
      .replacingReferences(targets)
    if let owner, PatientReference(in: resource) == nil {
      resource.setMember("securityContext", to: ["reference": .string("\(R4.Patient.type)/\(owner)")])
    }
    return resource
  }

  /// Returns the patient of the first entry that has the Binary as an attachment.
  private func patient(ofBinary binary: Int) -> ResourceID? {
    let names: [String?] = [entries[binary].fullURL, entries[binary].resource["id"]?.string.map { "Binary/\($0)" }]
    guard let node = uris.firstIndex(where: { $0.contains(where: names.contains) }) else { return nil }
    if entries[node].type == R4.Patient.type { return record(of: node) }
    let subject = links.catalogue.targets(of: node).first { [.patient, .described].contains($0.role) }
    return subject.flatMap { links.catalogue.record(of: $0.target) }
  }

  private func action(of node: Int) -> ReceiveResources.Entry.Action {
    let entry: FHIRTransactionEntry = entries[node]
    guard links.catalogue.nodes[node].isThere else { return .create }
    guard !entry.isConditionalCreate, !links.catalogue.nodes[node].hasFormerNumber else { return .keep }
    guard entry.type == R4.Patient.type, entry.expectedVersion == nil else { return .replace }
    // The patient has a record, but it was not found by one of the sender's own ids. Replace it only for a conditional
    // PUT by NHS, CHI or H&C number, which has no `name`. `ReceiveResources` checks later whether the sender is allowed
    // to replace that record.
    guard let match = entry.match else {
      return entry.replaces && entry.name == nil && links.catalogue.nodes[node].holder == nil ? .replace : .keep
    }
    return match.isOwn && match.record == record(of: node) ? .replace : .keep
  }

  /// Returns the nation that the transaction writes to, and throws if there are several. Unchanged resources, such as
  /// resent staff and organisations, may be in another nation.
  private mutating func home() throws(EncounterError) -> Nation {
    let new: [Int] = entries.indices.filter { action(of: $0) == .create }
    // For each nation, the first entry that must be written there.
    var homes: [Nation: Int] = [:]
    let isTagged: Bool = new.contains { HomeNationDetector.taggedHome(of: entries[$0].resource) != nil }
    for node in new {
      guard let home = isTagged ? HomeNationDetector.taggedHome(of: entries[node].resource) : home(ofNew: node) else {
        continue
      }
      homes[home] = homes[home] ?? node
    }
    let replaced: [Int] = entries.indices.filter { action(of: $0) == .replace && !entries[$0].matchesArchived }
    for node in replaced where !isUnchanged(node) {
      let home: Nation = record(of: node).home ?? .england
      homes[home] = homes[home] ?? node
    }
    guard homes.count <= 1 else {
      let names: String = homes.keys.map(\.description).sorted().joined(separator: " and ")
      let examples: String = homes.map { "entry \($1) is for \($0)" }.sorted().joined(separator: ", ")
      throw EncounterError(
        .invalid,
        "the transaction would write in \(names), but a transaction is atomic only within one nation: "
          + "send a separate one for each nation (\(examples))",
        path: "Bundle.entry")
    }
    if let home = homes.keys.first { return home }
    // No content changes, so prefer a nation in which an entry gains a newer time or a resolved reference.
    let refreshed: [Int] = replaced.filter {
      entries[$0].match?.json?.withSortedMembers != body(of: $0).withSortedMembers
    }
    let personal: Int? = refreshed.first { PatientReference(in: entries[$0].resource) != nil }
    return record(of: personal ?? refreshed.first ?? 0).home ?? .england
  }

  /// Returns true if the entry has the content that is stored. For a resource that is about no patient, that includes a
  /// reference whose target has arrived only since.
  private mutating func isUnchanged(_ node: Int) -> Bool {
    guard let match = entries[node].match, let stored = match.json else { return false }
    if let record = R4.Patient(json: stored), let sent = R4.Patient(json: body(of: node)) {
      return match.isOwn && stored.hasSameContent(as: sent.keepingAdditions(of: record).json)
    }
    guard PatientReference(in: stored) == nil else {
      return match.isOwn && stored.hasSameContent(as: body(of: node))
    }
    var targets: [String: String] = [:]
    for text in stored.references where text.hasPrefix(SourceID.base) {
      targets[text] = links.text(for: ["reference": .string(text)], text, inputs[node].context)
    }
    return stored.replacingReferences(targets).hasSameContent(as: body(of: node))
  }

  /// The nation that a new resource must be stored in, or nil if it can go wherever the other entries go.
  private func home(ofNew node: Int) -> Nation? {
    let catalogue: ImportCatalogue = links.catalogue
    if let home = catalogue.nodes[node].statedHome { return home }
    for role in [ImportCatalogue.Reference.Role.encounter, .patient, .described] {
      for (_, target) in catalogue.targets(of: node).filter({ $0.role == role }) {
        if case .node(let other) = target, !catalogue.nodes[other].isThere { return nil }
        if let home = catalogue.record(of: target)?.home { return home }
      }
    }
    return nil
  }
}
