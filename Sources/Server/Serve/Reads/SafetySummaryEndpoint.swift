import QuartetBase
import QuartetEncounters
import QuartetJSON
import Synchronization

/// Answers `$safetySummary` on a call or a prescription item.
enum SafetySummaryEndpoint {
  static let name: String = "safetySummary"
  static let types: [String] = [R4.Encounter.type, R4.MedicationRequest.type]
  static let summary: String =
    "Reads what is recorded about the patient: allergies, alerts, recent medicines and recent calls. The response "
    + "lists any parts that could not be read, and makes no clinical judgement."

  static let allergyStatus: OperationParameter = OperationParameter(
    "allergyStatus", "Coding",
    "One of active, possible, unread, no-known-allergy, ended or nothing-recorded. "
      + "Show the `display` text to the user.")
  static let outputs: [OperationParameter] = [
    OperationParameter("patient", "Reference").optional, allergyStatus,
    list("allergy", "An active allergy. Those of high criticality come first."),
    list("possibleAllergy", "An active allergy from another record that might belong to the same person."),
    list("allergyHistory", "An ended allergy, or a recorded 'no known allergy' or 'no information'."),
    OperationParameter("alert", "code", "An alert on the patient's record: deceased, restricted or inactive.").times(
      0, .max),
    list("flag", "An active Flag."),
    OperationParameter("danger", "string", "The danger at the scene of this call.").optional,
    list("medicine", "A current or recent prescription item, medication statement, administration or dispense."),
    list("recentCall", "Another recent call, with its complaint and any danger at its scene."),
    list("possibleRecord", "Another patient record that might belong to the same person."),
    OperationParameter(
      "unread", "Coding",
      "A part that may be incomplete: allergies, alerts, medicines or calls. Show the `display` text to the user."
    )
    .times(0, .max),
  ]

  private static func list(_ name: String, _ documentation: String) -> OperationParameter {
    OperationParameter(name, "Reference", documentation).times(0, .max)
  }

  static func answer(_ type: String, _ id: ResourceID, by reader: FHIRReader) async throws -> FHIRReader.ReadResponse {
    let call: RequestContext = reader.call
    if type == R4.Encounter.type, id.home != nil {
      _ = await reader.store.readingAhead(for: .call(id), SafetySummary.Source.allCases)
    }
    let stored: StoredVersion = try await reader.store.within(reader.timeout).newest(type, id)
    let home: Nation = stored.name.id.home ?? .england
    let store: StoreContext = reader.tolerant
    var summary: SafetySummary =
      type == R4.Encounter.type
      ? try await store.within(reader.timeout).safetySummary(of: stored.name.id)
      : try await store.within(reader.timeout).safetySummary(ofItem: stored.name.id)

    let subjects: [Access.Subject] = Access.Subject.all(of: stored) + summary.records.map { .patient($0, near: home) }
    let clearance = await RestrictedAccessCheck(
      for: call, about: Set(subjects), in: reader.unpinned, timeout: reader.timeout / 2)
    let restriction: RestrictionStatus = clearance.restriction(of: subjects)
    var isWhole: Bool = true
    if let refusal = clearance.refusal(restriction) {
      guard call.needsAllergies(for: stored) else {
        clearance.noteRefusal(restriction)
        throw refusal
      }
      summary.withholdDetails(because: refusal.message)
      if type != R4.Encounter.type || call.pass?.works(on: R4.Task.type, in: home) == false { summary.danger = nil }
      isWhole = false
    }
    await call.oversight?.record(
      try clearance.accesses(
        to: subjects, restriction, shown: "the \(isWhole ? "safety summary" : "allergies") of \(stored.name.reference)",
        types: [isWhole ? name : R4.AllergyIntolerance.type]))
    return FHIRReader.ReadResponse(json: .parameters(outputs, values(of: summary)))
  }

  /// The values of each output, in the order of ``outputs``.
  private static func values(of summary: SafetySummary) -> [[JSONValue]] {
    func reference(_ resource: StoredJSON, _ text: String) -> JSONValue {
      .object(present: ["reference": .string(resource.reference), "display": .text(text.unlessBlank)])
    }
    func allergies(_ statuses: SafetySummary.AllergyStatus...) -> [JSONValue] {
      summary.allergies.filter { statuses.contains($0.status) }.map { reference($0.resource, $0.text) }
    }
    func entries(_ entries: [SafetySummary.Entry]) -> [JSONValue] {
      entries.map { reference($0.resource, $0.line(time: \.description)) }
    }
    func patients(_ ids: [ResourceID?]) -> [JSONValue] {
      ids.compactMap(\.self).map { ["reference": .string("\(R4.Patient.type)/\($0)")] }
    }
    return [
      patients([summary.patient]), [summary.allergyStatus.coding],
      allergies(.active), allergies(.possible), allergies(.noKnownAllergy, .ended, .nothingRecorded),
      summary.alerts.map { .string($0.name) }, entries(summary.flags), [.text(summary.danger)].compactMap(\.self),
      entries(summary.medicines), entries(summary.calls), patients(summary.possibleRecords),
      summary.gaps.map(\.coding),
    ]
  }
}

