import QuartetBase
import QuartetJSON

extension StoredJSON {
  /// Describes a part of a call for the board and for letters. It is empty for a type that neither lists.
  package var lines: [String] {
    let status: String = json["status"]?.string ?? ""
    switch type {
    case R4.Task.type:
      guard let task = R4.Task(json: json), let kind = task.kind, task.successor == nil else { return [] }
      let facts = [task.priorityCode, task.service, status, task.lead, json["output"]?[0]?["valueString"]?.string]
      let name: String = task.label.map { "Task '\($0)'" } ?? (kind == .callback ? "Callback" : "Ambulance")
      return ["\(name) \(id.radioReference): \(facts.compactMap(\.self).joined(separator: ", "))"]
    case R4.MedicationDispense.type where R4.MedicationDispense(json: json)?.isSupplyWithoutPrescription == true:
      return [
        "Supplied without a prescription: " + Self.joined(medicineName, json["quantity"]?.quantityText, json.dosageText)
      ]
    case R4.QuestionnaireResponse.type: return Self.answers(in: json)
    case R4.CarePlan.type: return [json["description"]?.string].compactMap(\.self).map { "Advice: \($0)" }
    case R4.Appointment.type: return ["Appointment: " + Self.joined(status, json["start"]?.instant?.clockText, clinic)]
    case R4.ServiceRequest.type where R4.ServiceRequest(json: json)?.isOutsideQueues == true:
      return [
        "Open request in the supplier's system:  "
          + Self.joined(json["code"]?.conceptText ?? "not named", json["priority"]?.string)
      ]
    case "DocumentReference":
      let title: String? = json["description"]?.string ?? json["content"]?[0]?["attachment"]?["title"]?.string
      let kind: String? = (json["type"] ?? json["category"]?[0])?.conceptText
      return ["Document: " + Self.joined(kind, title ?? "no title", json["date"]?.instant?.clockText)]
    case R4.MedicationRequest.type:
      let quantity: String? = json["dispenseRequest"]?["quantity"]?.quantityText
      let form: String? = R4.MedicationRequest(json: json)?.prescriptionWords.joined(separator: ", ").unlessBlank
      let prescriber: String? = json["requester"]?["display"]?.string.map { "by \($0)" }
      return ["Prescribed: " + Self.joined(medicineName, status, quantity, json.dosageText, form, prescriber)]
    case "MedicationAdministration", "MedicationStatement":
      let dose: String? = json["dosage"]?["dose"]?.quantityText
      let time: String? = (json["effectiveDateTime"] ?? json["effectivePeriod"]?["start"])?.instant?.clockText
      let verb: String = type == "MedicationStatement" ? "Reported medicine" : "Administration"
      let text: String? = json["dosage"]?["text"] == nil && dose != nil ? nil : json.dosageText
      return ["\(verb): " + Self.joined(medicineName, status, dose, text, json["dosage"]?["route"]?.conceptText, time)]
    case "Observation", "Condition", "Procedure":
      let doubt = status == "not-done" ? "not done" : json["verificationStatus"]?.conceptText
      let components: [String?] = json.elements("component").map { part in
        Self.value(in: part).map { [part["code"]?.conceptText, $0].compactMap(\.self).joined(separator: " ") }
      }
      let values: [String?] = [Self.value(in: json)] + components + [doubt]
      return ["\(type): " + ([json["code"]?.conceptText] + values).compactMap(\.self).joined(separator: ", ")]
    default: return []
    }
  }

  private var clinic: String? {
    let actors: [JSONValue] = json.elements("participant").compactMap { $0["actor"] }
    let others: [JSONValue] = actors.filter { $0.referenced(R4.Patient.type) == nil }
    return others.lazy.compactMap { $0["display"]?.string ?? $0["identifier"]?["value"]?.string }.first.map {
      "at \($0)"
    }
  }

  private var medicineName: String {
    json.medicine?.conceptText ?? json["medicationReference"]?["display"]?.string ?? "a medicine"
  }

  private static func joined(_ texts: String?...) -> String { texts.compactMap(\.self).joined(separator: ", ") }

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
      ?? "a value that cannot be shown here"
  }
}

extension R4.ServiceRequest {
  /// Whether this is an open request that a sender stored. No task follows from such a request.
  var isOutsideQueues: Bool {
    let codings: [JSONValue] = json["code"]?.elements("coding") ?? []
    let isTransfer: Bool = json["code"] == TransferCare.referral && json["performer"] != nil && json["priority"] == nil
    return ["active", "on-hold"].contains(status) && !isTransfer
      && !codings.contains { $0["system"]?.string?.hasPrefix("https://quartet.example/") == true }
  }
}
