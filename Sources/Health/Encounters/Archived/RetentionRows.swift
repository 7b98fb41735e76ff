package import QuartetBase
package import QuartetJSON

/// The operations that retention jobs write into request records.
package enum RetentionOperation {
  /// Writes a stub.
  package static let archive: String = "archive"
  /// Its result has `patient`, `reason` and the counts of what was erased.
  package static let erase: String = "erasePatient"
  /// Replaces a record whose repeat nothing else would refuse. Earlier releases quote it in `request-reused`.
  package static let tombstone: String = "archived or erased"
}

/// The value of ``Keys/archiving(_:)``.
package struct ArchiveMove: Sendable {
  package let file: String
  /// What may be half moved, as the checker names it: `Type/id` and `request/ID`.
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

extension EncounterStore {
  /// Whether a resource would still belong to its call's patient without the call's history.
  package func namesPatient(
    of call: R4.Encounter, in home: Nation, _ part: JSONValue, in nation: Nation, timeout: Interval
  )
    async throws(EncounterError) -> Bool
  {
    guard let named = PatientReference(in: part), !named.json.namesSamePatient(as: call.json["subject"]) else {
      return true
    }
    guard let record = named.record, let patient = call.patient else { return false }
    var reader: RecordReader<Store> = RecordReader(self) { timeout }
    return try await reader.person(record, near: nation) == reader.person(patient, near: home)
  }
}
