public import QuartetIdentifiers
public import QuartetJSON

/// The identifying details of a patient record, used to decide whether two records describe the same person.
///
/// Its description contains no patient data.
public struct PersonIdentity: Hashable, Sendable, CustomStringConvertible {
  /// The current NHS, CHI and H&C numbers.
  public let numbers: [PatientNumber]
  /// The numbers that are verified.
  public private(set) var verified: Set<PatientNumber>
  private let formerNumbers: [PatientNumber]
  /// Present and former names.
  private var names: [NormalisedName]
  /// Names that are given as unstructured text. The role of each word is uncertain, so only ``contradictions(with:)``
  /// uses these names.
  private var namesInText: [NormalisedName]
  /// The date of birth in FHIR's format, which may be just a year, or a year and month.
  private var birthDate: String?
  /// Nil unless the gender is male or female.
  private var isFemale: Bool?
  private var birthOrder: Int16?
  package let isActive: Bool

  /// A name whose parts are stripped of titles and normalised by ``NameNormaliser/plain(_:)``.
  private struct NormalisedName: Hashable, Sendable {
    var given: String?
    var allGiven: String?
    var family: String?
    /// The given names, split into words.
    var words: [String]
    /// True for a name with `use: temp`, such as "Unknown Female", which stands in until the real one is known.
    var isTemporary: Bool

    /// Words that do not identify anybody on their own. Newborns are recorded under names like "Twin One" or "Baby
    /// Girl".
    static let placeholders: Set<String> = ["baby", "infant", "twin", "triplet"]

    var isOfMultipleBirth: Bool { words.contains { $0.hasPrefix("twin") || $0.hasPrefix("triplet") } }

    /// Returns true if `other`'s given name matches this name. A middle name or an initial counts as a match, because
    /// people also go by those.
    func hasGivenName(of other: NormalisedName) -> Bool {
      guard allGiven != other.allGiven else { return true }
      guard let first = other.words.first, !Self.placeholders.contains(first) else { return false }
      return given == other.given || words.contains(first) || first.count == 1 && words.first?.hasPrefix(first) == true
    }
  }

  public init(patient json: JSONValue) { self.init(patient: json, at: .farFuture) }

  /// - Parameter time: a national number whose validity ended before this time counts as a former number.
  package init(patient json: JSONValue, at time: Instant) {
    let patient = R4.Patient(json: json)
    let found = patient?.numbers(at: time) ?? []
    numbers = found.map(\.number)
    verified = Set(found.filter(\.isVerified).map(\.number))
    formerNumbers = (patient?.allNumbers ?? []).map(\.number).filter { old in !found.contains { $0.number == old } }
    names = (patient?.names ?? []).prefix(16).map { name in
      let given = (name["given"]?.array ?? []).compactMap(\.string)
      let all = given.joined(separator: " ")
      let words = (SpelledDemographics.untitled(all).first ?? all).split(whereSeparator: \.isWhitespace)
      return NormalisedName(
        given: Self.plain(given.first), allGiven: Self.plain(all), family: Self.plain(name["family"]?.string),
        words: words.map { NameNormaliser.plain(String($0)) }.filter { !$0.isEmpty },
        isTemporary: name["use"] == "temp")
    }.filter { $0.given != nil || $0.family != nil }
    namesInText = (patient?.names ?? []).prefix(16).filter { $0["given"] == nil }.compactMap { Self.name(inText: $0) }
    let date = json["birthDate"]?.string
    birthDate = date.flatMap { BirthDateText.iso($0) } ?? date
    isFemale = ["female": true, "male": false][json["gender"]?.string ?? ""]
    birthOrder = json["multipleBirthInteger"]?.int64.map { Int16(clamping: $0) }
    isActive = patient.map { $0.isActive && !$0.saysReplaced } ?? true
  }

  private var given: String? { names.first?.given }

