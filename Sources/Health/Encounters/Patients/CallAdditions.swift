import QuartetBase
import QuartetJSON

// A call remembers what it added to its patient's record, because it may turn out to be about somebody else.
extension R4.Encounter {
  private static let additionURL: String = Vocabulary.extensionBase + "added-details"

  /// The added details. Their `id` is the record's.
  fileprivate var addition: R4.Patient? {
    (try? JSONValue(parsing: Array((json.extension(Self.additionURL)?["valueString"]?.string ?? "").utf8)))
      .flatMap { R4.Patient(json: $0) }
  }

  mutating func noteAddition(_ news: R4.Patient, to record: ResourceID) {
    guard !news.facts.isEmpty else { return }
    var details: JSONValue = news.json
    details.setMember("id", to: .string(record.text))
    json.setExtension(Self.additionURL, "valueString", .string(details.text()))
  }

  mutating func forgetAddition() { json.setExtension(Self.additionURL, "valueString", nil) }
}

extension DecisionView {
  /// Takes the addresses and contact points that a call added out of the record. Warns of what must be amended instead:
  /// an alert, and anything in a record that this request cannot write.
  /// - Returns: all that the call had added.
  mutating func withdrawAddition(of call: R4.Encounter) throws(DecisionStop) -> R4.Patient? {
    guard let added = call.addition, let id = added.id else { return nil }
    var left: R4.Patient = added
    if !request.isMinimal, id.isAtHome(in: home), let record = try load(R4.Patient.self, id), record.resource.isActive {
      var changed: R4.Patient = record.resource
      changed.removeAdditions(of: added)
      if changed != record.resource { try update(record, changed) }
      left = added.without(added.alerts(missingIn: changed))
      left.removeAdditions(of: added)
    }
    let names: [String] =
      left.alerts.map { "the alert '\($0)'" }
      + ["address", "telecom"].filter { left.json[$0] != nil }.map { "'\($0)'" }
    guard !names.isEmpty else { return added }
    let text: String =
      "this call added \(names.joined(separator: " and ")) to this record: "
      + "if the call was about somebody else, amend the record with 'quartet patient amend' ($amendPatient)"
    warnings.append(
      EncounterWarning(left.alerts.isEmpty ? .notMoved : .alertChanged, text, about: ["\(R4.Patient.type)/\(id)"]))
    return added
  }
}
