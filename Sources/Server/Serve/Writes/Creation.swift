import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON

/// One resource that a caller wants created.
struct Submission: Sendable {
  let json: JSONValue
  var doubts: [String] = []
  /// The other entries of a transaction may name it by these two.
  var fullURL: String?
  var sourceID: String?
  var condition: SaveResources.Condition?

  var type: String { json["resourceType"]?.string ?? "" }

  /// Whether it has a condition, or names something by a number or a search.
  var needsLookUp: Bool {
    condition != nil || json[json.patientMember]?.patientNumber != nil || json.references.contains { $0.contains("?") }
  }

  init(_ json: JSONValue) { self.json = json }

  /// - Parameter query: the condition, or nothing.
  init(creating given: JSONValue, unless query: [QueryItem]) throws(Problem) {
    var resource = given
    resource.setMember("id", to: nil)
    (json, doubts) = try Call.validatedWithDoubts(resource)
    sourceID = given["id"]?.string
    guard !query.isEmpty else { return }
    guard let condition = SaveResources.Condition(query, for: type) else { throw Self.conditionNotServed(for: type) }
    guard condition.isMet(by: json) else {
      throw .invalid("\(type).identifier", "the resource does not have the identifier of the condition")
    }
    self.condition = condition
  }

  private static func conditionNotServed(for type: String) -> Problem {
    .notServed(
      type == R4.Patient.type
        ? "the only condition served for a Patient is 'identifier=SYSTEM|NUMBER', with a valid NHS, CHI or H&C number"
        : "the only condition served for \(type) is 'identifier=SYSTEM|VALUE'")
  }
}

extension SaveResources.Condition {
  init?(_ query: [QueryItem], for type: String) {
    guard query.count == 1, query[0].name == "identifier", !query[0].value.contains(",") else { return nil }
    if type == R4.Patient.type {
      guard let number = Search.patientNumber(query[0].value) else { return nil }
      self = .number(number)
    } else {
      let parts = query[0].value.split(separator: "|", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
      guard let value = parts.last, !value.isEmpty else { return nil }
      self = .identifier(system: parts.count == 2 && !parts[0].isEmpty ? parts[0] : nil, value: value)
    }
  }
}

/// A POST of one resource is a transaction with one entry.
extension Writer {
  /// Reads a query that may stand behind its type and the server's address.
  static func condition(_ text: String) throws(Problem) -> [QueryItem] {
    let isAlone = text.prefix { $0 != "?" }.contains("=")
    let query = isAlone ? text : String(text.drop { $0 != "?" }.dropFirst())
    let items = try HTTPRequest(method: .get, path: "/", query: query).decodedQuery()
    guard !items.isEmpty else { throw .badRequest("a condition takes a query, as identifier=SYSTEM|VALUE") }
    return items.filter { !Presentation.parameters.contains($0.name) }
  }

  func create(_ type: String) async throws -> HTTPResponse {
    let condition = try call.query() + (call.request.headers["if-none-exist"].map(Self.condition) ?? [])
    let saved = try await save([try Submission(creating: try call.body(type), unless: condition)])
    if let performed = saved.performed { return await answer(.created, performed.result.resources[0], of: performed) }
    guard let found = saved.existing[0] else { preconditionFailure("an entry was neither found nor created") }
    var response = answer(.ok, found.name, found, warnings: saved.warnings)
    if response.body == found.served.serialized() { response.body = await call.disclosing(found).serialized() }
    response.add(saved.warnings)
    return response
  }

