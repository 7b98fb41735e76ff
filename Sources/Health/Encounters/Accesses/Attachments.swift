import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

// A FHIR Binary need not refer to a patient. The restricted-record check and the access log therefore take its patients
// from the documents that use it, which are found through the index rows defined here.

extension IndexEntries {
  /// The maximum number of Binaries indexed per document. More rows would not fit into its transaction. A Binary that
  /// no indexed document uses is still protected, because its patient counts as unknown.
  private static let attachmentsMax: Int = 64
  /// Resource types that are not scanned for attachments, because they are written very often and have none.
  private static let typesWithoutAttachments: Set<String> = [R4.Encounter.type, R4.Slot.type, R4.Location.type]

  /// Returns the index rows that map each Binary used by a resource back to that resource.
  ///
  /// A Binary also gets a row that points to itself. If that row is missing, an earlier release stored the Binary, and
  /// the documents that use it may not be indexed.
  func attachments(_ type: String, _ id: ResourceID, _ json: JSONValue) -> [IndexEntry] {
    guard !Self.typesWithoutAttachments.contains(type), R4.Task(json: json)?.kind == nil else { return [] }
    let binaries: [ResourceID] = type == "Binary" ? [id] : json.binaries.sorted()
    return binaries.prefix(Self.attachmentsMax).map {
      IndexEntry(key: Keys.filed(Keys.users(ofBinary: $0), type, id), place: .own(.null))
    }
  }
}

extension JSONValue {
  /// The ids of the Binaries in this value's references and attachment URLs. An absolute URL counts if Quartet
  /// generated its id, whichever server it names.
  var binaries: Set<ResourceID> {
    var found: Set<ResourceID> = []
    collectBinaries(into: &found)
    return found
  }

  private func collectBinaries(into found: inout Set<ResourceID>) {
    guard case .object(let members) = self else {
      if case .array(let elements) = self { for element in elements { element.collectBinaries(into: &found) } }
      return
    }
    for member in members { member.value.collectBinaries(into: &found) }
    // Every write comes here for each reference and extension, and `firstRange` is not specialised.
    guard let text = (self["url"] ?? self["reference"])?.string, text.utf8.contains(UInt8(ascii: "B")),
      let start = text.utf8.indices.first(where: {
        text.utf8[$0] == UInt8(ascii: "B") && text.utf8[$0...].starts(with: "Binary/".utf8)
      }),
      let id = LocalReference(String(text[start...]))?.id, start == text.startIndex || id.isMadeHere
    else { return }
    found.insert(id)
  }
}

extension StoreContext {
  /// Returns the Binaries that these resources use and that name no patient, so that no search of a record finds them.
  package func attachments(of resources: [StoredJSON]) async throws(EncounterError) -> [StoredJSON] {
    var reader: RecordReader = RecordReader(self)
    var found: [StoredJSON] = []
    for resource in resources {
      // Skip an unresolved URL of a renamed resource. It has its source's id, which may be another patient's Binary here.
      for id in resource.json.binaries.sorted() where id.isMadeHere || !resource.id.isMadeHere {
        guard let binary = try await reader.find("Binary", id, near: resource.nation) else { continue }
        if PatientReference(in: binary.json) == nil { found.append(binary) }
      }
    }
    return found
  }

  /// Returns the patients and encounters of a Binary and of the documents that use it. In the result, `everybody`
  /// represents an unknown patient.
  func subjects(ofBinary binary: StoredVersion) async throws(EncounterError) -> [Access.Subject] {
    let id: ResourceID = binary.name.id
    let unknown: Access.Subject = .everybody(id.home ?? .england)
    let silent: [Nation] = try await silentNations(within: min(clock.rest / 2, .seconds(1)))
    let (copies, gaps) = readingStale(silent).observed()
    var reader = RecordReader(copies)
    var ranges: [Nation: [KeyRange]] = [:]
    for nation in Nation.allCases {
      // Imported ids are not unique across nations. Skip another nation that has its own Binary with this id, because
      // the documents there refer to that nation's Binary.
      if nation != id.home, !id.isMadeHere, try await reader.rows([Keys.head("Binary", id)], of: nation)[0] != nil {
        continue
      }
      ranges[nation] = [KeyRange(prefix: Key(Keys.users(ofBinary: id)))]
    }
    let names: [ResourceName] = try await reader.names(in: ranges)
    var subjects: [Access.Subject] = try await namedSubjects(of: binary)
    let documents: [ResourceName] = names.filter { $0.type != "Binary" }
    if subjects.isEmpty, documents.count == names.count { subjects = [unknown] }
    for document in try await copies.current(documents.map { ($0.type, $0.id) }) {
      let own: [Access.Subject] = try await namedSubjects(of: document)
      subjects += own.isEmpty || document.json.holdsRestrictedPatient ? own + [unknown] : own
    }
    return subjects.isEmpty || !gaps.damaged.isEmpty ? subjects + [unknown] : subjects
  }
}
