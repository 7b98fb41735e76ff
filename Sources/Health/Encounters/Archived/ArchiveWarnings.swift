package import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

extension EncounterError {
  package static func archived(_ about: [String]) -> EncounterError {
    EncounterError(
      .archived, "the call is archived: have it recalled with 'quartet archive recall'", about: about)
  }

  package static let archivedRequest: EncounterError = EncounterError(
    .archived,
    "the request has already been carried out, and its data has since been archived or erased: "
      + "do not send it again")
}

extension EncounterWarning {
  private static let archivedNamesMax: Int = 100

  package static func archived(_ calls: [ResourceID]) -> [EncounterWarning] {
    guard !calls.isEmpty else { return [] }
    let subject: String = calls.count == 1 ? "an archived call" : "\(calls.count) archived calls"
    return [
      EncounterWarning(
        .archived,
        "the result omits the details, resources and access log of \(subject): 'quartet archive recall' brings them back",
        about: calls.sorted().prefix(archivedNamesMax).map { "\(R4.Encounter.type)/\($0)" })
    ]
  }
}

extension R4.Encounter {
  /// An `archived` warning if this encounter is the stub of an archived call. Otherwise empty.
  package var archiveWarnings: [EncounterWarning] {
    guard archiveFile != nil, let id = ResourceID(json["id"]?.string ?? "") else { return [] }
    return EncounterWarning.archived([id])
  }

  func requireNotArchived() throws(DecisionStop) {
    if let warning = archiveWarnings.first { throw .refused(.archived(warning.about)) }
  }
}

extension StoreContext {
  package func archiveWarnings(in nations: [Nation], since start: Instant? = nil)
    async throws(EncounterError) -> [EncounterWarning]
  {
    guard let horizon = try await archiveHorizons(of: Set(nations)).values.max(), start.orEarliest <= horizon
    else {
      return []
    }
    return [
      EncounterWarning(
        .archived, "entries last changed before \(horizon) may be archived. Archived entries are not listed")
    ]
  }

  /// Returns each nation's archive horizon: the time before which data may have been archived.
  ///
  /// An unparsable value is treated as the current time, meaning that anything may be archived. A service has
  /// permission to overwrite the row, though not to delete it, and corrupting the row must not suppress the warnings.
  private func archiveHorizons(of nations: Set<Nation>) async throws(EncounterError) -> [Nation:
    Instant]
  {
    let answers: Answers<KeyValue?> = try await inEachNation { (nation) async throws(QuartetError) in
      guard nations.contains(nation) else { return nil }
      do throws(QuartetError) {
        return try await store(of: nation).get([Keys.archiveHorizon], options: clock.reading).value[0]
      } catch {
        // Ignore a permission error, so that lists keep working for custom roles that were defined for an earlier
        // release.
        guard error.code == .unauthorised else { throw error }
        return nil
      }
    }
    return try answers.all().reduce(into: [:]) { horizons, answer in
      horizons[answer.nation] = answer.value.map {
        Instant(String(decoding: $0.value?.bytes ?? [], as: UTF8.self)) ?? localTime()
      }
    }
  }

  /// Returns a warning that lists the archived calls among `calls`. Each id must include its home nation.
  package func archiveWarnings(about calls: [ResourceID]) async throws(EncounterError)
    -> [EncounterWarning]
  {
    var archived: [ResourceID] = []
    for nation in try await archiveHorizons(of: Set(calls.compactMap(\.home))).keys {
      archived += try await stubs(among: calls.filter { $0.home == nation }, in: nation)
    }
    return EncounterWarning.archived(archived)
  }

  func stubs(among calls: [ResourceID], in nation: Nation) async throws(EncounterError)
    -> [ResourceID]
  {
    let ids: [ResourceID] = Array(Set(calls))
    var reader: RecordReader = RecordReader(self)
    reader.takesLastKnown = true
    let rows: [KeyValue?] = try await reader.rows(ids.map { Keys.body(R4.Encounter.type, $0) }, of: nation)
    return zip(ids, rows).filter { $1?.json.flatMap { R4.Encounter(json: $0) }?.archiveFile != nil }.map(\.0)
  }

