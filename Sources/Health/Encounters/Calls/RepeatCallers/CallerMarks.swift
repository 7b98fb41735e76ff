package import QuartetBase
import QuartetIdentifiers
import QuartetJSON

/// What a caller is recognised by, as codes that give nothing away: of the verified number, and of each of the five
/// demographics.
///
/// Two callers who agree in at least three of the five share one of four blocks: any three of them hold two of given
/// name, family name and postcode, or both date of birth and gender. So four rows find every candidate.
package struct CallerMarks: Hashable, Sendable {
  /// Of a verified number.
  var number: String?
  /// Whose registry gave the number: of the four nations' schemes somebody may have a number each.
  var registry: String?
  /// The caller's record, with its home: what an unverified number leads to. Imported records of two nations may have
  /// one id.
  var patient: String?
  /// Records that were merged into the caller's, named alike: their calls are the caller's, whose own calls are not filed
  /// under them.
  var merged: [String] = []
  /// Given name, family name, date of birth, gender, postcode; nil for what is not known.
  var fields: [String?]
  /// Of each block whose parts are both known.
  var blocks: [String]
  /// The same by the plain spelling, where it is another. Older programs keep them with the blocks of a call.
  var plainBlocks: [String] = []

  init(number: PatientNumber?, _ person: SpelledDemographics, of patient: String? = nil, _ secrets: IndexKeys) {
    self.number = number.map { secrets.code(of: $0) }
    registry = number?.scheme.registry.letter
    self.patient = patient
    fields = person.fields.enumerated().map { place, field in
      field.map { secrets.code(of: $0.indexed, DemographicPair.labels[place]) }
    }
    blocks = DemographicPair.indexed.compactMap { pair in
      guard let one = person.fields[pair.one], let other = person.fields[pair.other] else { return nil }
      return pair.code(one.indexed, other.indexed, secrets)
    }
    guard person.fields.contains(where: { $0?.isPlain == false }) else { return }
    plainBlocks = DemographicPair.all.compactMap { pair in
      guard let one = person.fields[pair.one], let other = person.fields[pair.other], !one.isPlain || !other.isPlain else {
        return nil
      }
      return pair.code(one.plain, other.plain, secrets)
    }
  }

  package static func name(_ patient: ResourceID, at home: Nation) -> String { "\((patient.home ?? home).letter).\(patient)" }

  var fieldsJSON: JSONValue { .array(fields.map { $0.map { .string($0) } ?? .null }) }

  static func fields(_ json: JSONValue?) -> [String?] { (json?.array ?? []).prefix(5).map(\.string) }

  // MARK: As a record of a call

  /// The row ``Keys/caller(_:)``: what the call was recognised by, kept as it was then.
  func bytes(at: Instant) -> [UInt8] {
    JSONValue.object(present: [
      "at": .integer(at.milliseconds), "number": number.map { .string($0) }, "fields": fieldsJSON,
      "blocks": .array((blocks + plainBlocks).map { .string($0) }), "registry": registry.map { .string($0) },
      "patient": patient.map { .string($0) },
    ]).serialized()
  }

  /// Nil when the bytes are no such record.
  package static func read(_ bytes: [UInt8]) -> (marks: CallerMarks, at: Instant)? {
    guard let json = try? JSONValue(parsing: bytes),
      let at = json["at"]?.int64.flatMap({ Instant(milliseconds: $0) }), let blocks = json["blocks"]?.array
    else { return nil }
    var marks = CallerMarks(
      number: json["number"]?.string, fields: fields(json["fields"]), blocks: blocks.compactMap(\.string))
    marks.registry = json["registry"]?.string
    marks.patient = json["patient"]?.string
    let hasUsableKeys = marks.ownRows.allSatisfy { $0.bytes.count <= Limits.keyBytesMax }
    return marks.fields.count == 5 && hasUsableKeys ? (marks, at) : nil
  }

  private init(number: String?, fields: [String?], blocks: [String]) {
    self.number = number
    self.fields = fields
    self.blocks = blocks
  }

  /// The rows whose calls are the caller's beyond doubt.
  var certainRows: [Key] { namedRows + merged.map { Keys.calls(ofPatient: $0) } }

  /// The rows that a call of this caller is filed in.
  var ownRows: [Key] { namedRows + (blocks + plainBlocks).map { Keys.calls(alike: $0) } }

  private var namedRows: [Key] {
    [number.map { Keys.calls(ofNumber: $0) }, patient.map { Keys.calls(ofPatient: $0) }].compactMap { $0 }
  }

  /// Whether a call, by its ``entries(of:at:)``, is somebody else's, whatever else agrees.
  func excludes(_ call: JSONValue) -> Bool {
    guard let number, let other = call[5]?.string, other != number else { return false }
    return (call[6]?.string ?? registry) == registry
  }

  /// What the call adds to them.
  package func entries(of encounter: ResourceID, at: Instant) -> [IndexEntry] {
    let texts = fields + [number] + (registry.map { [$0] } ?? [])
    let value = JSONValue.array(texts.map { $0.map { .string($0) } ?? .null })
    let entry = SharedRow.Entry(id: encounter.text, at: at, value: value)
    return ownRows.map { IndexEntry(key: $0, place: .shared(entry, .calls)) }
  }
}
