import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetIdentifiers
import QuartetImport
import QuartetJSON

/// Carries out the write of one request. What it asks of the library follows from the request alone, so that a repeat is
/// the same operation at every server.
struct Writer: Sendable {
  let call: Call
  let store: GuardedStore
  var request: Request

  static let updatedTypes: [String] = [R4.Patient.type] + SaveResources.findingTypes
  private static let entriesMax: Int = 64

  /// An imported id may stand in several nations. All must answer, or a repeat could reach another nation's resource.
  func locate(_ type: String, _ id: ResourceID) async throws -> ResourceID {
    let ledger = Ledger(call.pass, pins: [:])
    return try await ledger.whole { try await ledger.guarding(call.cluster).locate(type, id, timeout: call.timeout) }
  }

  func create(_ type: String) async throws -> HTTPResponse {
    var json = try call.body(type)
    json.setMember("id", to: nil)
    json = try Call.validated(json, .whole)
    var condition = try call.query()
    if let header = call.request.headers["if-none-exist"] {
      var stated = call.request
      stated.query = String(header.trimmingPrefix("\(call.base)/").trimmingPrefix("\(type)?"))
      guard let items = stated.queryItems, !items.isEmpty else {
        throw Problem.badRequest("'If-None-Exist' takes a query")
      }
      condition += items
    }
    guard !condition.isEmpty else { return try await created(json) }
    guard type == R4.Patient.type, condition.count == 1, condition[0].name == "identifier",
      let number = Search.patientNumber(condition[0].value)
    else { throw Problem.notServed("the only condition served is 'identifier=SYSTEM|NUMBER', for a Patient") }
    return try await create(json, unlessSomebodyHas: number)
  }

  private func create(_ patient: JSONValue, unlessSomebodyHas number: PatientNumber) async throws -> HTTPResponse {
    let person = PersonIdentity(patient: patient)
    guard person.numbers.contains(number) else {
      throw Problem.invalid("Patient.identifier", "the patient does not have the number of the condition")
    }
    if let existing = try await holder(of: number, like: patient) { return existing }
    guard person.verified.contains(number) else {
      throw Problem.invalid(
        "Patient.identifier",
        "only a verified number can be a condition: mark it as verified, or leave the condition out")
    }
    do { return try await created(patient) } catch let error as EncounterError where error.code == .duplicate {
      var isAnotherTaken = false
      for other in person.verified where other != number {
        if try await !store.findPatients(other, timeout: call.timeout).patients.isEmpty { isAnotherTaken = true }
      }
      if let existing = try await holder(of: number, like: patient) { return existing }
      if isAnotherTaken { throw error }
      throw Problem.unavailable("another request is registering one of this patient's numbers: ask again")
    }
  }

  private func holder(of number: PatientNumber, like patient: JSONValue) async throws -> HTTPResponse? {
    let person = PersonIdentity(patient: patient)
    let damage = DamageLog()
    let store = store.reportingDamage { damage.note($0) }
    let found = try await store.findPatients(number, timeout: call.timeout)
    if let nation = found.silent.first {
      throw Problem.unavailable("'\(nation)' does not answer, and may know the patient")
    }
    let people = try await store.people(among: found, timeout: call.timeout).filter(\.identity.isActive)
    let records = try await store.current(people.map { (R4.Patient.type, $0.id) }, timeout: call.timeout)
    // The patient may be the one whose record cannot be read, and must not be registered a second time.
    if records.isEmpty, let row = damage.rows.first { throw EncounterError(.damaged, row.warning) }
    guard let record = records.first, let holder = people.first else { return nil }
    guard people.count == 1 else {
      throw Problem(.preconditionFailed, "duplicate", "several patients have this number")
    }
    if let doubt = person.doubt(thatItIs: holder.identity), try await !hasMade(record.name) {
      throw Problem(
        .conflict, "anothers-record", "\(record.name.reference) has this number, and \(doubt): check who it is")
    }
    var response = HTTPResponse.fhir(.ok, record)
    response.headers.set("location", "\(call.base)/\(record.name.location)")
    // The record is returned as it is, so an alert that the caller has brought must not vanish without a word.
    if let stated = R4.Patient(json: patient), let stored = R4.Patient(json: record.json) {
      response.add(stated.warnings(ofAlertsNotIn: stored, record.name))
    }
    return response
  }

