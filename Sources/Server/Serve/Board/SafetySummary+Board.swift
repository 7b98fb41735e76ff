import QuartetEncounters
import QuartetJSON

// The parts of a safety summary as the board's page reads them.
extension SafetySummary {
  var boardAllergies: JSONValue {
    func lines(_ statuses: AllergyStatus...) -> JSONValue {
      .array(allergies.filter { statuses.contains($0.status) }.map { .string($0.line) })
    }
    return [
      "status": .string(allergyStatus.name), "text": .string(allergyStatus.text), "active": lines(.active),
      "possible": lines(.possible), "other": lines(.noKnownAllergy, .ended, .nothingRecorded),
      "unchecked": gaps(in: .allergies, .alerts), "reasons": reasons(in: .allergies, .alerts),
    ]
  }

  var boardMedicines: JSONValue {
    let list: [JSONValue] = medicines.map { medicine in
      .object(present: ["at": medicine.time.map { .integer($0.milliseconds) }, "text": .string(medicine.text)])
    }
    return [
      "list": .array(list), "gaps": gaps(in: .medicines), "reasons": reasons(in: .medicines),
      "nothing": .string(Part.medicines.nothingRecorded),
    ]
  }

  var boardCalls: JSONValue {
    let list: [JSONValue] = calls.map { call in
      .object(present: [
        "at": call.time.map { .integer($0.milliseconds) }, "complaint": .string(call.text),
        "danger": .text(call.danger),
      ])
    }
    return [
      "list": .array(list), "gaps": gaps(in: .calls), "reasons": reasons(in: .calls),
      "nothing": .string(Part.calls.nothingRecorded),
    ]
  }

  private func gaps(in parts: Part...) -> JSONValue {
    .array(gaps.filter { parts.contains($0.part) }.map { .string("\($0)") })
  }

  /// The reason of each of those gaps, by which the page groups them. Pages of earlier releases read only the sentences.
  private func reasons(in parts: Part...) -> JSONValue {
    .array(gaps.filter { parts.contains($0.part) }.map { .string($0.reason) })
  }
}
