import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// A Binary need not name a patient, so the guard and the access log take its patients from the documents that use it.

extension IndexEntries {
  /// More rows would not fit into a document's transaction. A Binary that no row leads to is guarded anyway.
  private static let attachmentsMax: Int = 64
  /// Operations write these all day, and they have no attachments.
  private static let typesWithoutAttachments: Set<String> = [R4.Encounter.type, R4.Slot.type, R4.Location.type]

  /// The rows that lead from each Binary that a resource uses to that resource.
  ///
  /// A Binary has such a row to itself. Without that, an earlier release stored it, and documents may lack theirs.
  func attachments(_ type: String, _ id: ResourceID, _ json: JSONValue) -> [IndexEntry] {
    guard !Self.typesWithoutAttachments.contains(type), R4.Task(json: json)?.kind == nil else { return [] }
    let binaries: [ResourceID] = type == "Binary" ? [id] : json.binaries.sorted()
    return binaries.prefix(Self.attachmentsMax).map {
      IndexEntry(key: Keys.filed(Keys.users(ofBinary: $0), type, id), place: .own(.null))
    }
  }
}

extension JSONValue {
  /// The Binaries that references and attachments name. An id that was made here counts behind any server's address.
  fileprivate var binaries: Set<ResourceID> {
    var found: Set<ResourceID> = []
    for part in array ?? members?.map(\.value) ?? [] where part.string == nil { found.formUnion(part.binaries) }
    guard let text = (self["url"] ?? self["reference"])?.string, let start = text.utf8.firstRange(of: "Binary/".utf8),
      let id = LocalReference(String(text[start.lowerBound...]))?.id
    else { return found }
    return start.lowerBound == text.startIndex || id.isMadeHere ? found.union([id]) : found
  }
}

extension EncounterStore {
  /// Returns whom the documents that use a Binary are about. `everybody` stands for a patient who is unknown.
  func subjects(ofBinary binary: StoredVersion, _ clock: Deadline) async throws(EncounterError) -> [Access.Subject] {
    let id: ResourceID = binary.name.id
    let unknown: Access.Subject = .everybody(id.home ?? .england)
    let silent: [Nation] = try await silentNations(within: min(clock.rest / 2, .seconds(1)))
    let damage = DamageLog()
    let copies = without(silent, lastKnown: silent).reportingDamage { damage.note($0) }
    var reader = RecordReader(copies) { clock.rest }
    var ranges: [Nation: [KeyRange]] = [:]
    for nation in Nation.allCases {
      // In a nation that has its own Binary under an imported id, documents mean that one.
      if nation != id.home, !id.isMadeHere, try await reader.rows([Keys.head("Binary", id)], of: nation)[0] != nil {
        continue
      }
      ranges[nation] = [KeyRange(prefix: Key(Keys.users(ofBinary: id)))]
    }
    let names: [ResourceName] = try await reader.names(in: ranges)
    var subjects: [Access.Subject] = try await namedSubjects(of: binary, clock)
    let documents: [ResourceName] = names.filter { $0.type != "Binary" }
    if subjects.isEmpty, documents.count == names.count { subjects = [unknown] }
    for document in try await copies.current(documents.map { ($0.type, $0.id) }, timeout: clock.rest) {
      let own: [Access.Subject] = try await namedSubjects(of: document, clock)
      subjects += own.isEmpty || document.json.holdsRestrictedPatient ? own + [unknown] : own
    }
    return subjects.isEmpty || !damage.rows.isEmpty ? subjects + [unknown] : subjects
  }
}