  /// Extracts the given names from a name in unstructured text. The first given name is the first word, or the first
  /// word after a comma. Words that equal the `family` field are skipped.
  private static func name(inText name: JSONValue) -> NormalisedName? {
    guard let text = name["text"]?.string?.shortened(to: TextLimit.name) else { return nil }
    let ordered = text.split(separator: ",", maxSplits: 1).reversed().joined(separator: " ")
    let all = (SpelledDemographics.untitled(ordered).first ?? ordered).split(whereSeparator: \.isWhitespace)
      .map { NameNormaliser.plain(String($0)) }.filter { !$0.isEmpty }
    let words = all.filter { $0 != plain(name["family"]?.string) }
    guard all.count > 1, let given = words.first, !all.contains("unknown") else { return nil }
    return NormalisedName(
      given: given, allGiven: words.joined(), family: nil, words: words, isTemporary: name["use"] == "temp")
  }

  private static func plain(_ name: String?) -> String? {
    guard let name else { return nil }
    let plain = NameNormaliser.plain(SpelledDemographics.untitled(name).first ?? name)
    return plain.isEmpty ? nil : plain
  }

  public var description: String { "a person's identity" }

  /// True if the record has a number, a name or a date of birth to compare.
  public var isKnown: Bool { !numbers.isEmpty || !names.isEmpty || birthDate != nil }

  private var isIdentified: Bool { !numbers.isEmpty || birthDate != nil || names.contains { !$0.isTemporary } }

  /// Why two records are not of the same person.
  public enum Difference: Hashable, Sendable, CustomStringConvertible {
    case number
    case nameAndBirthDate
    case name
    case birthDate
    /// The records have no kind of data in common.
    case nothingInCommon

    public var description: String {
      switch self {
      case .number: "a different number"
      case .nameAndBirthDate: "a different name and date of birth"
      case .name: "a different name, and no date of birth to compare"
      case .birthDate: "a different date of birth, and no name to compare"
      case .nothingInCommon: "no number, name or date of birth in common with this one"
      }
    }
  }

  /// Returns the reason why this cannot be a later version of `earlier`, or nil if it can. A new version may correct
  /// either the name or the date of birth, if the remaining details still identify the person. If `earlier` has no
  /// identifying details, any are accepted. A temporary name in `earlier` may confirm the person, but contradicts nothing.
  public func difference(from earlier: PersonIdentity) -> Difference? {
    guard difference(fromAllDetailsOf: earlier) != nil else { return nil }
    var permanent: PersonIdentity = earlier
    permanent.names.removeAll(where: \.isTemporary)
    return difference(fromAllDetailsOf: permanent)
  }

  private func difference(fromAllDetailsOf earlier: PersonIdentity) -> Difference? {
    guard earlier.isKnown else { return nil }
    // Treat the numbers as matching if this version lists the earlier number as old: the patient has been given a new
    // one.
    let number = formerNumbers.contains { earlier.numbers.contains($0) } ? true : agreesInNumber(with: earlier)
    switch (number, names(comparedWith: earlier), agreesInBirthDate(with: earlier)) {
    case (false, _, _): return .number
    case (_, .another, false), (_, .partly, false): return .nameAndBirthDate
    case (true, _, _), (_, .same, _), (_, .partly, true), (_, .unknown, true): return nil
    // The dates of birth match, but the names differ. Accept that if either record has no given name: then only the
    // family name is known to differ, and it can change by marriage.
    case (nil, .another, true): return given == nil || earlier.given == nil ? nil : .name
    case (nil, .another, nil), (nil, .partly, nil): return .name
    case (nil, .unknown, false): return .birthDate
    case (nil, .unknown, nil): return numbers.isEmpty || earlier.numbers.isEmpty ? .nothingInCommon : .number
    }
  }

