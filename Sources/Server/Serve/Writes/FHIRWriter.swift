import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetJSON

/// Carries out one write request. The operation's arguments depend only on the request, so that every server recognises
/// a retry as the same operation.
struct FHIRWriter: Sendable {
  let call: RequestContext
  let store: StoreContext
  var request: Request

  static let updatedTypes: [String] = [R4.Patient.type, R4.Encounter.type] + SaveResources.findingTypes

  /// Returns the resource's stored id, including the nation that stores it.
  ///
  /// An imported id can exist in several nations, so this throws if a nation does not answer. If it skipped that
  /// nation, a request and its retry could write to two different resources.
  func locate(_ type: String, _ id: ResourceID) async throws -> ResourceID {
    let id = try await call.storedID(type, id)
    return try await call.cluster.guarded(by: call.pass).within(call.timeout).whole { try await $0.locate(type, id) }
  }

  func update(_ type: String, _ named: ResourceID) async throws -> HTTPResponse {
    let given = try call.body(type)
    guard Self.updatedTypes.contains(type), let id = try await amended(type, named, by: given) else {
      return try await write(PlainWrite(given, id: named, in: call.request))
    }
    guard given["id"]?.string == id.text else { throw Problem.badRequest("the body's id must be the one in the path") }
    let json: JSONValue = try RequestContext.validated(given)
    let located = try await locate(type, id)
    let writer = try await expecting(type, located, stating: given)
    if type == R4.Encounter.type { return try await writer.amendComplaint(of: located, to: json, given) }
    let performed = try await Self.refusingMissingReferences(besides: "\(type)/\(id)") {
      if type == R4.Patient.type { return try await writer.amend(located, to: given) }
      let request: Request = try writer.versioned(by: given)
      let before: JSONValue? = try await store.within(call.timeout).version(
        request.expectedVersion ?? 0, type, located)?.json
      let own: OwnReferences = try await OwnReferences(in: [json], besidesThoseOf: before, for: call)
      var revision = ReviseFinding(located, to: json)
      do {
        revision.resolved = try await ReferenceResolver(writer: self, [SubmittedResource(json)], own: own).entries()[0]
          .resolved
      } catch {
        // Ignore a reference that cannot be resolved. Older releases stored such references, and those resources must
        // remain editable. This cannot move the finding to another patient, because `ReviseFinding` keeps the subject.
        guard Problem(error).status == .unprocessableContent else { throw error }
        revision.resolved = try own.resolving(json)
      }
      var performed: Performed<VersionedID> = try await perform(revision, as: request)
      performed.warnings += own.warnings(about: [revision.resolved])
      return performed
    }
    return await answer(.ok, performed.result, of: performed)
  }

  /// Returns the stored id if the PUT amends a resource that was read from this server. Returns nil if the caller is
  /// sending its own resource under its own id.
  private func amended(_ type: String, _ id: ResourceID, by given: JSONValue) async throws -> ResourceID? {
    guard !id.isMadeHere else { return id }
    let matches = try await call.lookUp([call.sender.name(type, id: id.text)])[0].matches
      .filter { call.request.headers["if-match"] != nil || !$0.isNamesake(of: given) }
    if let match = matches.first, match.hasSendersID, call.request.headers["if-match"] == nil {
      return try await versionRead(in: given, of: match.record) == nil ? nil : match.record
    }
    return matches.contains(where: \.isByStoreID) ? id : matches.first { $0.record.text == given["id"]?.string }?.record
  }

  /// Returns the version from which the caller edited the resource, or nil if its `meta` is from the caller's own system.
  /// If an import kept the caller's id, only the exact time of a stored version tells the two apart.
  func versionRead(in resource: JSONValue, of record: ResourceID) async throws -> UInt64? {
    guard let type = resource["resourceType"]?.string,
      let number = UInt64(resource["meta"]?["versionId"]?.string ?? ""),
      let time = Instant(resource["meta"]?["lastUpdated"]?.string ?? ""),
      let newest = try await store.within(call.timeout).current(type, record)
    else { return nil }
    return try await store.within(call.timeout).version(number, upTo: newest)?.storedAt == time ? number : nil
  }

  /// Checks the preconditions that are not a single expected version: `If-None-Match`, and `If-Match` with `*` or
  /// several ETags. Throws if the resource's current version fails them. After such an `If-Match`, the returned writer
  /// requires the version that was checked, so that a concurrent change fails the write.
  /// - Parameter resource: the submitted resource. With `If-Match: *`, its `meta.versionId`, if any, still applies.
  func expecting(_ type: String, _ id: ResourceID, stating resource: JSONValue = [:]) async throws -> FHIRWriter {
    let wanted = try EntityTags("if-match", of: call.request)
    let unwanted = try EntityTags("if-none-match", of: call.request)
    guard unwanted != nil || wanted != nil && wanted?.single == nil else { return self }
    var version = try await store.within(call.timeout).newest(type, id).name.version
    // A retry of an applied request would fail its preconditions against the version that it wrote itself. So check
    // them against the version before that one.
    if !request.isNew,
      let made = try await store.within(call.timeout).history(type, id).first(where: { $0.request == request.id })
    {
      version = made.version - 1
    }
    let isRuledOut = wanted?.match(version) == false || unwanted?.match(version) == true
    guard !isRuledOut else {
      throw Problem.wrongVersion(
        "the 'If-Match' or 'If-None-Match' precondition failed: the resource is at version \(version)")
    }
    var writer = self
    if let wanted, wanted != .any || resource["meta"]?["versionId"] == nil { writer.request.expectedVersion = version }
    return writer
  }

