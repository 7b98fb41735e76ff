import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON

/// One resource that a caller wants created.
struct SubmittedResource: Sendable {
  let json: JSONValue
  /// Other entries of a transaction may refer to this resource by its `fullURL` or its `sourceID`.
  var fullURL: String?
  var sourceID: String?
  var condition: SaveResources.CreateCondition?

  var type: String { json["resourceType"]?.string ?? "" }

  /// True if stored data must be searched before the resource can be saved. That applies to a conditional create, to a
  /// reference with a query (`TYPE?identifier=…`), and to a resource that names its patient by an identifier or by an
  /// id that Quartet did not generate.
  var needsLookUp: Bool {
    if case .relative(_, let id) = ParsedFHIRReference(json[json.patientMember]?["reference"]?.string ?? ""),
      ResourceID(id)?.isMadeHere == false
    {
      return true
    }
    return condition != nil || json[json.patientMember]?["identifier"] != nil
      || json.references.contains { $0.contains("?") }
  }

  init(_ json: JSONValue) { self.json = json }

  /// - Parameter write: a POST for which ``PlainWrite/canUseSaveResources`` is true.
  init(_ write: PlainWrite) throws(Problem) {
    var resource = write.resource
    resource.setMember("id", to: nil)
    json = try RequestContext.validated(resource)
    sourceID = write.resource["id"]?.string
    fullURL = write.fullURL
    condition = SaveResources.CreateCondition(write.condition, for: type)
    guard condition?.isMet(by: json) != false else {
      throw .invalid("\(type).identifier", SaveResources.CreateCondition.Fault.notInResource.rawValue)
    }
  }
}

/// Handles plain writes and transactions. A POST of one resource is treated as a transaction with one entry.
extension FHIRWriter {
  /// Parses a condition, given as `QUERY`, `TYPE?QUERY` or a full URL.
  static func condition(_ text: String) throws(Problem) -> [QueryItem] {
    let items: [QueryItem] = try HTTPRequest(method: .get, path: "/", query: ParsedFHIRReference.query(in: text))
      .decodedQuery().filter { !ResponseFormat.parameters.contains($0.name) }
    guard !items.isEmpty, text.contains("=") else {
      throw .badRequest("a condition must be a query, such as identifier=SYSTEM|VALUE")
    }
    return items
  }

  func write(_ write: PlainWrite) async throws -> HTTPResponse {
    let saved: SaveResult
    do { saved = try await save([write], isTransaction: false) } catch var error as EncounterError
      where error.code == .tooMuch && error.about.isEmpty
    {
      error.message += ", or \(RequestContext.importAdvice)"
      throw error
    }
    let name = saved.names[0]
    if saved.isNew[0], let performed = saved.performed { return await answer(.created, name, of: performed) }
    var found = saved.found
    if found == nil {
      found = await store.unlessFailed({
        try await store.within(call.timeout).version(name.version, name.type, name.id)
      })
    }
    var response = answer(.ok, name, found, warnings: saved.warnings)
    if let found, response.body == found.served.serialized() {
      response.body = await call.disclosing(found).serialized()
    }
    return saved.noted(in: response)
  }

  func transaction(_ given: [JSONValue]) async throws -> HTTPResponse {
    let writes = try Problem.forEach(of: given) { try PlainWrite(entry: $0, at: $1) }
    let placeholders = writes.compactMap(\.fullURL)
    guard Set(placeholders).count == placeholders.count else {
      throw Problem.invalid("Bundle.entry.fullUrl", "two entries have the same fullUrl")
    }
    let saved: SaveResult
    do { saved = try await save(writes, isTransaction: true) } catch let error as EncounterError
      where error.code == .tooMuch && error.about.isEmpty && writes.count > 1
    {
      var problem: Problem = Problem(error)
      problem.message += ". " + call.advice(onOversized: given)
      throw problem
    }
    var entries: [JSONValue] = []
    let stored: [VersionedID] = saved.names.indices.filter { !saved.omitted.contains($0) }.map { saved.names[$0] }
    for (place, name) in saved.names.enumerated() {
      if saved.omitted.contains(place) {
        let text: String =
          "this entry was not stored, because the call is archived. If the content is new or changed, have the call "
          + "recalled with 'quartet archive recall', and send it again with a new request id"
        let problem: Problem = Problem(EncounterError(.archived, text))
        entries.append(["response": ["status": .string("\(problem.status)"), "outcome": problem.operationOutcome]])
        continue
      }
      // Report each warning on the first entry whose resource it mentions. A warning that mentions none goes on the
      // first stored entry.
      let warnings = saved.warnings.filter { warning in
        let subject = stored.first { warning.about.contains($0.reference) } ?? stored[0]
        return name == subject
      }
      var isNew = saved.isNew[place]
      if saved.performed?.isRepeat == true, !writes[place].isPut, !writes[place].condition.isEmpty {
        isNew = await call.cluster.unlessFailed { try await didCreate(name) } ?? isNew
      }
      entries.append(await entry(name, isNew: isNew, warnings: warnings))
    }
    return saved.noted(
      in: .fhir(
        .ok, .object(present: ["resourceType": "Bundle", "type": "transaction-response", "entry": .list(entries)])))
  }