  /// Adds a hint to a `not-found` error that the resource may be archived. This cannot be known for certain, because an
  /// archived resource of a call leaves nothing behind under its own id.
  package func mentioningArchive(in error: EncounterError) async -> EncounterError {
    guard error.code == .notFound, let missing = error.about.first.flatMap({ LocalReference($0) }),
      ArchivableResources.types.contains(missing.type),
      (await unlessFailed { try await archiveWarnings(in: missing.id.home.map { [$0] } ?? Nation.allCases) })?.isEmpty
        == false
    else { return error }
    var explained: EncounterError = error
    explained.message += ", unless it is archived with its call"
    return explained
  }
}

extension StoreResources: StagedOperation {
  /// Rejects new resources that belong to an archived call or reuse the id of an archived resource. The error names
  /// those calls and ids.
  ///
  /// The check runs before the import's transaction. A transaction has a limited number of compares, too few to guard
  /// every encounter that the batch refers to. So the check can race with archiving: a resource that arrives just as
  /// its encounter is being archived is accepted, and stays in the cluster.
  func check(_ reader: CheckReader, _ request: Request) async throws(EncounterError) {
    do {
      try await check(resources, reader)
    } catch {
      guard error.code == .archived else { throw error }
      // A resource that stayed in the cluster can always be revised, for example to stop a medicine.
      let names: [(type: String, id: ResourceID)] = resources.compactMap { json in
        guard let type = keyPart(json.resourceType), let id = ResourceID(json["id"]?.string ?? "") else { return nil }
        return (type, id)
      }
      guard names.count == resources.count else { throw error }
      let isStored: [Bool] = try await reader.read(.archivedCalls) {
        try await $0.allowingEachRead($0.timeout).stored(names, at: nation).map { $0 != nil }
      }.get()
      guard isStored.contains(true) else { throw error }
      try await check(zip(resources, isStored).filter { !$0.1 }.map(\.0), reader)
    }
  }

  /// Returns the rows that would show a resource to be archived, each with that resource's `Type/id`.
  private func archiveRows(of resources: [JSONValue], _ secrets: IndexKeys) -> [(key: Key, name: String)] {
    // An archived resource is known by the reservation of its imported id, or by the mapping from its source's id.
    resources.compactMap { json in
      guard let type = json.resourceType, ArchivableResources.types.contains(type),
        let id = ResourceID(json["id"]?.string ?? "")
      else { return nil }
      guard id.isMadeHere else { return (Keys.archivedID(type, id), "\(type)/\(id)") }
      return links?.first { $0.id.type == type && $0.record == id }.map {
        (secrets.key(of: $0.id), "\(type)/\(id)")
      }
    }
  }

  private func check(_ resources: [JSONValue], _ reader: CheckReader) async throws(EncounterError) {
    let given: [String?] = resources.filter { $0.resourceType == R4.Encounter.type }.map { $0["id"]?.string }
    let calls: [ResourceID] = resources.filter { ArchivableResources.includes($0, isImported: true) }
      .compactMap(\.encounterReferred).filter { !given.contains($0.text) }
    let abroad: [ResourceID] = calls.filter { !$0.isAtHome(in: nation) }
    // An outage in another nation does not stop the import. The resource is then stored even if its call is archived.
    var warnings: [EncounterWarning] = []
    if !abroad.isEmpty {
      let about: [String] = resources.filter { $0.encounterReferred.map(abroad.contains) == true }.map {
        "\($0.resourceType ?? "")/\($0["id"]?.string ?? "")"
      }
      warnings =
        await reader.read(.archivedCalls, about: about) {
          try await $0.within($0.timeout / 2).archiveWarnings(about: abroad)
        }.value ?? []
    }
    let (reserved, stubs): ([String], [ResourceID]) = try await reader.read(.archivedCalls) { store in
      let ids: [(key: Key, name: String)] = archiveRows(of: resources, store.secrets)
      guard !ids.isEmpty || !calls.isEmpty, try await !store.archiveWarnings(in: [nation]).isEmpty
      else { return ([], []) }
      let rows: [KeyValue?] = try await RecordReader(store).rows(ids.map(\.key), of: nation)
      return (
        zip(ids, rows).filter { $1 != nil }.map(\.0.name), try await store.stubs(among: calls, in: nation)
      )
    }.get()
    warnings += EncounterWarning.archived(stubs)
    if let warning = warnings.first { throw .archived(reserved + warning.about) }
    if let name = reserved.first {
      throw EncounterError(
        .archived,
        "an archived resource has this id: have its call recalled to change it, or use a new id for a different resource",
        about: [name])
    }
  }
}

extension Check {
  static let archivedCalls: Check = Check(
    subject: "archived calls", advice: "the resource is stored even if its call is archived", ownCodes: [.archived])
}
