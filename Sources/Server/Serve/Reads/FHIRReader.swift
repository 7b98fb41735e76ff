import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Answers the reads of one request.
struct FHIRReader: Sendable {
  struct ReadResponse: Sendable {
    var json: JSONValue
    var headers: HTTPHeaders = [:]
    /// True if a resource's version number does not stand for this answer. See ``HTTPResponse/markAsVariant()``.
    var isVariant: Bool = false

    mutating func tag(doubtful names: [String]) {
      if !names.isEmpty {
        json.tag("doubtful", "These resources may also belong to this patient: \(names.joined(separator: ", "))")
      }
    }

    var response: HTTPResponse {
      var response = HTTPResponse.fhir(.ok, json)
      for field in headers.fields { response.headers.set(field.name, field.value) }
      return response
    }
  }

  typealias Name = (type: String, id: ResourceID)

  let call: RequestContext
  /// The store with the server's own permissions and no pinned revisions, for checks that may fail without failing the
  /// request.
  let unpinned: StoreContext
  private(set) var store: StoreContext
  let gaps: GapLog
  let snapshot: ReadSnapshot
  let notes: ResponseNotes
  let base: String
  let timeout: Interval
  /// The unreachable nations that this response leaves out, because the caller accepts a partial result.
  var silent: [Nation] = []
  /// Whether each ambulance task gets its units' times. That takes its history, so polls of a queue do without.
  var addsAttendances: Bool = false

  /// The store with the caller's permissions, for queries that name their own gaps. ``store`` would fail the request.
  var tolerant: StoreContext { unpinned.guarded(by: call.pass).observed().store }

  /// A reader for a scan whose length depends on the data. The time limit then applies to each read.
  var scanning: FHIRReader {
    var reader: FHIRReader = self
    reader.store = store.allowingEachRead(timeout)
    return reader
  }

  private var withAttendances: FHIRReader {
    var reader: FHIRReader = self
    reader.addsAttendances = true
    return reader
  }

  func read(_ type: String, _ id: ResourceID) async throws -> ReadResponse {
    if type == AuditEventEndpoint.type, let event = try await AuditEventEndpoint(reader: self).event(id) {
      return ReadResponse(json: event)
    }
    let found = try await store.newest(type, id)
    guard !found.isHidden else {
      throw Problem(.gone, "entered-in-error", "the resource was entered in error; only its '_history' can be read")
    }
    let (corrected, warnings) = await correctingOrders(in: [found])
    var answer = ReadResponse(json: show(corrected[0]), headers: found.headers)
    // If a call was relinked to another patient, `correctingOrders` puts the new patient into its prescription or
    // appointment, for this response only. Omit the ETag then: the stored version is unchanged, so its ETag would tell
    // a caller that a cached copy with the wrong patient is still valid.
    if corrected[0].json != found.json { answer.headers = [:] }
    for warning in warnings { answer.json.tag(warning) }
    answer.isVariant = !warnings.isEmpty || R4.Encounter(json: found.json)?.archiveFile != nil
    return answer
  }

  func read(_ type: String, _ id: ResourceID, version: UInt64) async throws -> ReadResponse {
    guard let found = try await store.version(version, type, id) else {
      throw Problem.notFound("the resource has no such version")
    }
    notes.facts.withLock { $0.disclosure.isOfPast = true }
    return ReadResponse(json: show(found), headers: found.headers)
  }

  func history(_ type: String, _ id: ResourceID, _ page: PagingParameters) async throws -> ReadResponse {
    let current = try await store.newest(type, id)
    notes.facts.withLock { $0.disclosure.isOfPast = true }
    let numbers = Array(page.cut((1..<current.name.version + 1).reversed()))
    let versions = try await store.versions(numbers, upTo: current)
    let entries = versions.map { version -> JSONValue in
      let isFirst = version.name.version == 1
      return [
        "fullUrl": .string("\(base)/\(version.name.reference)"), "resource": show(version),
        "request": ["method": isFirst ? "POST" : "PUT", "url": .string(isFirst ? type : version.name.reference)],
        "response": ["status": isFirst ? "201" : "200", "etag": .string(version.name.entityTag)],
      ]
    }
    var answer = page.bundle(
      "history", entries, of: PagingParameters.ResultCount(count: Int(current.name.version)), by: self)
    // Put warnings in the Bundle's `meta.tag`, because a history, unlike a search result, cannot contain an
    // OperationOutcome entry.
    for warning in R4.Encounter(json: current.json)?.archiveWarnings ?? [] { answer.json.tag(warning) }
    for text in page.warnings { answer.json.tag("ignored", text) }
    if let row = gaps.damaged.first {
      answer.json.tag("damaged", "Versions are left out, because \(row.warning)")
    }
    return answer
  }

