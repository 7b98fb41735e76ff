public import QuartetIdentifiers
public import QuartetJSON

/// What identifies the person in a patient's record, for comparing two records.
///
/// Its description contains no patient data.
public struct PersonIdentity: Hashable, Sendable, CustomStringConvertible {
  /// Numbers of the national schemes.
  public let numbers: [PatientNumber]
  /// The verified ones.
  public let verified: Set<PatientNumber>
  /// The first given name, and all of them, in ``NameFolding/plain(_:)``'s form without titles; nil if unknown.
  private let given: String?
  private let allGiven: String?
  /// The same of the family name.
  private let family: String?
  /// As in FHIR: a year, a month or a day.
  private let birthDate: String?

  public init(patient json: JSONValue) {
    let found = R4.Patient(json: json)?.numbers ?? []
    numbers = found.map(\.number)
    verified = Set(found.filter(\.isVerified).map(\.number))
    let name = Demographics.name(of: json)
    let names = (name?["given"]?.array ?? []).compactMap(\.string)
    given = Self.plain(names.first)
    allGiven = Self.plain(names.joined(separator: " "))
    family = Self.plain(name?["family"]?.string)
    let date = json["birthDate"]?.string
    birthDate = date.flatMap { BirthDateText.iso($0) } ?? date
  }

  private static func plain(_ name: String?) -> String? {
    guard let name else { return nil }
    let plain = NameFolding.plain(SpelledDemographics.untitled(name).first ?? name)
    return plain.isEmpty ? nil : plain
  }

  public var description: String { "a person's identity" }

  /// Whether there is anything to compare.
  public var isKnown: Bool { !numbers.isEmpty || given != nil || family != nil || birthDate != nil }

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
    switch (agreesInNumber(with: earlier), names(comparedWith: earlier), agreesInBirthDate(with: earlier)) {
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
    guard difference(from: other) == nil, agreesInBirthDate(with: other) != false else { return false }
    if agreesInNumber(with: other) == true { return true }
    return names(comparedWith: other) == .same && agreesInBirthDate(with: other) == true
  }

  /// Nil if the two have no scheme in common.
  public func agreesInNumber(with other: PersonIdentity) -> Bool? {
    if numbers.contains(where: { other.numbers.contains($0) }) { return true }
    let schemes = Set(numbers.map(\.scheme))
    return other.numbers.contains { schemes.contains($0.scheme) } ? false : nil
  }

  /// Nil if one is unknown. A year agrees with each of its days.
  public func agreesInBirthDate(with other: PersonIdentity) -> Bool? {
    guard let one = birthDate, let another = other.birthDate else { return nil }
    return one.hasPrefix(another) || another.hasPrefix(one)
  }

  private enum Names { case same, partly, another, unknown }

  private func names(comparedWith other: PersonIdentity) -> Names {
    var parts: [Bool] = []
    if let given, let theirs = other.given { parts.append(given == theirs || allGiven == other.allGiven) }
    if let family, let theirs = other.family { parts.append(family == theirs) }
    let same = parts.count { $0 }
    return parts.isEmpty ? .unknown : same == parts.count ? .same : same == 0 ? .another : .partly
  }
}