  func transaction(_ given: [JSONValue]) async throws -> HTTPResponse {
    let submissions = try given.enumerated().map { try submission($1, at: $0) }
    let placeholders = submissions.compactMap(\.fullURL)
    guard Set(placeholders).count == placeholders.count else {
      throw Problem.invalid("Bundle.entry.fullUrl", "two entries have the same fullUrl")
    }
    for (place, submission) in submissions.enumerated() {
      guard submission.json.references.allSatisfy({ !$0.hasPrefix("urn:uuid:") || placeholders.contains($0) }) else {
        throw Problem.invalid(
          "Bundle.entry[\(place)]", "entry \(place) refers to an entry that the bundle does not have")
      }
    }
    let saved = try await save(submissions)
    let names = saved.performed?.result.resources ?? saved.existing.compactMap { $0?.name }
    var entries: [JSONValue] = []
    for (name, existing) in zip(names, saved.existing) {
      // The first entry also has the warnings that are about none of the entries.
      let warnings = saved.warnings.filter { warning in
        name == (names.first { warning.about.contains($0.reference) } ?? names[0])
      }
      var isNew = existing == nil
      if saved.performed?.isRepeat == true, submissions[entries.count].condition != nil {
        isNew = (try? await hasMade(name)) ?? isNew
      }
      entries.append(await entry(name, isNew: isNew, warnings: warnings))
    }
    var response = HTTPResponse.fhir(
      .ok, .object(present: ["resourceType": "Bundle", "type": "transaction-response", "entry": .list(entries)]))
    if let performed = saved.performed { return response.noting(performed) }
    response.add(saved.warnings)
    return response
  }

  private func submission(_ entry: JSONValue, at place: Int) throws(Problem) -> Submission {
    let request = entry["request"] ?? [:]
    let type = entry["resource"]?["resourceType"]?.string ?? ""
    guard let json = entry["resource"], SaveResources.types.contains(type), request["method"] == "POST" else {
      throw .notServed(
        "entry \(place) is not served: a transaction has only POSTs of \(SaveResources.types.joined(separator: ", ")). "
          + "Name staff and organisations by an identifier instead, and use 'ifNoneExist' instead of PUT. "
          + "A batch takes other requests, and 'quartet import' takes any bundle")
    }
    let url = request["url"]?.string ?? ""
    guard url.prefix(while: { $0 != "?" }).split(separator: "/").last == type[...] else {
      throw .invalid("Bundle.entry[\(place)].request.url", "entry \(place) must have the 'url' \(type)")
    }
    guard ["ifMatch", "ifNoneMatch", "ifModifiedSince"].allSatisfy({ request[$0] == nil }) else {
      throw .notServed("entry \(place) is a POST, so it takes no condition but 'ifNoneExist'")
    }
    do throws(Problem) {
      var condition: [QueryItem] = []
      for case let text? in [url.contains("?") ? url : nil, request["ifNoneExist"]?.string] {
        condition += try Self.condition(text)
      }
      var submission = try Submission(creating: json, unless: condition)
      submission.fullURL = entry["fullUrl"]?.string
      return submission
    } catch {
      var problem = error
      problem.message = "entry \(place): \(problem.message)"
      throw problem
    }
  }

  private func entry(_ name: VersionedID, isNew: Bool, warnings: [EncounterWarning]) async -> JSONValue {
    let wish = call.request.preference("return")
    let stored =
      wish == "representation" ? try? await store.version(name.version, name.type, name.id, timeout: call.timeout) : nil
    var resource = stored?.served
    if let stored, !isNew { resource = await call.disclosing(stored) }
    let hasOutcome = !warnings.isEmpty || wish == "operationoutcome"
    let response = JSONValue.object(present: [
      "status": isNew ? "201 Created" : "200 OK", "location": .string(name.location), "etag": .string(name.entityTag),
      "outcome": hasOutcome ? .success("It is stored.", warnings: warnings) : Optional.none,
    ])
    return .object(present: [
      "fullUrl": stored.map { .string("\(call.base)/\($0.name.reference)") }, "resource": resource,
      "response": response,
    ])
  }

  /// A record that this very request has made is the right one, whatever has been corrected in it since.
  func hasMade(_ record: VersionedID) async throws -> Bool {
    try await store.history(record.type, record.id, timeout: call.timeout).last?.request == request.id
  }

  // MARK: Saving

  private struct Saved {
    /// For each entry, the resource that met its condition.
    var existing: [StoredVersion?]
    /// It is nil if nothing was left to create.
    var performed: Performed<Written>?
    var warnings: [EncounterWarning]
  }

