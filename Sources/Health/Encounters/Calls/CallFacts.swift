public import QuartetJSON

/// Whether a crew can go to the place of a call safely.
public struct SceneSafety: Hashable, Sendable, Codable {
  public var isSafe: Bool
  /// A description of the danger.
  public var text: String?

  public static let safe: SceneSafety = SceneSafety(isSafe: true)
  public static func danger(_ text: String) -> SceneSafety { SceneSafety(isSafe: false, text: text) }

  /// The code system for scene safety in the NHS Booking and Referral Standard (BaRS).
  package static let system: String = "https://fhir.nhs.uk/CodeSystem/scene-safety-codes-bars"

  package var words: String { (isSafe ? "The scene is safe" : "The scene is unsafe") + (text.map { ": \($0)" } ?? "") }

  var concept: JSONValue {
    var concept = JSONValue.concept(
      Self.system, isSafe ? "S" : "U", isSafe ? "The Scene is safe" : "The Scene is unsafe")
    concept.setMember("text", to: .text(text?.unlessBlank))
    return concept
  }
}

extension SceneSafety {
  /// Returns nil unless the CodeableConcept has the code `S` or `U` of BaRS.
  public init?(_ concept: JSONValue?) {
    guard let code = concept?.code(in: Self.system), code == "S" || code == "U" else { return nil }
    self.init(isSafe: code == "S", text: concept?["text"]?.string)
  }
}

/// A free-text note that was added to a call.
public struct CallNote: Hashable, Sendable {
  public var text: String
  public var author: String?
  public var at: Instant?
}

// A call's details are stored as FHIR extensions on the Encounter, because every role that handles calls may write that
// resource.
extension R4.Encounter {
  private static let placeURL: String = Vocabulary.extensionBase + "incident-location"
  private static let telephoneURL: String = Vocabulary.extensionBase + "telephone"
  private static let sceneURL: String = Vocabulary.extensionBase + "scene-safety"
  private static let noteURL: String = Vocabulary.extensionBase + "note"
  // These extensions hold plain ids instead of FHIR References. An export of one patient omits the records that they
  // point to, so References would dangle.
  private static let callerURL: String = Vocabulary.extensionBase + "caller-record"
  private static let duplicatePatientURL: String = Vocabulary.extensionBase + "duplicate-patient"
  private static let withheldURL: String = Vocabulary.extensionBase + "duplicate-withheld"

  /// The Location where the patient is now, once an amendment has given one.
  public var place: ResourceID? { json.extension(Self.placeURL)?["valueReference"]?.referenced(R4.Location.type) }
  /// The number to ring about this call.
  public var telephone: String? { json.extension(Self.telephoneURL)?["valueString"]?.string }
  public var scene: SceneSafety? { SceneSafety(json.extension(Self.sceneURL)?["valueCodeableConcept"]) }

  /// The call's notes, oldest first.
  public var notes: [CallNote] {
    json.elements("extension").filter { $0["url"]?.string == Self.noteURL }.compactMap { $0["valueAnnotation"] }.map {
      CallNote(text: $0["text"]?.string ?? "", author: $0["authorString"]?.string, at: $0["time"]?.instant)
    }
  }

  /// The Patient record that was created with the call, if linking the call to another patient has left it unmerged.
  package var callerRecord: ResourceID? { records(Self.callerURL).first }
  /// The patients of calls that were cancelled as duplicates of this one, where they differ from this call's patient.
  package var duplicatePatients: [ResourceID] { records(Self.duplicatePatientURL) }
  /// Whether a duplicate's patient is missing from ``duplicatePatients``, because it was restricted or unreadable.
  var lacksDuplicatePatient: Bool { json.extension(Self.withheldURL) != nil }
  /// If this call was cancelled as a duplicate, the call that was kept instead.
  package var duplicateOf: ResourceID? { json.extension(Self.duplicateURL)?["valueReference"]?.referenced(Self.type) }

  /// The extensions that connect a duplicate call with the kept one. A reopened call needs them to find the duplicate
  /// and its patient's allergies.
  var duplicateMarks: [JSONValue] {
    json.elements("extension").filter {
      [Self.duplicatePatientURL, Self.withheldURL, Self.duplicateURL].contains($0["url"]?.string)
    }
  }