  private func entry(_ name: VersionedID, isNew: Bool, warnings: [EncounterWarning]) async -> JSONValue {
    let wish = call.request.preference("return")
    let stored =
      wish == "representation"
      ? await store.unlessFailed { try await store.within(call.timeout).version(name.version, name.type, name.id) }
      : nil
    var resource = stored?.served
    if let stored, !isNew { resource = await call.disclosing(stored) }
    let isSkipped: Bool = warnings.contains { $0.code == .olderVersion }
    let hasOutcome = !warnings.isEmpty || wish == "operationoutcome"
    let response = JSONValue.object(present: [
      "status": isNew ? "201 Created" : "200 OK", "location": .string(name.location), "etag": .string(name.entityTag),
      "outcome": hasOutcome
        ? .success(isSkipped ? "The resource was left as it is." : "The resource was stored.", warnings: warnings)
        : Optional.none,
    ])
    return .object(present: [
      "fullUrl": stored.map { .string("\(call.base)/\($0.name.reference)") }, "resource": resource,
      "response": response,
    ])
  }

  /// True if the record's first version was written under this request's id, possibly by an earlier attempt. A retried
  /// conditional create can then accept the record as its match, even if the record has been amended since.
  func didCreate(_ record: VersionedID) async throws -> Bool {
    do {
      return try await store.within(call.timeout).history(record.type, record.id).last?.request == request.id
    } catch {
      throw error.code == .notFound ? EncounterError.archivedRequest : error
    }
  }

  // MARK: Saving

  /// The result of a POST, PUT or transaction. `names` holds the id and version of each entry's resource.
  struct SaveResult {
    var names: [VersionedID]
    var isNew: [Bool]
    var warnings: [EncounterWarning]
    /// The result of the write, or nil if all entries already existed and nothing was written.
    var performed: Performed<Written>?
    /// The existing resource that the first entry matched. It may come from a stale read of an unreachable nation.
    var found: StoredVersion?
    /// The entries that release 0.8.0 left out of a transaction that is now repeated, because their call is archived.
    /// Their `names` may not exist.
    var omitted: [Int] = []

    init(_ performed: Performed<Written>, isNew: [Bool]) {
      names = performed.result.resources
      warnings = performed.warnings.filter { $0.code != .archived }
      self.isNew = isNew
      self.performed = performed
      guard let omission = performed.warnings.first(where: { $0.code == .archived }) else { return }
      omitted = performed.result.resources.enumerated().filter { omission.about.contains($1.reference) }.map(\.offset)
      // The headers name the entries by position, because the caller must not learn ids that were never stored.
      let summary: EncounterWarning = EncounterWarning(
        .archived, "some entries were not stored, because their call is archived", about: omitted.map { "entry \($0)" })
      self.performed?.warnings = [summary] + warnings
    }

    init(existing: [StoredVersion?], warnings: [EncounterWarning]) {
      names = existing.compactMap { $0?.name }
      isNew = names.map { _ in false }
      self.warnings = warnings
      found = existing.first ?? nil
    }

    func noted(in response: HTTPResponse) -> HTTPResponse {
      if let performed { return response.noting(performed) }
      var response = response
      response.add(warnings)
      return response
    }
  }

  private func save(_ writes: [PlainWrite], isTransaction: Bool) async throws -> SaveResult {
    guard writes.allSatisfy(\.canUseSaveResources), writes.count(where: { $0.type == R4.Patient.type }) <= 1 else {
      return try await receive(writes)
    }
    let submissions = try Problem.forEach(of: writes) { write, _ in try SubmittedResource(write) }
    let placeholders = Set(writes.compactMap(\.fullURL))
    for (place, submission) in submissions.enumerated() where isTransaction {
      guard submission.json.references.allSatisfy({ !$0.hasPrefix("urn:uuid:") || placeholders.contains($0) }) else {
        throw Problem.invalid(
          "Bundle.entry[\(place)]", "entry \(place) refers to an entry that the bundle does not have")
      }
    }
    // `save` handles only transactions about one patient, whereas `receive` handles several. The number of patients is
    // known only once the references are resolved, so try `save` first and fall back to `receive`. Fall back on
    // `requestReused` too, which `save` throws for a retry of a request that `receive` has carried out.
    do { return try await save(submissions) } catch let error as EncounterError
      where writes.count > 1 && (error.path == SaveResources.severalPatients.path || error.code == .requestReused)
    {
      return try await receive(writes)
    }
  }

  /// Returns the nation that has carried this request out before, if any.
  func nationOfEarlierAttempt() async throws -> Nation? {
    request.isNew ? nil : try await store.within(min(call.timeout, .seconds(1))).home(ofRequest: request.id)
  }

