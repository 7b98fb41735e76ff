import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetWire
import Synchronization

/// Serves the access log as FHIR AuditEvent resources.
///
/// The log holds no content of patients' records, so entries about restricted patients are not masked. Reading the log
/// is itself logged, as an access to a list and not to one patient's record.
struct AuditEventEndpoint {
  let reader: FHIRReader

  static let type: String = "AuditEvent"
  fileprivate static let reasons: String = "http://terminology.hl7.org/CodeSystem/v3-ActReason"
  private static let actions: [String: Set<AccessQuery.Kind>] = ["R": [.read, .refusal], "E": [.write]]
  private static let outcomes: [String: Set<AccessQuery.Kind>] = ["0": [.read, .write], "4": [.refusal]]

  static var search: SearchDefinition {
    func optional(_ name: String, _ kind: String, _ form: String, most: Int = 1) -> SearchDefinition.Parameter {
      SearchDefinition.Parameter(name: name, kind: kind, form: form, times: 0...most)
    }
    var search = SearchDefinition(
      type, optional("patient", "reference", "Patient/ID or SYSTEM|NUMBER"),
      optional("agent", "special", "USER, PRINCIPAL or SUPPLIER"),
      optional("date", "date", "DATE, optionally prefixed with ge, gt, le or lt", most: 2),
      optional("purpose", "token", "BTG"),
      optional("action", "token", "R or E"), optional("outcome", "token", "0 or 4"),
      optional("_cursor", "special", "the value from the 'next' link")
    ) { _ in [] }
    search.make = { try await AuditEventEndpoint(reader: $0.reader).answer($0, $1) }
    return search
  }

  /// Returns a refusal unless the caller may read all keys of every nation. Permission for the access log's own rows is
  /// not enough: every service needs that to write its entries, but not every service should see who accessed a record.
  private var refusal: Problem? {
    Nation.allCases.lazy.compactMap {
      reader.call.pass?.refusal(of: .read(.range(RangeQuery(range: .all))), in: "\($0)")
    }.first
  }

  /// Returns the access log entry with this id, or nil if there is none or the caller may not read the log. Nil is not
  /// an error, because the id may belong to an imported AuditEvent.
  func event(_ id: ResourceID) async throws -> JSONValue? {
    guard refusal == nil, let request = Identifier(id.text) else { return nil }
    try await noteRead(about: nil)
    return try await reader.unpinned.allowingEachRead(reader.timeout).access(request)?.auditEvent
  }

  private func noteRead(about patient: ResourceID?) async throws {
    let shown = "the access log" + (patient.map { " of \(R4.Patient.type)/\($0)" } ?? "")
    await reader.call.oversight?.record([try reader.call.access(to: .everybody(.england), shown: shown)])
  }

  private func query(of question: SearchDefinition.SearchArguments) async throws -> AccessQuery {
    var query = AccessQuery()
    if let text = try question.optional("patient", \.self) {
      query.patient = ReferenceParser.reference(text, to: R4.Patient.type, base: reader.base)
      if query.patient?.text != Access.everybody { query.patient = try await question.reference(to: R4.Patient.type) }
      reader.notes.facts.withLock { $0.disclosure.asked = nil }
    }
    query.reader = try question.optional("agent") { String($0.trimmingPrefix("|")) }
    let dates = try question.all("date") { SearchDate($0) }
    (query.from, query.before) = (dates.compactMap(\.from).max(), dates.compactMap(\.before).min())
    query.isBreakGlass =
      try question.optional("purpose") { $0.trimmingPrefix(Self.reasons + "|") == "BTG" ? true : nil } ?? false
    for (name, kinds) in [("action", Self.actions), ("outcome", Self.outcomes)] {
      if let wanted = try question.optional(name, { kinds[$0] }) { query.kinds.formIntersection(wanted) }
    }
    return query
  }

