import QuartetBase
import QuartetEncounters
import QuartetJSON

/// The person being erased. Computes the edits that remove them from rows which they share with other patients.
struct PersonToErase {
  /// All the person's resources, in the cluster and in the archive.
  var resources: Set<ResourceAddress>
  /// Each of the person's Patient ids, paired with every nation in which it means this person. The nation matters,
  /// because another nation may have imported a different patient under the same id.
  var recordNames: Set<ResourceAddress> = []

  func isSubject(of request: StoredRequest) -> Bool {
    guard let patient = request.record.patient else { return false }
    return recordNames.contains(ResourceAddress(R4.Patient.type, patient, in: request.nation))
  }

  /// Returns the edit that removes the person from a request record. If the request's call was relinked to another
  /// patient, its access log entry moves to that patient.
  /// - Parameter patients: maps the ids of other people's calls to their patients.
  func edit(of request: StoredRequest, patients: [ResourceID: ResourceID]) -> RequestRecordEdit {
    let patient: ResourceID? =
      isSubject(of: request) ? request.record.encounter.flatMap { patients[$0] } : request.record.patient
    return RequestRecordEdit(
      kind: .erase(patient: patient), request: request, resources: resources, isInOtherLog: patient != nil)
  }

  /// Returns an archive file's contents without `calls`, and with the person removed from the remaining rows.
  func removing(_ calls: [ResourceAddress], from contents: ArchiveContents) -> ArchiveContents {
    var rest: ArchiveContents = ArchiveContents(others: cleaned(contents.others, patients: [:]))
    for (call, rows) in contents.calls where !calls.contains(call) {
      let patient: ResourceID? = rows.json(call.body)?["subject"]?.referenced(R4.Patient.type)
      rest.calls[call] = cleaned(rows, patients: patient.map { [call.id: $0] } ?? [:])
    }
    return rest
  }

  private func cleaned(_ rows: RowSet, patients: [ResourceID: ResourceID]) -> RowSet {
    var cleaned: RowSet = rows
    for copy in rows.patients where resources.contains(copy) { cleaned[copy.body] = nil }
    for request in rows.requests where isSubject(of: request) || !resources.isDisjoint(with: request.written) {
      edit(of: request, patients: patients).apply(to: &cleaned)
    }
    return cleaned
  }

  /// Returns the edit that removes the person from a row which maps a patient number or a source's id to resources.
  /// Returns nil if the row does not refer to the person.
  func edit(ofClaim row: RowAddress, _ bytes: [UInt8]) -> RowEdit? {
    guard var claim = try? JSONValue(parsing: bytes), let home = Nation(claim["home"]?.string ?? ""),
      let owner = ResourceAddress(endOf: Key(claim["owner"]?.string ?? ""), in: home)
    else { return nil }
    // A sender may have given several resources the same identifier, so keep the targets that are not being erased.
    let targets: [JSONValue] = claim.elements("targets")
    let others: [JSONValue] = targets.filter { target in
      guard let nation = Nation(target[0]?.string ?? ""), let id = ResourceID(target[1]?.string ?? "") else {
        return true
      }
      return !resources.contains(ResourceAddress(owner.type, id, in: nation))
    }
    guard resources.contains(owner) || others.count < targets.count else { return nil }
    guard let last = others.last else { return .replace(row, old: bytes, new: nil) }
    claim.setMember("targets", to: .array(others))
    claim.setMember("home", to: last[0])
    claim.setMember("owner", to: .string("\(owner.type)/\(last[1]?.string ?? "")"))
    return .replace(row, old: bytes, new: claim.serialized())
  }
}