  func everything(ofEncounter id: ResourceID, _ page: PagingParameters) async throws -> ReadResponse {
    if let home = id.home { _ = await store.readingAhead(about: [.encounter(id, near: home)], .wholeCall) }
    await warn(of: R4.Encounter(json: try await require(R4.Encounter.type, id))?.archiveWarnings ?? [])
    let withheld = try await store.withheldTypes(of: id)
    // `withheldTypes` finds the resource types that the caller may not read, and in doing so records a permission
    // error. Clear that error, so that the request succeeds without those types. The response names them.
    if !withheld.isEmpty { gaps.forgetRefusal() }
    let names: [Name] = try await store.namesOfEverything(of: id, without: withheld)
    if page.offset == 0 { try await nameUnmovedParts(of: names[0].id, besides: names, without: withheld) }
    var answer = try await withAttendances.bundle(of: names, page, including: SearchIncludes(allBesides: names))
    if !withheld.isEmpty {
      let types = withheld.joined(separator: ", ")
      answer.json.tag("withheld", "These types are omitted, because you lack permission to read them: \(types)")
      answer.headers.set("x-withheld", types)
    }
    return answer
  }

  func everything(ofPatient id: ResourceID, _ page: PagingParameters) async throws -> ReadResponse {
    try await require(R4.Patient.type, id)
    let candidates: SearchCandidates = try await store.allowingEachRead(timeout).candidates(inRecordOf: id)
    let reader: FHIRReader = scanning.withAttendances
    return try await SearchPageScanner(page: page, refinement: SearchRefinement(), reader: reader) { _ in candidates }
      .answer(including: SearchIncludes(allBesides: candidates.names))
  }

  /// Reads one page of the named resources, and returns it as a Bundle. `names` is the whole result list, or its first
  /// ``PagingParameters/rowsNeeded`` entries.
  func bundle(
    of names: [Name], _ page: PagingParameters, isWhole: Bool = true, including includes: SearchIncludes? = nil
  )
    async throws
    -> ReadResponse
  {
    guard names.count <= PagingParameters.rowsMax else { throw Problem.listTooLong }
    let found: [StoredVersion] = try await store.current(Array(page.cut(names)))
    return try await bundle(
      found, page, of: PagingParameters.ResultCount(count: names.count, isWhole: isWhole), including: includes)
  }

  func bundle(
    _ matches: [StoredVersion], _ page: PagingParameters, of extent: PagingParameters.ResultCount,
    including includes: SearchIncludes?
  )
    async throws -> ReadResponse
  {
    async let reading = store.attendances(on: addsAttendances ? matches : [])
    var (found, relinked) = await correctingOrders(in: matches)
    for (place, attendances) in try await reading.enumerated() where !attendances.isEmpty {
      if let task = R4.Task(json: found[place].json) { found[place].json = task.stating(attendances).json }
    }
    warnOfStubs(among: found)
    let included = try await includes?.entries(for: found, by: self) ?? []
    notes.facts.withLock { $0.warnings += relinked }
    let isPharmacyList: Bool = notes.facts.withLock { $0.disclosure.list?.type == R4.MedicationRequest.type }
    let own: [JSONValue] = isPharmacyList ? await pharmacyEntries(found) : found.map { entry($0) }
    let entries = own + included + outcomeEntries()
    return page.bundle("searchset", entries, of: extent, by: self)
  }

  func correctingOrders(in versions: [StoredVersion]) async -> ([StoredVersion], [EncounterWarning]) {
    await tolerant.within(timeout / 2).correctingOrders(in: versions)
  }

  func warn(of found: [EncounterWarning]) async {
    let warnings = await call.disclosing(found, isForCare: false)
    notes.facts.withLock { $0.warnings += warnings }
    // An `unchecked` warning tells the caller that related records could not be searched, for example for lack of
    // permission. So clear any recorded permission error, which would otherwise fail the whole request.
    if warnings.contains(where: { $0.code == .unchecked }) { gaps.forgetRefusal() }
  }

  /// Warns that a list covering many patients may lack archived entries. See
  /// ``EncounterStore/archiveWarnings(in:since:timeout:)``.
  func warnOfArchive(in nations: [Nation], since start: Instant? = nil) async throws {
    warnOnce(of: try await store.archiveWarnings(in: nations, since: start))
  }