  private func answer(_ question: SearchDefinition.SearchArguments, _ page: PagingParameters) async throws
    -> FHIRReader.ReadResponse
  {
    if let refusal { throw refusal }
    let (query, cursor) = (try await query(of: question), try question.optional("_cursor", \.self))
    try await noteRead(about: query.patient)
    let store = reader.unpinned.reportingDamage { [gaps = reader.gaps] in gaps.note($0) }
    func read(_ limit: Int, after cursor: String?) async throws -> AccessPage {
      try await store.allowingEachRead(reader.timeout).accesses(
        matching: query, after: cursor, limit: min(limit, PagingParameters.rowsMax), without: reader.silent)
    }
    // Read `page.offset` extra entries, which are skipped below. This release pages by cursor, but the `next` links of
    // earlier releases use an offset.
    let found = try await read(page.offset + page.count, after: cursor)
    await reader.warn(of: found.warnings)
    let whole = page.isCounted ? try await read(PagingParameters.rowsMax, after: nil) : cursor == nil ? found : nil
    if page.count == 0, whole?.next != nil {
      throw Problem.tooMuch("too many entries to count: page through them instead")
    }
    let entries = found.accesses.dropFirst(page.offset).map { access -> JSONValue in
      ["fullUrl": .string("urn:uuid:\(access.request)"), "resource": access.auditEvent, "search": ["mode": "match"]]
    }
    var answer = page.bundle(
      "searchset", entries + reader.outcomeEntries(), total: whole?.next == nil ? whole?.accesses.count : nil,
      next: found.next.map { [("_cursor", $0)] } ?? [], by: reader)
    answer.tag(doubtful: found.possible.map { "\(R4.Patient.type)/\($0)" })
    return answer
  }
}

extension RecordedAccess {
  fileprivate var auditEvent: JSONValue {
    let emergency: JSONValue? = breakGlass.map {
      [
        "coding": [["system": .string(AuditEventEndpoint.reasons), "code": "BTG"]],
        "text": .string($0),
      ]
    }
    let purposes = [purpose.map { JSONValue.object(present: ["text": .string($0)]) }, emergency].compactMap(\.self)
    func filled(_ text: String) -> JSONValue? { text.isEmpty ? nil : .string(text) }
    let user = JSONValue.object(present: [
      "role": filled(agent.role).map { [["text": $0]] },
      "who": filled(agent.user).map { ["identifier": ["value": $0]] },
      "name": .text(agent.displayName), "requestor": true,
    ])
    let others = [
      ("organisation", agent.organisation), ("software", agent.software), ("certificate", certificate ?? ""),
      ("session", agent.session ?? ""), ("session signer", agent.sessionSigner ?? ""),
    ].compactMap { kind, name in
      filled(name).map { name -> JSONValue in
        ["type": ["text": .string(kind)], "who": ["identifier": ["value": name]], "requestor": false]
      }
    }
    let period: JSONValue = ["start": .string("\(at)"), "end": .string("\(at.adding(seconds: Access.repeatSeconds))")]
    var remark: String?
    if isUnchecked { remark = "It could not be checked whether the record is restricted." }
    if liftsRestriction { remark = "The restriction was lifted." }
    let person: [JSONValue] =
      patient.text == Access.everybody ? [] : [["what": ["reference": .string("\(R4.Patient.type)/\(patient)")]]]
    return .object(present: [
      "resourceType": "AuditEvent", "id": .string("\(request)"),
      "type": [
        "system": "http://dicom.nema.org/resources/ontology/DCM", "code": "110110", "display": "Patient Record",
      ],
      "subtype": [.coding("operation", operation)], "action": isRead || isRefused ? "R" : "E",
      "recorded": .string("\(at)"),
      "period": isRead || isRefused ? period : Optional.none, "outcome": isRefused ? "4" : "0",
      "outcomeDesc": .text(remark),
      "purposeOfEvent": .list(purposes), "agent": .array([user] + others),
      "source": ["site": .string("\(nation)"), "observer": ["display": "Quartet"]],
      "entity": .list(person + subjects.map { ["description": .string($0)] }),
    ])
  }
}