  /// Returns true if the details alone establish that both records describe the same person.
  public func isCertainly(_ other: PersonIdentity) -> Bool {
    guard difference(from: other) == nil, contradictions(with: other).isEmpty else { return false }
    if agreesInNumber(with: other) == true { return true }
    return names(comparedWith: other) == .same && agreesInBirthDate(with: other) == true
  }

  /// Returns whether the two records share a number, or nil if they have no numbering scheme in common.
  public func agreesInNumber(with other: PersonIdentity) -> Bool? {
    if numbers.contains(where: { other.numbers.contains($0) }) { return true }
    let schemes = Set(numbers.map(\.scheme))
    return other.numbers.contains { schemes.contains($0.scheme) } ? false : nil
  }

  var hasNameOrBirthDate: Bool { birthDate != nil || !names.isEmpty }

  /// Returns whether the dates of birth match, or nil if either is unknown. A partial date, such as a year, matches
  /// every day within it.
  public func agreesInBirthDate(with other: PersonIdentity) -> Bool? {
    guard let one = birthDate, let another = other.birthDate else { return nil }
    return one.hasPrefix(another) || another.hasPrefix(one)
  }

  /// How well two names match. The cases are ordered from the best match to the worst.
  private enum NameMatch: Comparable { case same, partly, another, unknown }

  private func names(comparedWith other: PersonIdentity) -> NameMatch {
    names.flatMap { name in other.names.map { Self.compare(name, $0) } }.min() ?? .unknown
  }

  private static func compare(_ one: NormalisedName, _ other: NormalisedName) -> NameMatch {
    var parts: [Bool] = []
    if let given = one.given, let theirs = other.given {
      parts.append(given == theirs || one.allGiven == other.allGiven)
    }
    if let family = one.family, let theirs = other.family { parts.append(family == theirs) }
    let same = parts.count { $0 }
    return parts.isEmpty ? .unknown : same == parts.count ? .same : same == 0 ? .another : .partly
  }

  // MARK: Contradictions between records

  /// A detail that, if it differs, suggests that two records describe different people.
  package enum ConflictingDetail: String, Sendable {
    case birthDate = "date of birth"
    case givenName = "given name"
    case gender
    case birthOrder = "birth order"
  }

  /// Returns the details in which the two records contradict each other. Given name, gender and birth order are
  /// compared to distinguish twins, who share a date of birth and a family name, and sometimes by mistake a number.
  package func contradictions(with other: PersonIdentity) -> [ConflictingDetail] {
    var found: [ConflictingDetail] = []
    if agreesInBirthDate(with: other) == false { found.append(.birthDate) }
    if differsInGivenName(from: other) { found.append(.givenName) }
    if let isFemale, let theirs = other.isFemale, isFemale != theirs { found.append(.gender) }
    if let birthOrder, let theirs = other.birthOrder, birthOrder != theirs { found.append(.birthOrder) }
    return found
  }

  /// Like ``contradictions(with:)``, but a real name does not contradict an earlier record's temporary one. A name such
  /// as "Twin One" still counts, because it may be all that tells two records apart.
  func contradictions(withEarlier earlier: PersonIdentity) -> [ConflictingDetail] {
    let wasUnnamed: Bool = earlier.givenNames.allSatisfy { $0.isTemporary && !$0.isOfMultipleBirth }
    let isNamed: Bool = givenNames.contains {
      !$0.isTemporary && NormalisedName.placeholders.isDisjoint(with: $0.words)
    }
    return contradictions(with: earlier).filter { $0 != .givenName || !(wasUnnamed && isNamed) }
  }

  private var givenNames: [NormalisedName] { names.filter { $0.given != nil } + namesInText }

  private func differsInGivenName(from other: PersonIdentity) -> Bool {
    let mine: [NormalisedName] = givenNames
    let theirs: [NormalisedName] = other.givenNames
    let agrees = mine.contains { name in theirs.contains { name.hasGivenName(of: $0) || $0.hasGivenName(of: name) } }
    return !mine.isEmpty && !theirs.isEmpty && !agrees
  }

