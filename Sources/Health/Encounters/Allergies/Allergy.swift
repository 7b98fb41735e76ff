import QuartetIdentifiers
public import QuartetJSON

extension R4 {
  /// An allergy or intolerance of a patient.
  public struct AllergyIntolerance: R4Resource {
    public static let type: String = "AllergyIntolerance"
    public var json: JSONValue

    public init?(json: JSONValue) {
      guard json.resourceType == Self.type else { return nil }
      self.json = json
    }

    /// Creates an allergy to pass to ``RecordAllergy``. Add any further details to ``json``.
    ///
    /// - Parameters:
    ///   - substance: usually a code of dm+d or SNOMED CT. Prescriptions are compared with it.
    ///   - text: the substance in words.
    public init(to substance: Coding?, text: String? = nil) {
      json = .resource(Self.type)
      var code = substance?.concept ?? [:]
      if let text { code.setMember("text", to: .string(text)) }
      if code != [:] { json.setMember("code", to: code) }
    }

    public var patient: ResourceID? { referenced("patient", Patient.type) }
    public var encounter: ResourceID? { referenced("encounter", Encounter.type) }

    /// True if prescribers must be warned of this allergy. An allergy without a status counts as active.
    public var isActive: Bool { ending == nil && !meansNoKnownAllergy && !meansNoInformation }

    /// The status code that marks the allergy as ended, or nil if it has not ended.
    var ending: String? {
      let verification: Set<String> = json["verificationStatus"]?.codes ?? []
      if let status = ["entered-in-error", "refuted"].first(where: verification.contains) { return status }
      let clinical: Set<String> = json["clinicalStatus"]?.codes ?? []
      return clinical.contains("active") ? nil : ["resolved", "inactive"].first(where: clinical.contains)
    }

    /// SNOMED CT's codes for no known allergy: at all, or to drugs, food, the environment or latex.
    private static let absences: Set<String> = [
      "716186003", "409137002", "429625007", "428607008", "716184000", "160244002",
    ]

    /// Free texts that mean "no known allergy". The whole text must match, because "NKDA, but latex" does name an
    /// allergy.
    private static let absenceTexts: Set<String> = [
      "nka", "nkda", "none", "none known", "nil known", "no known allergy", "no known allergies",
      "no known drug allergies",
    ]

    private var meansNoKnownAllergy: Bool {
      let codes = json["code"]?.codes ?? []
      if codes.isEmpty, json["reaction"] == nil, let text = json["code"]?["text"]?.string {
        return Self.absenceTexts.contains(Self.words(text).joined(separator: " "))
      }
      // Trust a "no known allergy" code only if the text agrees with it, since the text may name a substance.
      let words = json["code"]?["text"]?.string?.lowercased() ?? "no "
      let wordsAgree = ["no ", "none", "nil", "nka", "nkda"].contains(where: words.hasPrefix)
      return !codes.isEmpty && codes.isSubset(of: Self.absences) && json["reaction"] == nil && wordsAgree
    }

    /// Whether the entry only says that nothing is known about allergies, as the International Patient Summary does with
    /// the code `no-allergy-info`. Any other text or a reaction may name an allergy, so such an entry stays active.
    var meansNoInformation: Bool {
      let codes: Set<String> = json["code"]?.codes ?? []
      guard json["reaction"] == nil, codes.isSubset(of: ["no-allergy-info"]) else { return false }
      guard let text = json["code"]?["text"]?.string else { return !codes.isEmpty }
      return ["no information about allergies", "no allergy information"].contains(
        Self.words(text).joined(separator: " "))
    }

    /// What the patient reacts to, as CodeableConcepts.
    var substances: [JSONValue] {
      ([json["code"]] + (json["reaction"]?.array ?? []).map { $0["substance"] }).compactMap(\.self)
    }

    /// Returns true if the medicine shares a code with one of the allergy's substances, or its name contains a
    /// substance's name. Drug classes and ingredients are not considered.
    func matchesMedicine(_ medicine: JSONValue) -> Bool {
      let names = medicine.names.map(Self.words)
      return substances.contains { substance in
        medicine.sharesCodeOrName(with: substance)
          || substance.names.map(Self.words).contains { own in
            !own.isEmpty && names.contains { $0.firstRange(of: own) != nil }
          }
      }
    }

    private static func words(_ name: String) -> [Substring] {
      name.lowercased().split { !$0.isLetter && !$0.isNumber }
    }
  }
}

extension JSONValue {
  private var codings: [JSONValue] { self["coding"]?.array ?? [] }

  /// The codes of a CodeableConcept, in any system.
  var codes: Set<String> { Set(codings.compactMap { $0["code"]?.string }) }

  /// Returns true if two CodeableConcepts have a code or a name in common.
  func sharesCodeOrName(with other: JSONValue) -> Bool {
    !systemsAndCodes.isDisjoint(with: other.systemsAndCodes) || !names.isDisjoint(with: other.names)
  }

  /// The concept's [system, code] pairs, normalised for comparison. dm+d codes are SNOMED CT codes, so those two
  /// systems and a missing system are all treated as the same.
  fileprivate var systemsAndCodes: Set<[String]> {
    Set(
      codings.compactMap { coding in
        guard let code = coding["code"]?.string else { return nil }
        let system = coding["system"]?.string ?? ""
        let isSNOMED = SNOMEDCode.systems.contains { isSameSystem(system, $0) }
        return [isSNOMED ? "" : system, codeText(code)]
      })
  }

  fileprivate var names: Set<String> {
    let texts = ([self["text"]] + codings.map { $0["display"] }).compactMap { $0?.string }
    return Set(texts.map(codeText)).subtracting([""])
  }
}

extension PatientRecord {
  /// The person's allergies, including ended ones. Use ``R4/AllergyIntolerance/isActive`` to distinguish them.
  public var allergies: [R4.AllergyIntolerance] { resources.compactMap { R4.AllergyIntolerance(json: $0.json) } }
}
