import QuartetBase
import QuartetJSON

extension R4.Encounter {
  package static let archiveTagSystem: String = "https://quartet.example/CodeSystem/archive-file"
  private static let subsettedTagSystem: String = "http://terminology.hl7.org/CodeSystem/v3-ObservationValue"
  /// The fields of an encounter that stay in the cluster, as a stub, when its call is archived. `identifier` is kept so
  /// that a FHIR conditional create still finds the call, and does not store it a second time.
  private static let stubMembers: Set<String> = [
    "resourceType", "id", "identifier", "status", "class", "subject", "period", "priority", "serviceProvider", "partOf",
  ]

  /// The name of the archive file that holds the call, or nil if this encounter is not an archive stub.
  public var archiveFile: String? {
    guard status?.isTerminal == true else { return nil }
    return json.archiveTags.first?["code"]?.string
  }

  /// Returns the stub: the reduced encounter that stays in the cluster when the call is archived.
  /// - Parameter caller: the Patient record that was created with the call. The stub refers to it, so that its
  ///   allergies can still be found.
  package func stub(naming file: String, caller: ResourceID?) -> R4.Encounter {
    var stub: R4.Encounter = self
    stub.json = .object((json.members ?? []).filter { Self.stubMembers.contains($0.name) })
    let tags: JSONValue = [.coding(Self.subsettedTagSystem, "SUBSETTED"), .coding(Self.archiveTagSystem, file)]
    stub.json.setMember("meta", to: .object(present: ["security": json["meta"]?["security"], "tag": tags]))
    let patients: [JSONValue] = json.elements("contained").filter { $0.resourceType == R4.Patient.type }
    if !patients.isEmpty { stub.json.setMember("contained", to: .array(patients)) }
    if !duplicateMarks.isEmpty { stub.json.setMember("extension", to: .array(duplicateMarks)) }
    if let record = callerRecord ?? caller, record != patient { stub.setCallerRecord(record) }
    return stub
  }
}

extension JSONValue {
  var archiveTags: [JSONValue] {
    (self["meta"]?.elements("tag") ?? []).filter { $0["system"]?.string == R4.Encounter.archiveTagSystem }
  }
}
