package import QuartetBase
package import QuartetJSON

/// The operation names that archive and erase jobs write into request records.
package enum RetentionOperation {
  /// The operation that replaces an archived call with its stub.
  package static let archive: String = "archive"
  /// The operation that marks a patient as being erased. Its result holds `patient` and `reason`.
  package static let beginErasure: String = "beginErasure"
  /// The operation that removes that mark. Its result has the same fields.
  package static let abandonErasure: String = "abandonErasure"
  /// The operation that erases a patient. Its result holds `patient`, `reason` and counts of what was erased.
  package static let erase: String = "erasePatient"
  /// The operation name in a tombstone: a placeholder that replaces an archived or erased request record where a retry
  /// would otherwise run the request again. Earlier releases quote the name in their `request-reused` error.
  package static let tombstone: String = "archived or erased"
}

/// Records an unfinished move of a call to or from the archive. It is stored under ``Keys/archiving(_:)``.
package struct ArchiveMove: Sendable {
  package let file: String
  /// The resources and requests that are being moved to or from the archive, so that some of their rows may be missing.
  /// Each is written as `Type/id` or `request/ID`, as in the consistency check's findings.
  package let names: [String]

  package init(file: String, names: [String]) {
    self.file = file
    self.names = names
  }

  package init?(_ bytes: [UInt8]) {
    guard let json = try? JSONValue(parsing: bytes), let file = json["file"]?.string else { return nil }
    self.init(file: file, names: json.elements("names").compactMap(\.string))
  }

  package var bytes: [UInt8] {
    (["file": .string(file), "names": .array(names.map { .string($0) })] as JSONValue).serialized()
  }
}

extension StoreContext {
  /// Returns true if `part` refers to the same person as the call's current version, or has no patient reference. Such
  /// a resource can be attributed to the right patient without the call's earlier versions.
  package func namesPatient(
    of call: R4.Encounter, in home: Nation, _ part: JSONValue, in nation: Nation
  )
    async throws(EncounterError) -> Bool
  {
    guard let named = PatientReference(in: part), !named.json.namesSamePatient(as: call.json["subject"]) else {
      return true
    }
    guard let record = named.record, let patient = call.patient else { return false }
    var reader: RecordReader = RecordReader(self)
    return try await reader.person(record, near: nation) == reader.person(patient, near: home)
  }
}

extension JSONValue {
  /// The stored resources that this value's references and attachment URLs point to.
  package var linkTargets: [(type: String, id: ResourceID)] {
    references.compactMap { LocalReference($0) }.map { ($0.type, $0.id) } + binaries.map { ("Binary", $0) }
  }
}
