import QuartetBase
import QuartetEncounters
import QuartetJSON

extension CallOverview {
  /// Returns lines of text that describe the call's resources other than `task`, and notes on what could not be read.
  func lines(besides task: ResourceID) -> JSONValue {
    let known = parts.filter { $0.id != task && !$0.json.isEnteredInError }.flatMap(Self.lines)
    let kinds = [R4.MedicationRequest.type: "a prescription", R4.Appointment.type: "an appointment"]
    let gaps =
      unreadTypes.subtracting([R4.MedicationDispense.type]).sorted().map {
        "This call has \(kinds[$0] ?? "a \($0)") that you cannot read here."
      }
      + silent.map { "The parts of this call that are stored in '\($0)' could not be read." }
    return [
      "lines": .array(known.map { .string($0.shortened(to: AmendEncounter.textBytesMax)) }),
      "gaps": .array(gaps.map { .string($0) }),
    ]
  }

  private static func lines(of part: StoredJSON) -> [String] {
    let (json, status) = (part.json, part.json["status"]?.string ?? "")
    switch part.type {
    case R4.Task.type:
      guard let task = R4.Task(json: json), let kind = task.kind, task.successor == nil else { return [] }
      let facts = [task.priorityCode, task.service, status, task.lead, json["output"]?[0]?["valueString"]?.string]
      let name: String = task.label.map { "Task '\($0)'" } ?? (kind == .callback ? "Callback" : "Ambulance")
      return ["\(name) \(part.id.radioReference): \(facts.compactMap(\.self).joined(separator: ", "))"]
    case R4.MedicationDispense.type where R4.MedicationDispense(json: json)?.isSupplyWithoutPrescription == true:
      return ["Supplied without a prescription: \(json.medicine?.conceptText ?? "a medicine")"]
    case R4.QuestionnaireResponse.type: return answers(in: json)
    case R4.CarePlan.type: return [json["description"]?.string].compactMap(\.self).map { "Advice: \($0)" }
    case R4.Appointment.type: return ["Appointment: \(status)"]
    case R4.MedicationRequest.type:
      return ["Prescribed: \(R4.MedicationRequest(json: json)?.medicine?.conceptText ?? "a medicine"), \(status)"]
    case "Observation", "Condition", "Procedure":
      let doubt = status == "not-done" ? "not done" : json["verificationStatus"]?.conceptText
      let values = ([json] + json.elements("component")).map(value) + [doubt]
      return ["\(part.type): " + ([json["code"]?.conceptText] + values).compactMap(\.self).joined(separator: ", ")]
    default: return []
    }
  }

  private static func answers(in group: JSONValue) -> [String] {
    group.elements("item").flatMap { item in
      let given = item.elements("answer").compactMap(value)
      let own = given.isEmpty ? [] : ["\(item["text"]?.string ?? "Answer:") \(given.joined(separator: ", "))"]
      return own + ([item] + item.elements("answer")).flatMap(answers)
    }
  }

  private static func value(in holder: JSONValue) -> String? {
    guard let value = holder.members?.first(where: { $0.name.hasPrefix("value") })?.value else { return nil }
    if let amount = value["value"]?.number {
      return [value["comparator"]?.string, amount.text, value["unit"]?.string].compactMap(\.self).joined(separator: " ")
    }
    if let flag = value.bool { return flag ? "yes" : "no" }
    return value.string ?? value.number?.text ?? value["display"]?.string ?? value.conceptText
      ?? "a value that the board cannot show"
  }
}