  /// A record that this very request has made is the right one, whatever has been corrected in it since.
  private func hasMade(_ record: VersionedID) async throws -> Bool {
    try await store.history(record.type, record.id, timeout: call.timeout).last?.request == request.id
  }

  private func created(_ json: JSONValue) async throws -> HTTPResponse {
    let performed = try await save([SaveResources.Entry(json)])
    return await answer(.created, performed.result.resources[0], of: performed)
  }

  func transaction() async throws -> HTTPResponse {
    let bundle = try call.body("Bundle")
    guard bundle["type"] == "transaction" else {
      throw Problem.notServed("only a Bundle of type transaction is served")
    }
    let given = bundle["entry"]?.array ?? []
    guard !given.isEmpty else { throw Problem.invalid("Bundle.entry", "a transaction needs an entry") }
    guard given.count <= Self.entriesMax else {
      throw Problem.tooMuch("a transaction has \(Self.entriesMax) entries at most")
    }
    let placeholders = given.compactMap { $0["fullUrl"]?.string }
    guard Set(placeholders).count == placeholders.count else {
      throw Problem.invalid("Bundle.entry.fullUrl", "two entries have the same fullUrl")
    }
    let entries = try given.enumerated().map { place, entry in
      guard var json = entry["resource"], let type = json["resourceType"]?.string, SaveResources.types.contains(type),
        entry["request"]?["method"] == "POST", entry["request"]?["url"]?.string?.trimmingPrefix("/") == type[...],
        entry["request"]?.members?.count == 2
      else {
        let types = SaveResources.types.joined(separator: ", ")
        throw Problem.notServed(
          "entry \(place) is not served: a transaction has only POSTs of \(types), without conditions")
      }
      json.setMember("id", to: nil)
      guard json.references.allSatisfy({ !$0.hasPrefix("urn:") || placeholders.contains($0) }) else {
        throw Problem.invalid("Bundle.entry[\(place)]", "it refers to an entry that the bundle does not have")
      }
      return SaveResources.Entry(try Call.validated(json, .whole), placeholder: entry["fullUrl"]?.string)
    }
    let performed = try await save(entries)
    let names = performed.result.resources
    let responses = names.map { name -> JSONValue in
      // The first entry also has the warnings that are about none of the entries.
      let warnings = performed.warnings.filter { warning in
        name == (names.first { warning.about.contains($0.reference) } ?? names[0])
      }
      let response = JSONValue.object(present: [
        "status": "201 Created", "location": .string(name.location), "etag": .string(name.entityTag),
        "outcome": warnings.isEmpty ? Optional.none : .success("It is stored.", warnings: warnings),
      ])
      return ["response": response]
    }
    return HTTPResponse.fhir(
      .ok, ["resourceType": "Bundle", "type": "transaction-response", "entry": .array(responses)]
    )
    .noting(performed)
  }

  private func save(_ entries: [SaveResources.Entry]) async throws -> Performed<Written> {
    guard request.expectedVersion == nil else { throw Problem.badRequest("'If-Match' does not go with a new resource") }
    var request = request
    if let period = entries.lazy.compactMap({ R4.Encounter(json: $0.json)?.json["period"] }).first {
      guard let start = period["start"]?.string.flatMap({ Instant($0) }), period["end"] == nil else {
        throw Problem.invalid("Encounter.period", "a new encounter's period starts at an instant, and has no end")
      }
      (request.at, request.isFromPaper) = (start, true)
    }
    return try await store.perform(SaveResources(at: try await home(of: entries.map(\.json)), entries), as: request)
  }

  /// A home tag or a new patient's number decides first, then the encounter, then the patient.
  private func home(of resources: [JSONValue]) async throws -> Nation {
    // A tag counts before a patient's number, so the resources that are no patients come first.
    let nonPatients = resources.filter { R4.Patient(json: $0) == nil }
    let contentHome = ContentHome(nhs: .england)
    let statedHomes = (nonPatients + resources).compactMap { contentHome.statedHome(of: $0) }
    if let nation = statedHomes.first { return nation }

    for (member, type) in [
      ("encounter", R4.Encounter.type), ("subject", R4.Patient.type), ("patient", R4.Patient.type),
    ] {
      let references = resources.compactMap { $0[member]?["reference"]?.string }
      guard let reference = references.first(where: { $0.hasPrefix("\(type)/") }) else { continue }
      guard let id = Notation.reference(reference, to: type, base: call.base) else { continue }
      if let nation = try await locate(type, id).home { return nation }
    }
    return .england
  }

