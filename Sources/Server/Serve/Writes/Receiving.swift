import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetIdentifiers
import QuartetImport
import QuartetJSON

/// Stores plain writes under the same rules as `quartet fhir import`, treating the caller as the source system.
extension FHIRWriter {
  /// Limits the attempts after losing a race to create a resource. Each retry finds what the other request has created.
  private static let attemptsMax: Int = 4

  func receive(_ writes: [PlainWrite]) async throws -> SaveResult {
    let entries: [FHIRTransactionEntry] = try Problem.forEach(of: writes) { write, _ in try sentEntry(write) }
    let names: [SourceID] = entries.compactMap(\.name)
    guard Set(names).count == names.count else {
      throw Problem.invalid("Bundle.entry.request", "two entries have the same id or condition: send one of them")
    }
    if let repeated = try await repeated(writes) { return repeated }
    var attempts: Int = 0
    while true {
      attempts += 1
      do {
        return try await attempt(writes, entries)
      } catch let error as EncounterError where error.code == .duplicate {
        guard attempts == Self.attemptsMax else { continue }
        guard error.rule != nil else {
          throw Problem.unavailable("concurrent requests are writing the same resources: retry")
        }
        var problem: Problem = Problem(error)
        if error.rule == 10 { problem.message += ". If both records belong to the same person, use $mergePatients" }
        throw problem
      } catch let problem as Problem where problem.status == .preconditionFailed {
        // The precondition may have failed because another server has just applied this same request. If so, return its
        // result.
        guard let repeated = try await repeated(writes) else { throw problem }
        return repeated
      }
    }
  }

  private func repeated(_ writes: [PlainWrite]) async throws -> SaveResult? {
    guard let nation = try await nationOfEarlierAttempt() else { return nil }
    let operation: ReceiveResources = ReceiveResources(writes.map(\.arguments), from: call.sender, at: nation)
    return try await saved(repeated: perform(operation, as: request))
  }

  func saved(repeated performed: Performed<Written>) async throws -> SaveResult {
    var saved: SaveResult = SaveResult(performed, isNew: performed.result.resources.map { _ in false })
    for (place, name) in saved.names.enumerated() where name.version == 1 && !saved.omitted.contains(place) {
      saved.isNew[place] = try await didCreate(name)
    }
    return saved
  }

  private func attempt(_ writes: [PlainWrite], _ given: [FHIRTransactionEntry]) async throws -> SaveResult {
    var lookups: ArraySlice<ResourcesBySenderID> = try await call.cluster.allowingEachRead(call.timeout / 2).lookUp(
      given.compactMap(\.name), of: call.sender, needsAllNations: true)[...]
    // An archived resource leaves nothing under its generated id, so take a missing one for archived if it can be.
    for (place, write) in zip(writes, given).filter({ $0.1.name != nil }).map(\.0).enumerated() where writes.count > 1 {
      guard lookups[place].matches.isEmpty, ArchivableResources.types.contains(write.type), let id = write.id,
        id.isMadeHere, let home = id.home, try await !store.within(call.timeout).archiveWarnings(in: [home]).isEmpty
      else { continue }
      lookups[place].matches = [ResourcesBySenderID.Match(id, isByStoreID: true)]
    }
    var entries: [FHIRTransactionEntry] = try Problem.forEach(of: writes) { write, place in
      try matching(given[place], write, given[place].name == nil ? nil : lookups.popFirst())
    }
    for (place, write) in writes.enumerated() where write.isPut && write.ifMatch == nil {
      guard let match = entries[place].match, match.hasSendersID else { continue }
      entries[place].expectedVersion = try await versionRead(in: write.resource, of: match.record)
    }
    return try await Self.refusingMissingReferences {
      var operation: ReceiveResources = try await plan(writes, entries)
      if try await matchInRecords(&entries, operation) { operation = try await plan(writes, entries) }
      try await requireConsistentIdentifiers(in: operation.entries.map(\.json))
      for (place, entry) in operation.entries.enumerated() {
        // A new id is free even if its patient's national number leads to somebody else's record.
        if entry.action != .create, writes[place].id == nil { try writes[place].allowExisting(entry.record) }
        if writes[place].hasInvalidNumberInCondition {
          let text: String =
            "the patient number in the create condition is invalid, "
            + "so the number in the Patient resource was used to search for an existing record"
          operation.warnings.append(EncounterWarning(.doubtfulCode, text, about: [entry.reference]))
        }
      }
      operation.warnings += operation.entries.compactMap(PlainWriteRules.warning)
      operation.warnings += await call.cluster.allowingEachRead(call.timeout / 8).warningsOfImportedDuplicates(
        among: operation.entries)
      var request: Request = request
      request.isDivisible = true
      let performed: Performed<Written> = try await perform(operation, as: request)
      guard !performed.isRepeat else { return try await saved(repeated: performed) }
      try await logChange(of: operation.patients.dropFirst(), in: performed.nation)
      return SaveResult(performed, isNew: operation.entries.map { $0.action == .create })
    }
  }