  private func records(_ url: String) -> [ResourceID] {
    json.elements("extension").filter { $0["url"]?.string == url }.compactMap { $0["valueId"]?.string }
      .compactMap { ResourceID($0) }
  }

  package mutating func setCallerRecord(_ id: ResourceID) {
    json.setExtension(Self.callerURL, "valueId", .string(id.text))
  }

  /// Whether the call can be given its duplicates' patients. A closed call can, because its summary is still read.
  var takesDuplicatePatients: Bool { status?.isTerminal == false || status == .finished && archiveFile == nil }

  mutating func addDuplicatePatient(_ id: ResourceID) {
    guard !duplicatePatients.contains(id) else { return }
    let added: JSONValue = ["url": .string(Self.duplicatePatientURL), "valueId": .string(id.text)]
    json.setMember("extension", to: .array(json.elements("extension") + [added]))
  }

  mutating func removeDuplicatePatients(_ ids: [ResourceID]) {
    let kept: [JSONValue] = json.elements("extension").filter { entry in
      entry["url"]?.string != Self.duplicatePatientURL || !ids.contains { $0.text == entry["valueId"]?.string }
    }
    json.setMember("extension", to: kept.isEmpty ? nil : .array(kept))
  }

  mutating func setLacksDuplicatePatient() { json.setExtension(Self.withheldURL, "valueBoolean", true) }

  mutating func setPlace(_ id: ResourceID) {
    json.setExtension(Self.placeURL, "valueReference", .reference(R4.Location.type, id))
  }
  mutating func setTelephone(_ number: String) { json.setExtension(Self.telephoneURL, "valueString", .string(number)) }
  mutating func setScene(_ scene: SceneSafety?) {
    json.setExtension(Self.sceneURL, "valueCodeableConcept", scene?.concept)
  }

  /// Sets the patient's location. A different address clears "the scene is safe", which described the old address. A
  /// known danger is kept, because it may have moved with the patient.
  mutating func move(to id: ResourceID, isSamePlace: Bool) {
    setPlace(id)
    if scene?.isSafe == true, !isSamePlace { setScene(nil) }
  }

  /// Applies a scene safety report. A danger is appended to the known dangers, and "safe" replaces them all.
  mutating func report(_ news: SceneSafety) {
    guard !news.isSafe, let known = scene, !known.isSafe, let text = known.text else { return setScene(news) }
    if let more = news.text?.unlessBlank, !"; \(text); ".contains("; \(more); ") {
      setScene(.danger("\(text); \(more)"))
    }
  }

  /// Copies the incident's details, such as the complaint, telephone number, notes and danger, from the ended encounter
  /// `earlier`, which is being reopened as this one.
  mutating func copyIncidentDetails(from earlier: R4.Encounter, place: ResourceID?) {
    json.setMember("reasonCode", to: earlier.json["reasonCode"])
    let facts = earlier.json.elements("extension").filter {
      [Self.telephoneURL, Self.noteURL, Self.duplicatePatientURL, Self.withheldURL].contains($0["url"]?.string)
    }
    if !facts.isEmpty { json.setMember("extension", to: .array(facts)) }
    if earlier.scene?.isSafe == false { setScene(earlier.scene) }
    if let place { setPlace(place) }
  }

  /// - Parameter isCopied: true for a note from paper or from another call. It goes before newer ones, so that it is not
  ///   shown as the latest. Any other note comes last, whatever its writer's clock says.
  mutating func addNote(_ text: String, by author: String, at time: Instant, isCopied: Bool = false) {
    let note = JSONValue.object(present: [
      "authorString": .text(author.unlessBlank), "time": .instant(time), "text": .string(text),
    ])
    var entries: [JSONValue] = json.elements("extension")
    let firstNewer: Int? = entries.firstIndex { entry in
      guard entry["url"]?.string == Self.noteURL, let written = entry["valueAnnotation"]?["time"]?.instant else {
        return false
      }
      return isCopied && written > time
    }
    entries.insert(["url": .string(Self.noteURL), "valueAnnotation": note], at: firstNewer ?? entries.count)
    json.setMember("extension", to: .array(entries))
  }
}

extension JSONValue {
  /// The Locations of the patient that this Encounter or ServiceRequest refers to.
  package var patientPlaces: [ResourceID] {
    R4.ServiceRequest(json: self)?.places ?? [R4.Encounter(json: self)?.place].compactMap(\.self)
  }
}