  /// Runs `write`, and reports a missing reference target as 422. FHIR R4 reserves 404 for the resource in the URL
  /// path.
  static func refusingMissingReferences<Value>(besides own: String? = nil, _ write: () async throws -> Value)
    async throws -> Value
  {
    do { return try await write() } catch let error as EncounterError
      where error.code == .notFound && !error.about.contains(own ?? "")
    {
      var problem = Problem(error)
      problem.status = .unprocessableContent
      problem.message =
        "a reference cannot be resolved: \(problem.message). Store its target first or, if another system holds it, "
        + "refer to it by identifier"
      throw problem
    }
  }

  /// Replaces a patient's record.
  func amend(_ id: ResourceID, to given: JSONValue) async throws -> Performed<VersionedID> {
    let request: Request = try versioned(by: given)
    var json: JSONValue = try RequestContext.validated(given)
    if let stated = ResourceID(json["id"]?.string ?? ""), stated.text != id.text {
      json.setMember("id", to: .string(try await call.storedID(R4.Patient.type, stated).text))
    }
    guard let patient = R4.Patient(json: json) else { throw Problem.badRequest("the resource must be a Patient") }
    guard
      let before = try await store.within(call.timeout).version(request.expectedVersion ?? 0, R4.Patient.type, id)?
        .json
    else { throw Problem.wrongVersion("the resource has no such version: read it again") }
    let own: OwnReferences = try await OwnReferences(in: [json], besidesThoseOf: before, for: call)
    let resolved: R4.Patient = R4.Patient(json: try own.resolving(json)) ?? patient
    return try await perform(
      AmendPatient(id, to: resolved), sentAs: AmendPatient(id, to: patient), with: [resolved.json], own, as: request)
  }

  /// Runs an operation, once the caller may make each change that could lift a restriction. Every write passes here.
  func perform<Work: EncounterOperation>(_ work: Work, as request: Request) async throws -> Performed<Work.Result> {
    for change in Work.traits.lifts?(work) ?? [] {
      switch change {
      case .moving(let subject, let patient, let reason):
        try await call.authoriseLiftingRestriction(from: subject, to: .patient(patient, near: .england), reason: reason)
      case .replacing(let id, let patient) where try await !mayLiftRestriction(patient, of: id, request): break
      case .replacing(let id, _), .renumbering(let id):
        try await call.authoriseLiftingRestriction(from: .patient(id, near: .england))
      }
    }
    return try await store.perform(work, as: request)
  }

  /// Compares with the version that the request expects, if it names one, so that a retry gets the same answer.
  private func mayLiftRestriction(_ patient: R4.Patient, of id: ResourceID, _ request: Request) async throws -> Bool {
    let earlier: StoredVersion? =
      if let version = request.expectedVersion {
        try await store.within(call.timeout).version(version, R4.Patient.type, id)
      } else {
        try await store.within(call.timeout).newest(R4.Patient.type, id)
      }
    return earlier.flatMap { R4.Patient(json: $0.json) }.map(patient.mayLiftRestriction) ?? false
  }

  /// Runs an operation in whose `resources` the caller's own ids are resolved, and indexes their identifiers.
  /// - Parameter sent: the operation before that, or nil if it was the same.
  func perform<Work: EncounterOperation>(
    _ work: Work, sentAs sent: Work?, with resources: [JSONValue], _ own: OwnReferences, as request: Request
  ) async throws -> Performed<Work.Result> {
    var request: Request = request
    if let sent { request.sentArguments = SentArguments(sent, as: request) }
    var warnings: [EncounterWarning] = own.warnings(about: resources)
    let identifiers: [SourceID] = resources.flatMap(call.sender.names).filter {
      SourceID.searchedTypes.contains($0.type)
    }
    if !identifiers.isEmpty, let home = work.home {
      if call.mayReadOwnIDs(in: home) {
        request.ownIdentifiers = Set(identifiers)
      } else {
        warnings.append(.identifiersNotIndexed)
      }
    }
    var performed: Performed<Work.Result> = try await perform(work, as: request)
    if !performed.isRepeat { performed.warnings += warnings }
    return performed
  }