  private func plan(_ writes: [PlainWrite], _ entries: [FHIRTransactionEntry]) async throws -> ReceiveResources {
    var planner: TransactionPlanner = try await TransactionPlanner(
      entries, of: request, base: call.base, store: store, directory: call.cluster)
    return try planner.operation(for: writes.map(\.arguments), secrets: store.secrets)
  }

  /// Makes a second search for conditional writes (`identifier=SYSTEM|VALUE`) that matched nothing that this caller has
  /// stored. It looks in the patient's whole record, updates `entries`, and returns true if it found any match.
  private func matchInRecords(_ entries: inout [FHIRTransactionEntry], _ planned: ReceiveResources) async throws -> Bool
  {
    let new: Set<ResourceID> = Set(planned.entries.filter { $0.action == .create }.map(\.record))
    let wanted: [Int] = entries.indices.filter {
      entries[$0].name?.isIdentifier == true && planned.entries[$0].action == .create
    }
    var hasFound: Bool = false
    for (patient, places) in Dictionary(
      grouping: wanted, by: { PatientReference(in: planned.entries[$0].json)?.record })
    {
      guard let patient, !new.contains(patient) else { continue }
      for (type, places) in Dictionary(grouping: places, by: { entries[$0].type }) {
        let lookups: [SourceID: ResourcesBySenderID] = try await store.allowingEachRead(call.timeout).lookUp(
          type, inRecordOf: locate(R4.Patient.type, patient), for: call.sender)
        for place in places {
          entries[place].match = try entries[place].name.flatMap { lookups[$0] }?.onlyMatch(of: type)
          if entries[place].match != nil { hasFound = true }
        }
      }
    }
    return hasFound
  }

  /// Throws if a subject is contradictory: its `reference` points to one patient, but its `identifier` is one that the
  /// caller has assigned to a different patient.
  func requireConsistentIdentifiers(in resources: [JSONValue]) async throws {
    let sent: Set<SourceID> = Set(resources.flatMap(call.sender.names))
    var subjects: [SourceID: Set<ResourceID>] = [:]
    for subject in resources.compactMap({ PatientReference(in: $0) }) {
      guard let record = subject.record, let name = call.sender.name(ofSubject: subject.json), !sent.contains(name)
      else { continue }
      subjects[name, default: []].insert(record)
    }
    let names: [SourceID] = Array(subjects.keys)
    for (name, lookup) in zip(names, try await call.lookUp(names).map(\.ofPlainWrites)) where !lookup.matches.isEmpty {
      for record in (subjects[name] ?? []).subtracting(lookup.matches.map(\.survivor)) {
        let survivor: ResourceID? = try await store.within(call.timeout).active(record)
        guard !lookup.matches.contains(where: { $0.survivor == survivor }) else { continue }
        throw Problem.invalid(
          "subject",
          "a subject refers to one patient but has another patient's identifier: correct the one that is wrong")
      }
    }
  }

