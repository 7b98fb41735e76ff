public import QuartetIdentifiers
public import QuartetJSON

/// What identifies the person in a patient's record, for comparing two records.
///
/// Its description contains no patient data.
public struct PersonIdentity: Hashable, Sendable, CustomStringConvertible {
  /// Numbers of the national schemes.
  public let numbers: [PatientNumber]
  /// The verified ones.
  public private(set) var verified: Set<PatientNumber>
  private let formerNumbers: [PatientNumber]
  /// Present and former names.
  private var names: [Name]
  /// Names that are given as one text. Nobody knows which word is what, so they only tell people apart.
  private var namesInText: [Name]
  /// As in FHIR: a year, a month or a day.
  private var birthDate: String?
  /// Nil unless the gender is male or female.
  private var isFemale: Bool?
  private var birthOrder: Int16?
  package let isActive: Bool

  /// The parts are in ``NameFolding/plain(_:)``'s form, without titles.
  private struct Name: Hashable, Sendable {
    var given: String?
    var allGiven: String?
    var family: String?
    /// The single words of the given names.
    var words: [String]

    /// Newborns are recorded as "Twin One" or "Baby Girl", so these words say nothing alone.
    private static let placeholders: Set<String> = ["baby", "infant", "twin", "triplet"]

    /// People also go by a middle name or an initial.
    func hasGivenName(of other: Name) -> Bool {
      guard allGiven != other.allGiven else { return true }
      guard let first = other.words.first, !Self.placeholders.contains(first) else { return false }
      return given == other.given || words.contains(first) || first.count == 1 && words.first?.hasPrefix(first) == true
    }
  }

  public init(patient json: JSONValue) { self.init(patient: json, at: .farFuture) }