  /// Adds the warnings that the response does not have yet. They must not contain patient data.
  func warnOnce(of warnings: [EncounterWarning]) {
    notes.facts.withLock { facts in facts.warnings += warnings.filter { !facts.warnings.contains($0) } }
  }

  /// Warns of the stubs among the resources that the response shows, unless a warning already names their calls.
  func warnOfStubs(among versions: [StoredVersion]) {
    let stubs: [VersionedID] = versions.filter { R4.Encounter(json: $0.json)?.archiveFile != nil }.map(\.name)
    notes.facts.withLock { facts in
      let named: [String] = facts.warnings.filter { $0.code == .archived }.flatMap(\.about)
      facts.warnings += EncounterWarning.archived(stubs.filter { !named.contains($0.reference) }.map(\.id))
    }
  }

  /// Returns an OperationOutcome entry with the response's warnings, such as corrupt rows and unreachable nations.
  /// Returns an empty list if there are none.
  func outcomeEntries(with others: [JSONValue] = []) -> [JSONValue] {
    var issues = others + notes.facts.withLock { $0.issues }
    issues += gaps.damaged.map { JSONValue.warning("incomplete", code: "damaged", $0.warning) }
    issues += notes.facts.withLock { $0.warnings }.map {
      JSONValue.warning(
        [.archived, .beingErased, .partialList].contains($0.code) ? "incomplete" : "business-rule",
        code: $0.code.name, "\($0)"
      ).naming(
        substanceOf: $0)
    }
    for nation in silent {
      var issue = JSONValue.warning(
        "incomplete", code: "silent", "'\(nation)' does not answer, so its data is missing from this result")
      issue.setMember("diagnostics", to: .string("\(nation)"))
      issues.append(issue)
    }
    if notes.facts.withLock({ $0.isPatientUnknown }), silent.isEmpty {
      issues.append(["severity": "warning", "code": "not-found", "details": ["text": "there is no such Patient"]])
    }
    guard !issues.isEmpty else { return [] }
    let outcome: JSONValue = ["resourceType": "OperationOutcome", "issue": .array(issues)]
    return [
      ["fullUrl": .string("urn:uuid:\(Identifier.random())"), "resource": outcome, "search": ["mode": "outcome"]]
    ]
  }

  /// Returns a stored resource for the response, and registers it for the restriction check and the access log. Every
  /// stored resource that is returned must pass through this.
  private func show(_ version: StoredVersion) -> JSONValue {
    notes.facts.withLock { $0.disclosure.shown.append(version) }
    return version.served
  }

  /// Records the patient or encounter that a search is about, for the access log. Returns its id with its home nation.
  func ask(about type: String, _ id: ResourceID) async throws -> ResourceID {
    let located = try await store.locate(type, call.storedID(type, id))
    let subjects: [String: Access.Subject] = [
      R4.Patient.type: .patient(located, near: located.home ?? .england),
      R4.Encounter.type: .encounter(located, near: located.home ?? .england),
    ]
    notes.facts.withLock { $0.disclosure.asked = subjects[type] }
    if type == R4.Encounter.type {
      warnOnce(of: await unpinned.within(timeout / 4).erasureWarnings(aboutCall: located))
    }
    return located
  }

  /// Reads the encounter or patient that a `$everything` request is about, and throws if it does not exist. This read
  /// is taken off the list of resources shown to the caller, because the requested page might not include it.
  @discardableResult
  private func require(_ type: String, _ id: ResourceID) async throws -> JSONValue {
    let found: ReadResponse = try await read(type, try await ask(about: type, id))
    notes.facts.withLock { $0.disclosure.shown = [] }
    return found.json
  }

  func entry(_ version: StoredVersion, mode: JSONValue = "match") -> JSONValue {
    ["fullUrl": .string("\(base)/\(version.name.reference)"), "resource": show(version), "search": ["mode": mode]]
  }
}

extension StoreContext {
  func newest(_ type: String, _ id: ResourceID) async throws -> StoredVersion {
    let located = try await locate(type, id)
    guard let found = try await current(type, located) else {
      let error = EncounterError(.notFound, "there is no such \(type)", about: ["\(type)/\(id)"])
      throw Problem.notFound(await mentioningArchive(in: error).message)
    }
    return found
  }

  func version(_ number: UInt64, _ type: String, _ id: ResourceID) async throws -> StoredVersion? {
    try await version(number, upTo: try await newest(type, id))
  }
}
