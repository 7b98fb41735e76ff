import QuartetBase
import QuartetJSON

/// Pairs a stored dispense with the stored prescription item that it refers to by ``PrescriptionItemNumber``.
package struct DispensedItem: Hashable, Sendable, Encodable {
  let item: ResourceID
  let dispense: ResourceID

  package init(_ item: ResourceID, by dispense: ResourceID) {
    self.item = item
    self.dispense = dispense
  }
}

extension StoreResources {
  /// Merges a message from the Electronic Prescription Service (EPS) into a stored item. Returns the version to store,
  /// or nil if the message is outdated. Other resources are returned unchanged.
  func nextItem(
    _ sent: JSONValue, after stored: JSONValue, _ id: ResourceID, _ view: inout DecisionView
  ) throws(DecisionStop) -> JSONValue? {
    guard let number = PrescriptionItemNumber(ofItem: sent), let known = PrescriptionItemNumber(ofItem: stored) else {
      return sent
    }
    let about: [String] = ["\(R4.MedicationRequest.type)/\(id)"]
    guard number.matches(known) else {
      throw .refused(
        EncounterError(
          .anothersRecord, "the item that is stored under this id has a different item number", about: about))
    }
    let new: PrescriptionItemStage = PrescriptionItemStage(of: sent)
    let old: PrescriptionItemStage = PrescriptionItemStage(of: stored)
    if stored.isCancellationResponse, !sent.isCancellationResponse {
      return new < old ? sent.withStatus(of: stored) : sent
    }
    if new < old {
      let reason: String = "this version was skipped: the stored item is already \(stored["status"]?.string ?? "")"
      view.warnings.append(EncounterWarning(.olderVersion, reason, about: about))
      return nil
    }
    guard sent.isCancellationResponse else { return sent }
    if new == .open {
      view.warnings.append(
        EncounterWarning(.factsLeftOut, "the item was not stopped: EPS has not confirmed a cancellation", about: about))
    }
    return new > old ? stored.withStatus(of: sent) : stored
  }

  /// Returns advice to append to the error message if the refused update would have closed an open prescription item,
  /// and otherwise an empty string.
  func adviceOnStopping(_ stored: JSONValue, by sent: JSONValue) -> String {
    guard PrescriptionItemStage(of: stored) == .open, PrescriptionItemStage(of: sent) != .open else { return "" }
    return ". The item was not stopped: " + (replaces ? "use 'quartet prescription cancel-item'" : "use --replace")
  }
}

extension JSONValue {
  /// True if this is the Electronic Prescription Service's response to a cancellation. Such a response has a status,
  /// but only the generic SNOMED CT code "Medicinal product" as its medication.
  fileprivate var isCancellationResponse: Bool {
    self["medicationCodeableConcept"]?["coding"]?[0]?["code"]?.string == "763158003"
  }

  fileprivate func withStatus(of other: JSONValue) -> JSONValue {
    var json: JSONValue = self
    for name in ["status", "statusReason"] {
      if let value = other[name] { json.setMember(name, to: value) }
    }
    return json
  }
}