  private func sentEntry(_ write: PlainWrite) throws(Problem) -> FHIRTransactionEntry {
    try Self.requireWhole(write.resource)
    guard write.ifMatch == nil || write.ifMatch == .any || write.ifMatch?.single != nil,
      write.ifNoneMatch == nil || write.ifNoneMatch == .any
    else { throw .notServed("for this write, 'If-Match' must be a single version or *, and 'If-None-Match' must be *") }
    var resource: JSONValue = write.resource
    // FHIR R4 says to ignore the id in a POST, so drop an invalid one. Keep a valid one, because other entries may
    // refer to it.
    if ResourceID(resource["id"]?.string ?? "") == nil { resource.setMember("id", to: nil) }
    var entry: FHIRTransactionEntry = FHIRTransactionEntry(try RequestContext.validated(resource))
    entry.fullURL = write.fullURL
    entry.replaces = write.isPut
    entry.isConditionalCreate = !write.isPut && !write.condition.isEmpty
    if !write.hasInvalidNumberInCondition { entry.name = try name(of: write) }
    return entry
  }

  /// Returns the id or identifier by which the caller's own system knows the resource, used to find a stored copy.
  /// Returns nil for an unconditional POST. Also returns nil if the write's query is an NHS, CHI or H&C number, because
  /// patients are looked up by those numbers anyway.
  private func name(of write: PlainWrite) throws(Problem) -> SourceID? {
    if let id = write.id { return call.sender.name(write.type, id: id.text) }
    guard !write.condition.isEmpty else { return nil }
    do { return try call.sender.name(of: write.resource, under: write.condition) } catch {
      throw error == .unsupported ? .notServed(error.rawValue) : .invalid("\(write.type).identifier", error.rawValue)
    }
  }

  /// Applies FHIR R4's rules for updates and conditional writes to the result of looking up the entry's id or
  /// identifier.
  private func matching(_ given: FHIRTransactionEntry, _ write: PlainWrite, _ lookup: ResourcesBySenderID?)
    throws(Problem)
    -> FHIRTransactionEntry
  {
    var entry: FHIRTransactionEntry = given
    var lookup: ResourcesBySenderID? = lookup
    if write.ifMatch == nil { lookup?.matches.removeAll { $0.isNamesake(of: write.resource) } }
    entry.match = try lookup?.forWrite(of: write.type, isConditionalCreate: entry.isConditionalCreate).onlyMatch(
      of: write.type)
    entry.isIdentifierOfOperation = entry.match == nil && lookup?.searchResults.isEmpty == false
    entry.seen = lookup?.seen ?? []
    if write.id == nil, entry.match?.json?.isEnteredInError == true, !write.resource.isEnteredInError {
      entry.match = nil
    }
    if let match = entry.match { try write.allowExisting(match.record) }
    let statedID: String? = write.resource["id"]?.string
    let isOfStored: Bool =
      write.isPut && entry.match.map { $0.isByStoreID || $0.record.text == statedID && !$0.hasSendersID } == true
    guard write.id == nil || statedID != nil && [write.id?.text, entry.match?.record.text].contains(statedID) else {
      throw .badRequest("the body's id must be the one in the path")
    }
    guard entry.match != nil || entry.name == nil || write.ifMatch == nil && write.id?.isMadeHere != true else {
      throw .notFound("there is no such \(write.type)")
    }
    entry.expectedVersion = write.ifMatch?.single
    let meta: JSONValue? = write.resource["meta"]
    if isOfStored {
      entry.expectedVersion = entry.expectedVersion ?? meta?["versionId"]?.string.flatMap { UInt64($0) }
      if entry.match?.isByStoreID == true, entry.expectedVersion == nil, write.ifMatch == nil {
        throw .noVersion(of: write.id)
      }
    } else if write.isPut, write.ifMatch == nil {
      entry.resource = entry.resource.withSendersTime(from: write.resource)
    }
    return entry
  }

  private func logChange(of patients: ArraySlice<ResourceID>, in nation: Nation) async throws {
    let accesses: [Access] = try patients.map { patient in
      var access: Access = try call.access(to: .patient(patient, near: nation), shown: "the transaction \(request.id)")
      access.types = ["change"]
      return access
    }
    await call.oversight?.record(accesses)
  }
}

extension PlainWrite {
  /// Whether this is a conditional create by an invalid national number, of a Patient who also has a valid one.
  fileprivate var hasInvalidNumberInCondition: Bool {
    guard !isPut, case .identifier(let system?, let value) = SaveResources.CreateCondition(condition),
      let scheme = PatientNumber.Scheme(system: system)
    else { return false }
    return (try? PatientNumber(value, as: scheme)) == nil && R4.Patient(json: resource)?.numbers.isEmpty == false
  }
}