  /// Adds the details of a record that was merged into this one, because the surviving record may hold nothing but a
  /// national number.
  mutating func add(_ merged: PersonIdentity) {
    verified.formUnion(merged.verified)
    names += merged.names.filter { !names.contains($0) }
    namesInText += merged.namesInText.filter { !namesInText.contains($0) }
    birthDate = birthDate ?? merged.birthDate
    isFemale = isFemale ?? merged.isFemale
    birthOrder = birthOrder ?? merged.birthOrder
  }

  /// For two records with the same national number, returns the reason not to treat them as one person, or nil if there
  /// is none.
  package func doubt(thatItIs other: PersonIdentity) -> String? {
    if let text = contradictions(withEarlier: other).text { return "the two differ in \(text)" }
    guard agreesInBirthDate(with: other) == nil, verified.isDisjoint(with: other.verified) else { return nil }
    return "there is no date of birth to confirm that it is the same person"
  }

  /// Returns true if both records have the same national number and no detail suggests different people. Family names
  /// can change, so a different one is ignored if the dates of birth match.
  func sharesNumberBeyondDoubt(with other: PersonIdentity) -> Bool {
    guard agreesInNumber(with: other) == true, contradictions(with: other).isEmpty else { return false }
    return agreesInBirthDate(with: other) == true || [.same, .unknown].contains(names(comparedWith: other))
      || names.contains { name in other.names.contains { name.family == nil || $0.family == name.family } }
  }

  /// Returns true if these details, which were given during a call, could describe the patient to whom the call is
  /// linked.
  ///
  /// If the national numbers match, one conflicting detail is tolerated. If they cannot be compared, none is. A number
  /// that was given but cannot be compared could be somebody else's, so in that case the dates of birth must also be
  /// known and match.
  func canDescribe(_ patient: PersonIdentity) -> Bool {
    guard isKnown else { return true }
    let wrong = patient.contradictions(withEarlier: self).count
    if let agrees = agreesInNumber(with: patient) { return agrees && wrong <= 1 }
    return wrong == 0 && (numbers.isEmpty || agreesInBirthDate(with: patient) == true)
  }

  /// Returns true if the records have different verified numbers of the same scheme, and no verified number in common.
  func hasDifferentVerifiedNumber(from other: PersonIdentity) -> Bool {
    verified.isDisjoint(with: other.verified)
      && !Set(verified.map(\.scheme)).isDisjoint(with: other.verified.map(\.scheme))
  }

  /// Returns true if both records have verified numbers of one scheme, and none of those in common. No operation joins
  /// such records, whatever else they share.
  func mustStayApart(from other: PersonIdentity) -> Bool {
    let agreed = Set(verified.intersection(other.verified).map(\.scheme))
    return verified.contains { own in
      !agreed.contains(own.scheme) && other.verified.contains { $0.scheme == own.scheme }
    }
  }

  /// Describes the difference that prevents this record from replacing `earlier` as its next version, or returns nil if
  /// there is none.
  package func obstacle(toReplacing earlier: PersonIdentity) -> String? {
    if let difference = difference(from: earlier) { return difference.description }
    let found = contradictions(with: earlier)
    // The gender is all that tells an unidentified patient from somebody else.
    if found.contains(.gender), isKnown, !earlier.isIdentified {
      return "a different gender, and no other detail to compare"
    }
    // Either the given name or the birth order may be corrected. If both differ, treat this as a twin's record.
    return found.contains(.givenName) && found.contains(.birthOrder) ? "a different given name and birth order" : nil
  }
}

extension [PersonIdentity.ConflictingDetail] {
  /// The list as a phrase for messages, such as "given name and gender". Nil if the list is empty.
  package var text: String? {
    guard let last else { return nil }
    return (count > 1 ? dropLast().map(\.rawValue).joined(separator: ", ") + " and " : "") + last.rawValue
  }
}
