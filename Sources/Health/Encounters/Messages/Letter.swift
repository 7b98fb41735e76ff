package import QuartetBase
import QuartetJSON

/// A message of the channel `pem` as a page that a practice can read and print.
package struct Letter: Sendable {
  package let message: ResourceID
  package let call: ResourceID
  package let recipients: [String]
  private let title: String
  private let replacement: [String]
  private let sections: [(heading: String, lines: [String])]

  /// Returns the page for one recipient. It has no script, and loads nothing.
  package func html(for recipient: String) -> String {
    let purpose: String = recipient == recipients.first ? "for action" : "for information"
    let body: [String] = sections.filter { !$0.lines.isEmpty }.map { heading, lines in
      "<h2>\(heading)</h2>\n" + lines.map { "<p>\(Self.escaped($0))</p>\n" }.joined()
    }
    return """
      <!doctype html>
      <html lang="en-GB">
      <meta charset="utf-8">
      <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
      <title>\(title)</title>
      <style>
      body { max-width: 45rem; margin: 2rem auto; font: 11pt/1.35 sans-serif; }
      h1 { font-size: 16pt; }
      h2 { margin: 1em 0 .2em; font-size: 12pt; border-bottom: 1px solid; break-after: avoid; }
      p { margin: .15em 0; overflow-wrap: anywhere; white-space: pre-line; unicode-bidi: plaintext; }
      </style>
      <h1>\(title)</h1>
      <p>Confidential. To \(Self.escaped(recipient)), \(purpose). Letter \(message). All times are UK time.</p>
      \(replacement.map { "<p><strong>\(Self.escaped($0))</strong></p>\n" }.joined())\(body.joined())</html>

      """
  }

  private static func escaped(_ text: String) -> String {
    let entities: [Unicode.Scalar: String] = ["&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&quot;"]
    return TerminalText.escaped(text, keeping: ["\n", "\t"]).unicodeScalars.map { entities[$0] ?? String($0) }.joined()
  }
}

extension Letter {
  /// - Parameter parts: the call's resources.
  fileprivate init(
    _ message: R4.Communication, _ id: ResourceID, about call: R4.Encounter, _ callID: ResourceID,
    of patient: R4.Patient?,
    parts: [StoredJSON]
  ) {
    self.message = id
    self.call = callID
    recipients = message.recipients
    let person = ("Patient", Self.lines(of: patient.map(call.completing)))
    guard message.isReport else {
      let booking: ResourceID? = message.json["about"]?[0]?.referenced(R4.Appointment.type)
      title = "Correction of an appointment's patient"
      replacement = ["This appointment was booked in another patient's name. It is for the patient below."]
      sections = [person, ("Appointment", parts.filter { $0.id == booking }.flatMap(\.lines))]
      return
    }
    let isCorrection: Bool = message.topic == .correctEncounter
    title = isCorrection ? "Corrected report of an urgent care call" : "Report of an urgent care call"
    replacement = isCorrection ? Self.replacement(by: id, of: call, among: parts) : []
    let valid: [StoredJSON] = parts.filter { !$0.json.isEnteredInError }
    func lines(_ types: String...) -> [String] { valid.filter { types.contains($0.type) }.flatMap(\.lines) }
    let allergies: [String] = valid.compactMap { R4.AllergyIntolerance(json: $0.json) }.map {
      $0.json.allergyText + ($0.ending.map { " (\($0))" } ?? "")
    }
    sections = [
      person, ("Call", Self.lines(of: call, callID)), ("Allergies recorded in this call", allergies),
      (
        "Medicines",
        lines(R4.MedicationRequest.type, R4.MedicationDispense.type, "MedicationAdministration", "MedicationStatement")
      ),
      ("Appointments", lines(R4.Appointment.type)),
      ("Findings and advice", lines("Observation", "Condition", "Procedure", R4.CarePlan.type)),
      ("Notes", call.notes.map { "\($0.at?.clockText ?? "") \($0.text)" }),
      ("Ambulances, callbacks and visits", lines(R4.Task.type)),
      ("Triage answers", lines(R4.QuestionnaireResponse.type)), ("Documents", lines("DocumentReference")),
      ("Not shown here: ask the service", Self.omitted(among: valid)),
    ]
  }

  /// Counts the call's clinical resources that no section describes.
  private static func omitted(among parts: [StoredJSON]) -> [String] {
    let covered: [String] = [
      R4.Encounter.type, R4.Patient.type, R4.Location.type, R4.Communication.type, R4.AllergyIntolerance.type,
      R4.Task.type, R4.ServiceRequest.type,
    ]
    let others: [StoredJSON] = parts.filter {
      $0.lines.isEmpty && !covered.contains($0.type) && $0.json["authorizingPrescription"] == nil
    }
    return Dictionary(grouping: others, by: \.type).map { "\($0): \($1.count)" }.sorted()
  }

  private static func labelled(_ facts: [(String, String?)]) -> [String] {
    facts.compactMap { name, value in value?.unlessBlank.map { "\(name): \($0)" } }
  }

