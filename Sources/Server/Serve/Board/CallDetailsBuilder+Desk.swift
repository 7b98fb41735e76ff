import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON

// The parts of a call's details that a clinician works from, and those that a sender's standard fields hold.
extension CallDetailsBuilder {
  private static let documentsMax: Int = 50

  /// The types that the caller may write in the call's nation. The page offers the actions that need them.
  func writableTypes(in nation: Nation?) -> JSONValue {
    let types: [String] = [
      R4.AllergyIntolerance.type, R4.Appointment.type, R4.Encounter.type, R4.MedicationRequest.type,
      R4.MedicationDispense.type, R4.Task.type,
    ]
    return .array(types.filter { call.pass?.writes($0, in: nation ?? .england) != false }.map { .string($0) })
  }

  /// What the page offers to cancel or withdraw: the call's open orders, and its allergies, supplies and dispenses.
  static func orders(in overview: CallOverview) -> JSONValue {
    let entries: [JSONValue] = overview.parts.filter { !$0.json.isEnteredInError }.compactMap { part in
      let text: String? =
        switch part.type {
        case R4.AllergyIntolerance.type: "Allergy: \(part.json.allergyText)"
        case R4.MedicationDispense.type:
          part.lines.first ?? "Dispensed: \(part.json.medicine?.conceptText ?? "a medicine")"
        default: part.isOpenOrder ? part.lines.first : nil
        }
      return text.map { ["reference": .string(part.reference), "text": .string($0)] }
    }
    return .array(entries)
  }

  /// Returns the address and the telephone numbers of the visit's own `location`, or nil if it has none.
  func visit(of encounter: StoredVersion) async -> JSONValue? {
    guard let visit = R4.Encounter(json: encounter.json), let reference = visit.visitLocation else { return nil }
    return await part { store in
      var place: R4.Location? = visit.inlineVisitPlace
      if let id = reference.referenced(R4.Location.type) {
        do {
          place = R4.Location(
            json: try await stored(R4.Location.type, id, near: encounter.name.id.home, in: store).json)
        } catch  where Problem(error).status == .notFound {}
      }
      return .object(present: [
        "text": .text(place?.text), "phones": .array((place?.json.phones ?? []).map { .string($0) }),
      ])
    }
  }

  /// Names the patient's documents. A caller who may not read them still learns that there are some.
  func documents(of patients: [ResourceID]) async -> JSONValue {
    let listed: PartialAnswer<[ResourceID]>? = await call.cluster.unlessFailed {
      try await call.cluster.within(Self.patience).despiteSilence { try await $0.documents(of: patients) }
    }
    guard let ids = listed?.value else { return Self.unchecked }
    guard !ids.isEmpty else { return ["lines": []] }
    let found: JSONValue = await part { store in
      let names = ids.suffix(Self.documentsMax).map { ("DocumentReference", $0) }
      let lines: [String] = try await store.within(Self.patience).current(names)
        .filter { $0.json["status"] == "current" }
        .flatMap {
          StoredJSON(type: $0.name.type, id: $0.name.id, nation: $0.name.id.home ?? .england, json: $0.json).lines
        }
      let more: [String] = ids.count > names.count ? ["\(ids.count - names.count) more documents are not listed."] : []
      return ["lines": .array((lines + more).map { .string($0.shortened(to: AmendEncounter.textBytesMax)) })]
    }
    return found["missing"] == "withheld" ? ["lines": [], "withheld": .integer(ids.count)] : found
  }

  /// Each unit's times on the task.
  static func attendances(in versions: [StoredVersion]) -> JSONValue {
    .array(
      [Attendance](of: versions.compactMap { R4.Task(json: $0.json) }).map { attendance in
        let times: [JSONValue] = Attendance.steps.compactMap { step in
          attendance.times[step].map {
            ["status": .string(Attendance.name(of: step)), "at": .integer($0.milliseconds)]
          }
        }
        return .object(present: [
          "callsign": .string(attendance.callsign), "service": .text(attendance.service), "times": .array(times),
        ])
      })
  }
}