  func update(_ type: String, _ id: ResourceID) async throws -> HTTPResponse {
    let given = try call.body(type)
    guard given["id"]?.string == id.text else { throw Problem.badRequest("the body's id must be the one in the path") }
    let (json, located) = (try Call.validated(given, .whole), try await locate(type, id))
    let performed =
      if type == R4.Patient.type { try await amend(located, to: given) } else {
        try await store.perform(ReviseFinding(located, to: json), as: try versioned(by: given))
      }
    return await answer(.ok, performed.result, of: performed)
  }

  /// Compares with the version that the caller names, which never changes.
  func amend(_ id: ResourceID, to given: JSONValue) async throws -> Performed<VersionedID> {
    let (request, json) = (try versioned(by: given), try Call.validated(given, .whole))
    guard let patient = R4.Patient(json: json), json["id"].map({ $0.string == id.text }) ?? true else {
      throw Problem.badRequest("the patient's id must be the one in the path")
    }
    guard
      let before = try await store.version(request.expectedVersion ?? 0, R4.Patient.type, id, timeout: call.timeout)?
        .json
    else { throw Problem(.preconditionFailed, "conflict", "the resource has no such version: read it again") }
    guard json["link"] == before["link"], json["active"] ?? true == before["active"] ?? true else {
      throw Problem.invalid("Patient", "'link' and 'active' cannot be written: use $mergePatients")
    }
    if let obstacle = PersonIdentity(patient: json).obstacle(toReplacing: PersonIdentity(patient: before)) {
      throw Problem(.conflict, "anothers-record", "this may be another person: \(obstacle)")
    }
    return try await store.perform(AmendPatient(id, to: patient), as: request)
  }

  private func versioned(by resource: JSONValue) throws(Problem) -> Request {
    var request = request
    request.expectedVersion = request.expectedVersion ?? resource["meta"]?["versionId"]?.string.flatMap { UInt64($0) }
    guard request.expectedVersion != nil else {
      throw Problem(
        .preconditionRequired, "no-version", "name the version that you read, in 'If-Match' or meta.versionId")
    }
    return request
  }

  func delete(encounter id: ResourceID) async throws -> HTTPResponse {
    let marking = MarkEnteredInError(try await locate(R4.Encounter.type, id), reason: "deleted over FHIR")
    let text = "The encounter is marked as entered in error. Its history stays."
    do {
      let performed = try await store.perform(marking, as: request)
      return HTTPResponse.fhir(.ok, .success(text, warnings: performed.warnings)).noting(performed)
    } catch  where error.code == .invalidTransition {
      guard try await store.newest(R4.Encounter.type, id, timeout: call.timeout).isHidden else { throw error }
      return .fhir(.ok, .success(text, warnings: await store.withdrawParts(of: marking.encounter, as: request)))
    }
  }

  /// The write stands, so a failure to read it back must not look like a refusal.
  private func answer<Result>(_ status: HTTPStatus, _ name: VersionedID, of performed: Performed<Result>) async
    -> HTTPResponse
  {
    let stored = try? await store.version(name.version, name.type, name.id, timeout: call.timeout)
    let body = stored?.served ?? .success("\(name.location) is stored, but it could not be read back.", warnings: [])
    var response = HTTPResponse.fhir(status, body).noting(performed)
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

  /// Proxies and clients refuse long headers. An answer that may have more warnings has them in its body too.
  private static let warningTextsMax: Int = 8

  fileprivate mutating func add(_ warnings: [EncounterWarning]) {
    var codes: Set<EncounterWarning.Code> = []
    for warning in warnings where codes.insert(warning.code).inserted { headers.append("x-warning", warning.code.name) }
    for warning in warnings.prefix(Self.warningTextsMax) {
      headers.append("x-warning-text", "\(warning.code): \(warning)".shortened(to: TextLimit.name))
    }
  }
}

extension JSONValue {
  var references: [String] {
    let own = self["reference"]?.string.map { [$0] } ?? []
    return own + (array ?? members?.map(\.value) ?? []).flatMap(\.references)
  }
}