  private static func lines(of patient: R4.Patient?) -> [String] {
    let names: [JSONValue] =
      patient?.json.elements("name").filter { !["old", "maiden"].contains($0["use"]?.string) } ?? []
    let born: String? = patient?.demographics.birthDate?.split(separator: "-").reversed().joined(separator: "/")
    return labelled([
      ("Name", names.lazy.compactMap(\.nameText).first ?? "not known"), ("Born", born ?? "not known"),
      ("Gender", patient?.demographics.gender),
      (
        "NHS, CHI or H&C number",
        patient?.numbers.map(\.number.digits).joined(separator: ", ").unlessBlank ?? "not known"
      ),
      ("Home", patient?.json.homeAddress), ("Alerts", patient?.alerts.map(\.name).joined(separator: ", ")),
    ])
  }

  private static func lines(of call: R4.Encounter, _ id: ResourceID) -> [String] {
    let code: String? = call.outcome?["coding"]?[0]?["code"]?.string
    let words: String? = call.outcome?.conceptText
    let isSNOMED: Bool = call.outcome?["coding"]?[0]?["system"] == "http://snomed.info/sct"
    return labelled([
      ("Service", call.service), ("Began", call.start?.clockText), ("Ended", call.end?.clockText),
      ("Complaint", call.json.complaint),
      ("Triage", [call.disposition, call.priorityCode].compactMap(\.self).joined(separator: ", ")),
      ("Outcome", isSNOMED && words == code ? code.map { "SNOMED CT \($0)" } : words), ("Clinician", call.clinician),
      ("Call", id.text),
    ])
  }

  /// Names the earlier letters that may have arrived.
  private static func replacement(by id: ResourceID, of call: R4.Encounter, among parts: [StoredJSON]) -> [String] {
    let reports: [(id: ResourceID, message: R4.Communication)] = parts.compactMap { part in
      R4.Communication(json: part.json).flatMap { $0.isReport ? (part.id, $0) : nil }
    }
    let own: [String] = reports.first { $0.id == id }?.message.recipients ?? []
    let earlier: [String] = reports.filter {
      $0.id != id && $0.message.lease != nil && $0.message.recipients.contains(where: own.contains)
    }.map { id, message in "letter \(id)" + (message.json["sent"]?.instant.map { " of \($0.clockText)" } ?? "") }
    let replaced: String = earlier.isEmpty ? "any earlier report of this call" : earlier.joined(separator: " and ")
    return ["This letter replaces \(replaced)."]
      + labelled([("Reason for the latest correction", call.correctionReason)])
  }
}

extension StoreContext {
  /// Returns the waiting `pem` messages of one nation's outbox whose calls the service has, each with its call.
  package func waitingLetters(of service: Service, in nation: Nation, before end: Instant) async throws(EncounterError)
    -> [(message: ResourceID, call: ResourceID)]
  {
    let ids: [ResourceID] = try await outbox(.postEvent, of: nation, before: end).map(\.message)
    let messages: [ResourceID: JSONValue] = try await bodies(R4.Communication.type, ids, near: nation)
    let pairs: [(message: ResourceID, call: ResourceID)] = ids.compactMap { id in
      guard let call = messages[id].flatMap({ R4.Communication(json: $0) })?.encounter else { return nil }
      return (id, ResourceID(call.text, at: nation) ?? call)
    }
    let calls: [ResourceID: JSONValue] = try await bodies(R4.Encounter.type, pairs.map(\.call), near: nation)
    return pairs.filter { calls[$0.call].flatMap { R4.Encounter(json: $0) }?.service == service.code }
  }

  /// Reads everything that a message's letter says. It fails unless the whole call can be read.
  package func letter(_ id: ResourceID, of callID: ResourceID) async throws(EncounterError) -> Letter {
    let parts: [StoredJSON] = try await everything(of: callID)
    let message: R4.Communication = try await read(R4.Communication.self, id).resource
    guard let call = parts.first.flatMap({ R4.Encounter(json: $0.json) }) else {
      throw .notFound(R4.Encounter.type, callID)
    }
    // The recipients were chosen for the patient whom the message first named.
    let first: R4.Communication = try await read(R4.Communication.self, id, version: 1).resource
    guard !message.isReport || first.json["subject"]?.referenced(R4.Patient.type) == call.patient else {
      throw EncounterError(
        .conflict,
        "the call was linked to another patient after its message was queued: correct it, and name the practice")
    }
    guard !message.recipients.isEmpty, message.recipients.allSatisfy(Service.isCode) else {
      throw EncounterError(.conflict, "the message names no recipient: tell them yourself, and give the message up")
    }
    var patient: R4.Patient?
    if let record = parts.first(where: { $0.type == R4.Patient.type }) {
      patient = try await read(R4.Patient.self, active(record.id) ?? record.id).resource
    }
    return Letter(message, id, about: call, callID, of: patient, parts: parts)
  }
}