  /// - Parameter time: numbers that have ended before it do not count.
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
      return Name(
        given: Self.plain(given.first), allGiven: Self.plain(all), family: Self.plain(name["family"]?.string),
        words: words.map { NameFolding.plain(String($0)) }.filter { !$0.isEmpty })
    }.filter { $0.given != nil || $0.family != nil }
    namesInText = (patient?.names ?? []).prefix(16).filter { $0["given"] == nil }.compactMap { Self.name(inText: $0) }
    let date = json["birthDate"]?.string
    birthDate = date.flatMap { BirthDateText.iso($0) } ?? date
    isFemale = ["female": true, "male": false][json["gender"]?.string ?? ""]
    birthOrder = json["multipleBirthInteger"]?.int64.map { Int16(clamping: $0) }
    isActive = patient.map { $0.isActive && !$0.saysReplaced } ?? true
  }

  private var given: String? { names.first?.given }

  /// The first word counts as the given name, or the first after a comma. The family name counts as none.
  private static func name(inText name: JSONValue) -> Name? {
    guard let text = name["text"]?.string?.shortened(to: TextLimit.name) else { return nil }
    let ordered = text.split(separator: ",", maxSplits: 1).reversed().joined(separator: " ")
    let all = (SpelledDemographics.untitled(ordered).first ?? ordered).split(whereSeparator: \.isWhitespace)
      .map { NameFolding.plain(String($0)) }.filter { !$0.isEmpty }
    let words = all.filter { $0 != plain(name["family"]?.string) }
    guard all.count > 1, let given = words.first, !all.contains("unknown") else { return nil }
    return Name(given: given, allGiven: words.joined(), family: nil, words: words)
  }

  private static func plain(_ name: String?) -> String? {
    guard let name else { return nil }
    let plain = NameFolding.plain(SpelledDemographics.untitled(name).first ?? name)
    return plain.isEmpty ? nil : plain
  }

  public var description: String { "a person's identity" }

  /// Whether there is anything to compare.
  public var isKnown: Bool { !numbers.isEmpty || !names.isEmpty || birthDate != nil }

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
      case .number: "another number"
      case .nameAndBirthDate: "another name and date of birth"
      case .name: "another name, and no date of birth to tell by"
      case .birthDate: "another date of birth, and no name to tell by"
      case .nothingInCommon: "no number, name or date of birth that this one has too"
      }
    }
  }

  /// Why this cannot be a later version of `earlier`; nil if it can. A name or a date of birth may be corrected, but
  /// not everything at once. A record without any identity may get one.
  public func difference(from earlier: PersonIdentity) -> Difference? {
    guard earlier.isKnown else { return nil }
    // A record that lists its earlier number as old has been given a new one.
    let number = formerNumbers.contains { earlier.numbers.contains($0) } ? true : agreesInNumber(with: earlier)
    switch (number, names(comparedWith: earlier), agreesInBirthDate(with: earlier)) {
    case (false, _, _): return .number
    case (_, .another, false), (_, .partly, false): return .nameAndBirthDate
    case (true, _, _), (_, .same, _), (_, .partly, true), (_, .unknown, true): return nil
    // A family name alone may change by marriage.
    case (nil, .another, true): return given == nil || earlier.given == nil ? nil : .name
    case (nil, .another, nil), (nil, .partly, nil): return .name
    case (nil, .unknown, false): return .birthDate
    case (nil, .unknown, nil): return numbers.isEmpty || earlier.numbers.isEmpty ? .nothingInCommon : .number
    }
  }

  /// Whether it is the same person beyond doubt, judged by the data alone.
  public func isCertainly(_ other: PersonIdentity) -> Bool {
    guard difference(from: other) == nil, contradictions(with: other).isEmpty else { return false }
    if agreesInNumber(with: other) == true { return true }
    return names(comparedWith: other) == .same && agreesInBirthDate(with: other) == true
  }

  /// Nil if the two have no scheme in common.
  public func agreesInNumber(with other: PersonIdentity) -> Bool? {
    if numbers.contains(where: { other.numbers.contains($0) }) { return true }
    let schemes = Set(numbers.map(\.scheme))
    return other.numbers.contains { schemes.contains($0.scheme) } ? false : nil
  }

  var hasNameOrBirthDate: Bool { birthDate != nil || !names.isEmpty }

  /// Nil if one is unknown. A year agrees with each of its days.
  public func agreesInBirthDate(with other: PersonIdentity) -> Bool? {
    guard let one = birthDate, let another = other.birthDate else { return nil }
    return one.hasPrefix(another) || another.hasPrefix(one)
  }

  /// The cases are ordered from the best agreement to the worst.
  private enum Names: Comparable { case same, partly, another, unknown }

  private func names(comparedWith other: PersonIdentity) -> Names {
    names.flatMap { name in other.names.map { Self.compare(name, $0) } }.min() ?? .unknown
  }

  private static func compare(_ one: Name, _ other: Name) -> Names {
    var parts: [Bool] = []
    if let given = one.given, let theirs = other.given {
      parts.append(given == theirs || one.allGiven == other.allGiven)
    }
    if let family = one.family, let theirs = other.family { parts.append(family == theirs) }
    let same = parts.count { $0 }
    return parts.isEmpty ? .unknown : same == parts.count ? .same : same == 0 ? .another : .partly
  }

  // MARK: One person or two

  /// A fact in which two records cannot both be right about one person.
  package enum Contradiction: String, Sendable {
    case birthDate = "date of birth"
    case givenName = "given name"
    case gender
    case birthOrder = "birth order"
  }

  /// Twins share a date of birth and a family name, and sometimes a number by mistake. These facts tell them apart.
  package func contradictions(with other: PersonIdentity) -> [Contradiction] {
    var found: [Contradiction] = []
    if agreesInBirthDate(with: other) == false { found.append(.birthDate) }
    let mine = names.filter { $0.given != nil } + namesInText
    let theirs = other.names.filter { $0.given != nil } + other.namesInText
    let agrees = mine.contains { name in theirs.contains { name.hasGivenName(of: $0) || $0.hasGivenName(of: name) } }
    if !mine.isEmpty, !theirs.isEmpty, !agrees { found.append(.givenName) }
    if let isFemale, let theirs = other.isFemale, isFemale != theirs { found.append(.gender) }
    if let birthOrder, let theirs = other.birthOrder, birthOrder != theirs { found.append(.birthOrder) }
    return found
  }

  /// Adds what a record says that was merged into this one. The one that stayed may be a bare number.
  mutating func add(_ merged: PersonIdentity) {
    verified.formUnion(merged.verified)
    names += merged.names.filter { !names.contains($0) }
    namesInText += merged.namesInText.filter { !namesInText.contains($0) }
    birthDate = birthDate ?? merged.birthDate
    isFemale = isFemale ?? merged.isFemale
    birthOrder = birthOrder ?? merged.birthOrder
  }

  /// Why two records with the same number are not taken for one person; nil if they are.
  package func doubt(thatItIs other: PersonIdentity) -> String? {
    if let text = contradictions(with: other).text { return "the two differ in \(text)" }
    guard agreesInBirthDate(with: other) == nil, verified.isDisjoint(with: other.verified) else { return nil }
    return "no date of birth tells whether it is the same person"
  }

  /// Whether another record has this one's number, and nothing speaks against one person. A family name may change,
  /// so another one counts only if no date of birth agrees.
  func sharesNumberBeyondDoubt(with other: PersonIdentity) -> Bool {
    guard agreesInNumber(with: other) == true, contradictions(with: other).isEmpty else { return false }
    return agreesInBirthDate(with: other) == true || [.same, .unknown].contains(names(comparedWith: other))
      || names.contains { name in other.names.contains { name.family == nil || $0.family == name.family } }
  }

  /// Whether these details, as a caller gave them, can describe the patient to whom the call is linked. With the right
  /// number one may be wrong. A number that the patient lacks may be a stranger's, so it needs the date of birth.
  func canDescribe(_ patient: PersonIdentity) -> Bool {
    guard isKnown else { return true }
    let wrong = contradictions(with: patient).count
    if let agrees = agreesInNumber(with: patient) { return agrees && wrong <= 1 }
    return wrong == 0 && (numbers.isEmpty || agreesInBirthDate(with: patient) == true)
  }

  /// Whether both were traced, and to different numbers of one scheme.
  func wasTracedApart(from other: PersonIdentity) -> Bool {
    verified.isDisjoint(with: other.verified)
      && !Set(verified.map(\.scheme)).isDisjoint(with: other.verified.map(\.scheme))
  }

  /// What the earlier record has that keeps this one from being its next version; nil if it can be.
  package func obstacle(toReplacing earlier: PersonIdentity) -> String? {
    if let difference = difference(from: earlier) { return difference.description }
    // A given name or a birth order may be corrected. Both at once make the record a twin's.
    let found = contradictions(with: earlier)
    return found.contains(.givenName) && found.contains(.birthOrder) ? "another given name and birth order" : nil
  }
}

extension [PersonIdentity.Contradiction] {
  /// For example "given name and gender". It is nil for an empty list.
  package var text: String? {
    guard let last else { return nil }
    return (count > 1 ? dropLast().map(\.rawValue).joined(separator: ", ") + " and " : "") + last.rawValue
  }
}