  private func save(_ submissions: [SubmittedResource]) async throws -> SaveResult {
    if let repeated = try await repeated(submissions) { return repeated }
    var refusal: (error: EncounterError, found: Int)?
    while true {
      let resolver = try await ReferenceResolver(writer: self, submissions)
      let found = resolver.existing.count { $0 != nil }
      guard found < submissions.count || resolver.hasNews else {
        return SaveResult(existing: resolver.existing, warnings: resolver.warnings)
      }
      // `refusal` is set if the previous attempt failed as a duplicate. Try again only if this lookup found more
      // existing resources than the previous one, as it does when a concurrent request has just created one. Otherwise
      // the same failure would repeat.
      if let refusal, refusal.found >= found { throw try await explained(refusal.error, of: submissions) }
      do {
        let entries: [SaveResources.Entry] = try await Self.refusingMissingReferences { try await resolver.entries() }
        var performed = try await Self.refusingMissingReferences { try await perform(entries) }
        performed.warnings += resolver.warnings + resolver.own.warnings(about: entries.map(\.resolved))
        return SaveResult(performed, isNew: resolver.existing.map { $0 == nil })
      } catch let error as EncounterError
        where error.code == .duplicate && submissions.contains(where: { $0.condition != nil })
      {
        refusal = (error, found)
      }
    }
  }

  /// If this request was already applied, returns its original result. Returns nil if it was not, or if none of its
  /// resources needs a lookup.
  ///
  /// A retry cannot rely on repeating the lookups, because a patient number might by now lead to a different record,
  /// even in another nation.
  private func repeated(_ submissions: [SubmittedResource]) async throws -> SaveResult? {
    guard submissions.contains(where: \.needsLookUp), let nation = try await nationOfEarlierAttempt() else {
      return nil
    }
    if submissions.count == 1,
      let resolver = await call.cluster.unlessFailed({ try await ReferenceResolver(writer: self, submissions) }),
      let found = resolver.existing[0], try await didCreate(found.name)
    {
      return SaveResult(existing: [found], warnings: resolver.warnings)
    }
    let entries: [SaveResources.Entry] = submissions.map { submission in
      var entry: SaveResources.Entry = SaveResources.Entry(submission.json, placeholder: submission.fullURL)
      entry.condition = submission.condition
      return entry
    }
    var saving: SaveResources = SaveResources(at: nation, entries)
    saving.isKnownRepeat = true
    let performed = try await perform(saving, as: request)
    return submissions.count == 1 && submissions[0].condition != nil
      ? try await saved(repeated: performed) : SaveResult(performed, isNew: submissions.map { _ in true })
  }

  /// Returns the error to report for a create that failed as a duplicate.
  ///
  /// Registering a patient first claims the patient number, and then stores the record. So if no record has the number
  /// yet, a concurrent request might be between those steps, and the caller is told to retry.
  private func explained(_ refusal: EncounterError, of submissions: [SubmittedResource]) async throws -> any Error {
    guard let patient = submissions.first(where: { $0.type == R4.Patient.type && $0.condition != nil }) else {
      return refusal
    }
    for number in PersonIdentity(patient: patient.json).verified {
      if try await !store.within(call.timeout).findPatients(number).patients.isEmpty { return refusal }
    }
    return Problem.unavailable("another request is registering one of this patient's numbers: retry shortly")
  }

  private func perform(_ entries: [SaveResources.Entry]) async throws -> Performed<Written> {
    try await requireConsistentIdentifiers(in: entries.map(\.resolved))
    let saving = SaveResources(at: try await home(of: entries), entries)
    var request = request
    if let start = saving.openingTime(now: request.at) {
      request.at = start
      request.isFromPaper = true
    }
    return try await perform(saving, as: request)
  }

  /// Chooses the nation in which to store the entries. The first of these that gives a nation decides: a `home` tag on
  /// a resource, a new patient's national number, the referenced encounter, the referenced patient. The default is
  /// England.
  private func home(of entries: [SaveResources.Entry]) async throws -> Nation {
    let contentHome = HomeNationDetector(nhs: .england)
    // Put a new Patient last, so that a `home` tag on another resource wins over the nation that the patient's number
    // implies.
    let ordered = entries.filter { R4.Patient(json: $0.json) == nil } + entries.filter { $0.existing == nil }
    if let nation = ordered.lazy.compactMap({ contentHome.statedHome(of: $0.json) }).first { return nation }
    for (member, type) in [
      ("encounter", R4.Encounter.type), ("subject", R4.Patient.type), ("patient", R4.Patient.type),
    ] {
      if let nation = entries.compactMap(\.existing).first(where: { $0.type == type })?.id.home { return nation }
      let references = entries.compactMap { $0.resolved[member]?["reference"]?.string }
      guard let reference = references.first(where: { $0.hasPrefix("\(type)/") }) else { continue }
      guard let id = ReferenceParser.reference(reference, to: type, base: call.base) else { continue }
      if let nation = try await locate(type, id).home { return nation }
    }
    return .england
  }
}
