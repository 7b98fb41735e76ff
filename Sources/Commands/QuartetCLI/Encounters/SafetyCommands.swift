import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet encounter safety` and `quartet prescription safety`.
enum SafetyCommands {
  private static let discussion: String = """
    Shows what is recorded in all four nations: allergies, alerts, and the medicines and calls of the last 90 days. It \
    makes no clinical judgement, and an empty section means only that nothing is recorded. \
    Unreadable sections are marked. \
    Exit code 75: a section could not be read.
    """

  static let ofEncounter: DeskCommand = DeskCommand(
    "safety", "Show the patient's allergies, alerts, medicines and recent calls", discussion: discussion,
    arguments: [DeskWords.encounter], options: DeskWords.asking,
    examples: [.init("quartet encounter safety ID", "Check allergies and alerts before you prescribe or send a unit.")],
    work: { desk in
      let call: ResourceID = try await desk.subject(R4.Encounter.type, "ENCOUNTER")
      return try desk.show(try await desk.store.within(desk.invocation.timeout()).safetySummary(of: call))
    })

  static let ofItem: DeskCommand = DeskCommand(
    "safety", "Show the allergies, alerts, medicines and recent calls of an item's patient", discussion: discussion,
    arguments: [ArgumentSpec("ITEM", "Its id, or MedicationRequest/ID.")], options: DeskWords.asking,
    examples: [.init("quartet prescription safety ITEM", "Check allergies and alerts before you dispense.")],
    work: { desk in
      let item: ResourceID = try await desk.subject(R4.MedicationRequest.type, "ITEM")
      return try desk.show(try await desk.store.within(desk.invocation.timeout()).safetySummary(ofItem: item))
    })
}

extension EncounterDesk {
  fileprivate func show(_ summary: SafetySummary) throws -> ExitCode {
    for record in summary.records { try noteAccess(to: record) }
    if invocation.isJSON {
      console.json(summary.json)
    } else {
      for line in summary.lines { console.line(line) }
    }
    return summary.gaps.isEmpty ? .ok : .partly
  }
}

extension SafetySummary {
  fileprivate var lines: [String] {
    func section(_ title: String, _ part: Part, _ recorded: [String]) -> [String] {
      let all: [String] = recorded + gaps.filter { $0.part == part }.map(\.description)
      return ["", title] + (all.isEmpty ? [part.nothingRecorded] : all).map { "  " + $0 }
    }
    let status: [String] = [.active, .possible, .unread].contains(allergyStatus) ? [] : [allergyStatus.text]
    let scene: [String] = danger.map { ["UNSAFE SCENE (\($0))"] } ?? []
    var lines: [String] = ["Patient \(patient?.text ?? EncounterDesk.unknown)"]
    lines += possibleRecords.map { "Patient/\($0) may be the same person. Its active allergies are shown as possible" }
    lines += section("Allergies", .allergies, status + allergies.map(\.line))
    lines += section("Alerts", .alerts, scene + alerts.map(\.name) + flags.map(\.text))
    lines += section(
      "Medicines, open or from the last \(Self.recentDays) days", .medicines, medicines.map { $0.line(time: \.shown) })
    lines += section("Other calls in the last \(Self.recentDays) days", .calls, calls.map { $0.line(time: \.shown) })
    return lines
  }

  fileprivate var json: JSONValue {
    [
      "patient": .text(patient.map { "Patient/\($0)" }) ?? .null, "allergy_status": .string(allergyStatus.name),
      "allergies": .array(allergies.map(\.json)), "alerts": alerts.json, "flags": .array(flags.map(\.json)),
      "danger": .text(danger) ?? .null, "medicines": .array(medicines.map(\.json)), "calls": .array(calls.map(\.json)),
      "possible_records": .array(possibleRecords.map { .string("Patient/\($0)") }),
      "unread": .array(gaps.map(\.json)),
    ]
  }
}

extension SafetySummary.Allergy {
  var json: JSONValue {
    [
      "reference": .string(resource.reference), "record": .string("Patient/\(record)"), "status": .string(status.name),
      "text": .string(text), "criticality": .text(resource.json["criticality"]?.string) ?? .null,
    ]
  }
}

extension SafetySummary.Gap {
  var json: JSONValue { ["part": .string(part.name), "reason": .string(reason)] }
}

extension SafetySummary.Entry {
  var json: JSONValue {
    .object(present: [
      "reference": .string(resource.reference), "text": .string(text), "time": .text(time?.description),
      "danger": .text(danger),
    ])
  }
}