  /// Handles a PUT of an Encounter. It is only allowed to change the patient's complaint (`reasonCode`), unless this
  /// caller sent the resource and nobody else has changed it. Other changes need operations such as `$closeEncounter`,
  /// which enforce the rules for that change.
  private func amendComplaint(of id: ResourceID, to json: JSONValue, _ given: JSONValue) async throws -> HTTPResponse {
    let request = try versioned(by: given)
    guard
      var before = try await store.within(call.timeout).version(request.expectedVersion ?? 0, R4.Encounter.type, id)?
        .json
    else { throw Problem.wrongVersion("the resource has no such version: read it again") }
    if let reasons = json["reasonCode"] { before.setMember("reasonCode", to: reasons) }
    guard before.withoutServerMeta.withSortedMembers == json.withSortedMembers else {
      do { return try await write(PlainWrite(given, id: id, in: call.request)) } catch let error as EncounterError
        where error.code == .notOwner
      {
        throw Problem.invalid(
          "Encounter",
          "PUT can only replace 'reasonCode': use $amendEncounter, $linkPatient, $closeEncounter or another operation")
      }
    }
    var amendment = AmendEncounter(id)
    amendment.reasons = json["reasonCode"]?.array
    let performed = try await perform(amendment, as: request)
    return await answer(.ok, performed.result.encounter, of: performed)
  }

  static func requireWhole(_ resource: JSONValue) throws(Problem) {
    // The stub of an archived call is tagged as a subset too. The operations never store it, and explain why.
    guard !ResponseFormat.isSubset(resource) || R4.Encounter(json: resource)?.archiveFile != nil else {
      throw .invalid(
        "meta.tag",
        "the resource is tagged as a subset, so storing it would delete the omitted fields: "
          + "read it again without '_elements' and '_summary'")
    }
  }

  private func versioned(by resource: JSONValue) throws(Problem) -> Request {
    try Self.requireWhole(resource)
    var request = request
    request.expectedVersion = request.expectedVersion ?? resource["meta"]?["versionId"]?.string.flatMap { UInt64($0) }
    guard request.expectedVersion != nil else { throw .noVersion(of: ResourceID(resource["id"]?.string ?? "")) }
    return request
  }

  func delete(encounter id: ResourceID) async throws -> HTTPResponse {
    let marking = MarkEnteredInError(try await locate(R4.Encounter.type, id), reason: "deleted over FHIR")
    let request = try await expecting(R4.Encounter.type, marking.encounter).request
    let text = "The encounter is marked as entered in error. Its history is kept."
    let performed = try await perform(marking, as: request)
    return HTTPResponse.fhir(.ok, .success(text, warnings: performed.warnings)).noting(performed)
  }

  /// Reads the written version back for the response. The write is already committed, so a failed read is not an error.
  func answer<Result>(_ status: HTTPStatus, _ name: VersionedID, of performed: Performed<Result>) async -> HTTPResponse
  {
    let stored = await store.unlessFailed {
      try await store.within(call.timeout).version(name.version, name.type, name.id)
    }
    return answer(status, name, stored, warnings: performed.warnings).noting(performed)
  }

  /// Answers with what `Prefer: return=` asks for.
  func answer(_ status: HTTPStatus, _ name: VersionedID, _ stored: StoredVersion?, warnings: [EncounterWarning])
    -> HTTPResponse
  {
    let unread = JSONValue.success("\(name.location) is stored, but it could not be read back.", warnings: warnings)
    var response = stored.map { HTTPResponse.fhir(status, $0) } ?? .fhir(status, unread)
    switch call.request.preference("return") {
    // Send a body despite `return=minimal` if there are warnings, because the headers may not hold them all.
    case "minimal" where warnings.isEmpty: response.body = []
    case "minimal", "operationoutcome":
      response.body = JSONValue.success("\(name.location) is stored.", warnings: warnings).serialized()
    default: break
    }
    response.headers.set("etag", name.entityTag)
    response.headers.set("location", "\(call.base)/\(name.location)")
    return response
  }
}

extension HTTPResponse {
  func noting<Result>(_ performed: Performed<Result>) -> HTTPResponse {
    var response = self
    if performed.isRepeat { response.headers.set("x-repeat", "true") }
    if let time = performed.clusterTime { response.headers.set("x-cluster-time", "\(time)") }
    if let time = performed.statedTime { response.headers.set("x-stated-time", "\(time)") }
    response.add(performed.warnings)
    return response
  }

  /// The maximum number of `X-Warning-Text` headers, because proxies and clients reject long headers. Operations and
  /// transactions also list their warnings in the body.
  static let warningTextsMax: Int = 8

  mutating func add(warningCode code: String) {
    headers.append("x-warning", code)
    headers.append("x-warning-level", "\(code): \(EncounterWarning.Level(ofCode: code).rawValue)")
  }

  mutating func add(_ warnings: [EncounterWarning]) {
    var codes: Set<EncounterWarning.Code> = []
    for warning in warnings where codes.insert(warning.code).inserted { add(warningCode: warning.code.name) }
    for warning in warnings.prefix(Self.warningTextsMax) {
      headers.append("x-warning-text", "\(warning.code): \(warning)".shortened(to: TextLimit.name))
    }
  }
}
