import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Decides what an erasure does to rows that the person shares with others.
struct ErasedPerson {
  /// All the person's resources, in the cluster and in the archive.
  var resources: Set<ResourceAddress>
  /// The person's records, once for each nation in which their id means them.
  var recordNames: Set<ResourceAddress> = []

  func isSubject(of request: StoredRequest) -> Bool {
    guard let patient = request.record.patient else { return false }
    return recordNames.contains(ResourceAddress(R4.Patient.type, patient, in: request.nation))
  }

  /// Takes the person out of a record. The entries of a call that was linked to somebody else move to that patient.
  ///
  /// - Parameter patients: those of other people's calls.
  func edit(of request: StoredRequest, patients: [ResourceID: ResourceID]) -> RequestEdit {
    let patient: ResourceID? =
      isSubject(of: request) ? request.record.encounter.flatMap { patients[$0] } : request.record.patient
    return RequestEdit(
      kind: .erase(patient: patient), request: request, resources: resources, isInOtherLog: patient != nil)
  }

  /// Returns a file's contents without these calls, and without the person in the records of the others.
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

  /// Returns what becomes of a number's claim or a source's id, or nil if it is not the person's.
  func edit(ofClaim row: RowAddress, _ bytes: [UInt8]) -> RowEdit? {
    guard var claim = try? JSONValue(parsing: bytes), let home = Nation(claim["home"]?.string ?? ""),
      let owner = ResourceAddress(endOf: Key(claim["owner"]?.string ?? ""), in: home)
    else { return nil }
    // A sender may have given several resources one identifier.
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