  private func save(_ submissions: [Submission]) async throws -> Saved {
    guard call.request.headers["if-match"] == nil else {
      throw Problem.badRequest("'If-Match' does not go with a new resource")
    }
    if let repeated = try await repeated(submissions) { return repeated }
    var refusal: (error: EncounterError, found: Int)?
    while true {
      let resolver = try await Resolver(writer: self, submissions)
      let found = resolver.existing.count { $0 != nil }
      guard found < submissions.count else { return Saved(existing: resolver.existing, warnings: resolver.warnings) }
      // A rival request has met a condition meanwhile, so each further round finds more.
      if let refusal, refusal.found >= found { throw try await explained(refusal.error, of: submissions) }
      do {
        var performed = try await Self.refusingMissingReferences { try await perform(try await resolver.entries()) }
        performed.warnings += resolver.warnings
        return Saved(existing: resolver.existing, performed: performed, warnings: performed.warnings)
      } catch let error as EncounterError
        where error.code == .duplicate && submissions.contains(where: { $0.condition != nil })
      {
        refusal = (error, found)
      }
    }
  }

  /// A number may lead to another record by now, even in another nation. So a repeat looks nothing up again.
  private func repeated(_ submissions: [Submission]) async throws -> Saved? {
    guard !request.isNew, submissions.contains(where: \.needsLookUp),
      let nation = try await store.home(ofRequest: request.id, timeout: min(call.timeout, .seconds(1)))
    else { return nil }
    if submissions.count == 1, let resolver = try? await Resolver(writer: self, submissions),
      let found = resolver.existing[0], try await hasMade(found.name)
    {
      return Saved(existing: [found], warnings: resolver.warnings)
    }
    var saving = SaveResources(at: nation, submissions.map { SaveResources.Entry($0.json, placeholder: $0.fullURL) })
    saving.isKnownRepeat = true
    let performed = try await store.perform(saving, as: request)
    return Saved(existing: submissions.map { _ in nil }, performed: performed, warnings: performed.warnings)
  }

  /// A number is claimed before its record is stored, so a rival's patient may not be there to be found yet.
  private func explained(_ refusal: EncounterError, of submissions: [Submission]) async throws -> any Error {
    guard let patient = submissions.first(where: { $0.type == R4.Patient.type && $0.condition != nil }) else {
      return refusal
    }
    for number in PersonIdentity(patient: patient.json).verified {
      if try await !store.findPatients(number, timeout: call.timeout).patients.isEmpty { return refusal }
    }
    return Problem.unavailable("another request is registering one of this patient's numbers: ask again")
  }

  private func perform(_ entries: [SaveResources.Entry]) async throws -> Performed<Written> {
    let saving = SaveResources(at: try await home(of: entries), entries)
    var request = request
    if let start = saving.openingTime(now: request.at) {
      request.at = start
      request.isFromPaper = true
    }
    return try await store.perform(saving, as: request)
  }

  /// A home tag or a new patient decides first, then the encounter, then the patient who is referred to.
  private func home(of entries: [SaveResources.Entry]) async throws -> Nation {
    let contentHome = ContentHome(nhs: .england)
    // A tag counts before a patient's number, so the resources that are no patients come first.
    let ordered = entries.filter { R4.Patient(json: $0.json) == nil } + entries.filter { $0.existing == nil }
    if let nation = ordered.lazy.compactMap({ contentHome.statedHome(of: $0.json) }).first { return nation }
    for (member, type) in [
      ("encounter", R4.Encounter.type), ("subject", R4.Patient.type), ("patient", R4.Patient.type),
    ] {
      if let nation = entries.compactMap(\.existing).first(where: { $0.type == type })?.id.home { return nation }
      let references = entries.compactMap { $0.resolved[member]?["reference"]?.string }
      guard let reference = references.first(where: { $0.hasPrefix("\(type)/") }) else { continue }
      guard let id = Notation.reference(reference, to: type, base: call.base) else { continue }
      if let nation = try await locate(type, id).home { return nation }
    }
    return .england
  }
}