extension SafetySummary.AllergyStatus {
  var coding: JSONValue { .coding("allergy-status", name, display: text) }
}

extension SafetySummary.Gap {
  fileprivate var coding: JSONValue { .coding("safety-part", part.name, display: description) }
}

extension RequestContext {
  /// True if the caller needs the patient's allergies for current care, so that they are shown even for a restricted
  /// record. The call or prescription item must be open, and the caller must work with allergies.
  func needsAllergies(for work: StoredVersion) -> Bool {
    let isOpen: Bool =
      R4.Encounter(json: work.json)?.status?.isTerminal == false
      || [.active, .onHold].contains(R4.MedicationRequest(json: work.json)?.status)
    return isOpen && pass?.works(on: R4.AllergyIntolerance.type, in: work.name.id.home ?? .england) != false
  }
}

extension FHIRReader {
  /// Returns the Bundle entries for a pharmacy's prescription items. Each states the patient's allergy status and
  /// Flags, and whether part of the item has already been dispensed. Also adds a warning for each allergy.
  func pharmacyEntries(_ items: [StoredVersion]) async -> [JSONValue] {
    // If the server guards restricted records, omit the allergy and dispensing details for a caller who only audits.
    // Such a caller gets restricted patients' entries masked, and the details would leak data about them.
    let isForCare: Bool = items.allSatisfy {
      call.pass?.works(on: $0.name.type, in: $0.name.id.home ?? .england) != false
    }
    guard isForCare else { return items.map { entry($0) } }
    var orders: [ListedOrder] = await tolerant.within(timeout / 2).addingSafetyFacts(
      to: items.map { ListedOrder(id: $0.name.id, json: $0.json) })
    await guardFlags(of: &orders)
    let warnings = await call.disclosing(orders.flatMap(\.warningsWithSubstances), isForCare: true)
    notes.facts.withLock { $0.warnings += warnings }
    let base = "https://quartet.example/StructureDefinition/"
    return zip(items, orders).map { item, order in
      var facts: [JSONValue] = []
      if let status = order.allergyStatus {
        facts.append(["url": .string(base + "allergy-status"), "valueCoding": status.coding])
      }
      for flag in order.flags {
        let reference: JSONValue = ["reference": .string(flag.resource.reference), "display": .string(flag.text)]
        facts.append(["url": .string(base + "flag"), "valueReference": reference])
      }
      facts += order.gaps.map { ["url": .string(base + "unread"), "valueCoding": $0.coding] }
      if let supplied = order.supplied {
        facts.append(["url": .string(base + "supplied"), "valueString": .string(supplied)])
      }
      var entry: JSONValue = entry(item)
      entry.setMember("search", to: .object(present: ["extension": .list(facts), "mode": "match"]))
      return entry
    }
  }

  /// Withholds a restricted patient's Flags as the safety summary does, and records the access to the others.
  private func guardFlags(of orders: inout [ListedOrder]) async {
    func subjects(_ order: ListedOrder) -> [Access.Subject] {
      order.flags.map { .patient($0.record, near: $0.record.home ?? .england) }
    }
    let all: Set<Access.Subject> = Set(orders.flatMap(subjects))
    guard !all.isEmpty else { return }
    let clearance = await RestrictedAccessCheck(for: call, about: all, in: unpinned, timeout: timeout / 4)
    var accesses: [Access] = []
    for (place, order) in orders.enumerated() where !order.flags.isEmpty {
      let restriction: RestrictionStatus = clearance.restriction(of: subjects(order))
      do throws(Problem) {
        if let refusal = clearance.refusal(restriction) { throw refusal }
        accesses += try clearance.accesses(to: subjects(order), restriction, shown: "the Flags", types: ["Flag"])
      } catch {
        orders[place].withholdFlags(because: error.message)
      }
    }
    await call.oversight?.record(accesses)
  }
}
