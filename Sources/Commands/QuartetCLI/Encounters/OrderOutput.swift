import QuartetBase
import QuartetEncounters
import QuartetJSON

/// A patient's name and date of birth, shown in lists so that staff can confirm the patient's identity. Both are nil
/// for a restricted record.
struct PatientLabel {
  private(set) var name: String?
  private(set) var born: String?

  init(_ patient: R4.Patient?) {
    guard let patient, !patient.alerts.contains(.restricted) else { return }
    name = patient.names.lazy.compactMap(\.nameText).first?.shortened(to: TextLimit.name)
    born = patient.json["birthDate"]?.string?.shortened(to: TextLimit.code)
  }
}

/// One row of a pharmacy's or clinic's list: each column's JSON key and its text.
typealias OrderColumns = [(name: String, text: String?)]

extension ListedOrder {
  var patientID: ResourceID? { PatientReference(in: json)?.record }

  var patientColumns: OrderColumns {
    let label = PatientLabel(patient)
    let alerts = (patient?.alerts.map(\.name) ?? ["unchecked"]) + warnings.map(\.code.name)
    let text = alerts.isEmpty ? patient?.alerts.text : Set(alerts).sorted().joined(separator: ", ")
    return [("name", label.name), ("birth_date", label.born), ("alerts", text)]
  }

  var itemColumns: OrderColumns {
    let quantity = json["dispenseRequest"]?["quantity"]?.quantityText
    func words(_ reference: JSONValue?) -> String? {
      (reference?["display"] ?? reference?["identifier"]?["value"] ?? reference?["reference"])?.string
    }
    return [("number", json["groupIdentifier"]?["value"]?.string)] + patientColumns + [
      ("medicine", R4.MedicationRequest(json: json)?.medicine?.conceptText ?? words(json["medicationReference"])),
      ("quantity", quantity), ("dosage", json.dosageText),
      ("prescriber", words(json["requester"])), ("supplied", supplied),
    ]
  }

  /// This prescription item's row in a pharmacy's table, with all of the patient's allergies in full. An allergy that
  /// appears to match the medicine gets no special label, because the match is only a guess, and highlighting it would
  /// make the other allergies seem less serious.
  var itemCells: [String] {
    var plain: ListedOrder = self
    for place in warnings.indices where warnings[place].code == .allergyToItem { plain.warnings[place].code = .allergy }
    return plain.itemColumns.cells + [allergyText, flagText]
  }

  private var flagText: String {
    let unread: [String] = gaps.filter { $0.part == .alerts }.map(\.description)
    return (flags.map(\.text) + unread).joined(separator: "; ").unlessBlank
      ?? (allergyStatus == nil ? "not checked" : "none recorded here")
  }

  var allergyText: String {
    let isIncomplete: Bool = allergyStatus != nil && warnings.contains { $0.code == .unchecked }
    let texts: [String] = allergies.map(\.line) + (isIncomplete ? ["some allergy records could not be read"] : [])
    let hasEnded: Bool = ["completed", "cancelled", "stopped", "entered-in-error"].contains(
      json["status"]?.string ?? "")
    let unchecked: String = hasEnded ? "not checked (item ended)" : "not checked"
    return texts.joined(separator: "; ").unlessBlank ?? (allergyStatus == nil ? unchecked : "nothing recorded here")
  }
}

extension OrderColumns {
  var cells: [String] { map { $0.text?.shortened(to: TextLimit.name) ?? "-" } }

  /// Returns the JSON object `row` with these columns added, and the order's patient, allergies and warnings.
  func added(to row: JSONValue, of order: ListedOrder?) -> JSONValue {
    var row = row
    row.setMember("patient", to: .text(order?.patientID.map { "Patient/\($0)" }) ?? .null)
    for (name, text) in self { row.setMember(name, to: .text(text) ?? .null) }
    if let order, let status = order.allergyStatus {
      row.setMember("allergy_status", to: .string(status.name))
      row.setMember("allergies", to: .array(order.allergies.map(\.json)))
      row.setMember("flags", to: .array(order.flags.map(\.json)))
      row.setMember("unread", to: .array(order.gaps.map(\.json)))
    }
    if let warnings = order?.warnings, !warnings.isEmpty { row.setMember("warnings", to: .array(warnings.map(\.json))) }
    return row
  }
}

extension EncounterDesk {
  /// Reads the prescription items or appointments of a list, and queues access log entries for their patients.
  func orders(_ type: String, _ ids: [ResourceID]) async throws -> [ListedOrder] {
    let orders = try await store.allowingEachRead(invocation.timeout()).orders(type, ids)
    try noteList()
    for patient in Set(
      orders.compactMap(\.patientID) + orders.flatMap { $0.allergies.map(\.record) + $0.flags.map(\.record) })
    {
      try noteAccess(to: patient)
    }
    return orders
  }

  func listAppointments() async throws -> ExitCode {
    let (nation, timeout) = (try neededNation("the service's nation"), try invocation.timeout())
    let now = try await clusterTime(nation)
    let within = try invocation.interval("--within") ?? .seconds(86_400)
    let from = invocation.has("--at") ? now : now.adding(seconds: -6 * 3_600)
    let warnings = try await store.within(timeout).archiveWarnings(in: [nation], since: from)
    let ids = try await store.within(timeout).appointments(
      ofService: try await healthcareService(invocation.required(0), timeout), at: nation,
      from: from, before: now.adding(seconds: within.milliseconds / 1_000),
      limit: try readLimit())
    let orders = try await orders(R4.Appointment.type, Array(ids.prefix(try limit())))
    let hasMore = ids.count > (try limit())
    var table = TextTable(["APPOINTMENT", "START", "STATUS", "NAME", "BORN", "ALERTS", "ENCOUNTER"])
    var rows: [JSONValue] = []
    for order in orders {
      let start = order.json["start"]?.string.flatMap { Instant($0) }
      let encounter = R4.Appointment(json: order.json)?.encounter.map { "Encounter/\($0)" }
      let columns: OrderColumns =
        [("status", order.json["status"]?.string)] + order.patientColumns + [("encounter", encounter)]
      table.add([order.id.text, start?.shown ?? Self.unknown] + columns.cells)
      let row: JSONValue = [
        "appointment": .string("Appointment/\(order.id)"), "start": .text(start?.description) ?? .null,
      ]
      rows.append(columns.added(to: row, of: order))
    }
    if invocation.isJSON {
      print(warning: warnings, ["appointments": .array(rows), "more": .bool(hasMore)])
      return .ok
    }
    console.write(table.text)
    if ids.isEmpty { reportEmptyList(check: "the service's id, --nation and the period (--at, --within)") }
    show(orders.flatMap(\.warnings) + warnings)
    if hasMore { warnOfMore() }
    return .ok
  }
}
