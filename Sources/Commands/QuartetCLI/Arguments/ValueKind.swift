import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetTopology

/// The type of a command-line value.
///
/// The parser accepts the spellings that people use, and passes one canonical spelling to the command. An invalid value
/// is refused before the command runs, so that a typing mistake never looks like a search without results.
public enum ValueKind: Hashable, Sendable {
  case text
  case wholeNumber
  /// A duration, such as `90s`.
  case duration
  /// A date such as `1961-04-12`, or only a month or a year.
  case day
  /// A day and the time: `2026-01-10T09:30:00Z`.
  case moment
  /// One of the given words.
  case word([String])
  /// FHIR's administrative gender.
  case gender
  case nation
  case keyspace
  /// A service's nation and ODS code, such as `england/X26`.
  case service
  /// An organisation's ODS code.
  case organisation
  /// Several ODS codes, separated by commas.
  case organisations
  /// The call sign of an ambulance or another unit.
  case callsign
  case postcode
  /// A nation's ambulance priority code, or the urgency of a call that needs no ambulance.
  case priority
  /// A request id or correlation id, of 32 hexadecimal digits.
  case identifier
  /// A medicine's code in dm+d, the NHS dictionary of medicines and devices.
  case medicine
  /// An electronic prescription's number.
  case prescription

  /// Returns the canonical spelling of `text`.
  /// - Throws: a ``Problem``, whose text completes a sentence about the option. The input may be patient data, so it is
  ///   not quoted, except for a service that looks like a bare ODS code.
  package func reading(_ text: String) throws(Problem) -> String {
    let trimmed = text.trimmed
    switch self {
    case .text: return text
    case .wholeNumber: return try Self.number(trimmed)
    case .duration:
      guard Quantities.interval(trimmed) == nil else { return trimmed }
      guard !Quantities.hasAmbiguousUnit(trimmed) else {
        throw Problem("could mean minutes or months: write min for minutes, or mo for months")
      }
      guard let read = Quantities.spelledInterval(trimmed) else {
        throw Problem("takes a duration such as 250ms, 1.5s, 10s, 5m, 4h, 7d, 5w, 6mo or 1y: a number with its unit")
      }
      return read
    case .day: return try DateArgument(trimmed).description
    case .moment: return try TimeArgument.reading(trimmed)
    case .word(let words):
      guard let word = Self.word(trimmed, of: words) else {
        throw Self.noneOf(words)
      }
      return word
    case .gender:
      let words = ["male", "female", "other", "unknown"]
      let initial = trimmed.lowercased()
      guard let word = Self.word(trimmed, of: words) ?? words[..<2].first(where: { initial == $0.prefix(1) }) else {
        throw Self.noneOf(words)
      }
      return word
    case .nation:
      let names = Nation.allCases.map(\.description)
      guard let name = Self.word(trimmed, of: names) else {
        throw Self.noneOf(names)
      }
      return name
    // Pass an unknown name through, because the cluster may have other keyspaces than the standard ones.
    case .keyspace: return Self.word(trimmed, of: ClusterDescription.standardKeyspaces) ?? text
    case .service: return try Self.service(trimmed)
    case .organisation: return try Self.organisation(trimmed)
    case .organisations:
      var codes: [String] = []
      for part in trimmed.split(separator: ",") { codes.append(try Self.organisation(String(part).trimmed)) }
      return codes.joined(separator: ",")
    case .callsign:
      // Allow for spaces in a call sign, because people type 'A 1' for A1.
      let words = trimmed.split(whereSeparator: \.isWhitespace)
      guard zip(words, words.dropFirst()).allSatisfy({ $0.last?.isNumber != $1.first?.isNumber }),
        let service = Service(.england, "X26"), let unit = Unit(words.joined(), of: service)
      else {
        throw Problem("takes 1 to 16 letters, digits and '-'")
      }
      return unit.callsign
    case .postcode: return try Self.postcode(trimmed)
    case .priority: return try Self.priority(trimmed)
    case .identifier:
      guard let id = Identifier(trimmed), !id.isZero else {
        throw Problem("takes 32 hexadecimal digits, not all 0, hyphens allowed")
      }
      return trimmed
    case .medicine:
      do { _ = try SNOMEDCode(trimmed) } catch {
        throw Problem("takes a numeric dm+d code, such as 322236009; this one \(error)")
      }
      return trimmed
    case .prescription:
      do { return try PrescriptionNumber(trimmed).text } catch {
        throw Problem("takes an electronic prescription's number, such as 24F5DA-A83008-7EFE6Z; this one \(error)")
      }
    }
  }

  /// Why a value is invalid.
  package struct Problem: Error, Hashable {
    package let text: String
    /// The subject of the error message, or nil to use the option's name.
    let subject: String?

    init(_ text: String, subject: String? = nil) {
      self.text = text
      self.subject = subject
    }
  }

  private static func noneOf(_ words: [String]) -> Problem {
    guard words.count > 1 else { return Problem("takes only the word '\(words.joined())'") }
    return Problem("takes \(words.dropLast().joined(separator: ", ")) or \(words.last ?? "")")
  }

  /// Returns the entry of `words` that matches `text`, ignoring case, whitespace, hyphens and underscores.
  static func word(_ text: String, of words: [String]) -> String? {
    func folded(_ text: String) -> String { text.lowercased().filter { !$0.isWhitespace && $0 != "-" && $0 != "_" } }
    return words.first { $0 == text } ?? words.first { folded($0) == folded(text) }
  }

  /// Parses an integer with optional commas between thousands. The command checks its range.
  private static func number(_ text: String) throws(Problem) -> String {
    let hasSign = text.hasPrefix("-") || text.hasPrefix("+")
    let groups = text.dropFirst(hasSign ? 1 : 0).split(separator: ",", omittingEmptySubsequences: false)
    let isGrouped =
      groups.count == 1 || (1...3).contains(groups[0].count) && groups.dropFirst().allSatisfy { $0.count == 3 }
    guard isGrouped, groups.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (0x30...0x39).contains($0) } }) else {
      throw Problem("takes a whole number, such as 100")
    }
    return (hasSign ? String(text.prefix(1)) : "") + groups.joined()
  }

  private static func service(_ text: String) throws(Problem) -> String {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map { String($0).trimmed }
    // Repeat the input in the error only if it mixes letters and digits, like the organisation code X26. Other input
    // could be patient data typed in the wrong place: a name (only letters) or an NHS number (only digits).
    let isLettersAndDigits: Bool = text.contains(where: \.isLetter) && text.contains(where: \.isNumber)
    let isWholePostcode: Bool = text.count > 4 && (try? postcode(text))?.contains(" ") == true
    if isLettersAndDigits, !isWholePostcode, text.count <= 6, let example = Service(.england, text.uppercased()) {
      throw Problem("needs its nation, as in \(example) or wales/\(example.code)", subject: "'\(example.code)'")
    }
    guard parts.count == 2, let name = word(parts[0], of: Nation.allCases.map(\.description)),
      let nation = Nation(name),
      let service = Service(nation, parts[1].uppercased())
    else { throw Problem("takes a nation and an ODS code, such as england/X26 or northern-ireland/ZT001") }
    return "\(service)"
  }

  private static func organisation(_ text: String) throws(Problem) -> String {
    guard let service = Service(.england, text.uppercased()) else {
      throw Problem("takes an organisation's ODS code, such as FH123: 3 to 10 letters and digits")
    }
    return service.code
  }

  private static func priority(_ text: String) throws(Problem) -> String {
    let urgencies = Priority.withoutAmbulance.map(\.code)
    if let urgency = word(text, of: urgencies) { return urgency }
    var code = text.uppercased().filter { !$0.isWhitespace && $0 != "-" }
    for word in ["CATEGORY", "CAT"] where code.hasPrefix(word) { code = "C" + code.dropFirst(word.count) }
    if let priority = Nation.allCases.lazy.compactMap({ Priority($0, code) }).first { return priority.code }
    let codes = Nation.allCases.map { "\($0): \(Priority.ambulance(of: $0).map(\.code).joined(separator: ", "))" }
    throw Problem(
      "takes an ambulance priority (\(codes.joined(separator: "; "))), or one of \(urgencies.joined(separator: ", "))")
  }

  /// The patterns of full UK postcodes and of their first halves, with `A` for a letter and `9` for a digit.
  /// `postcode(_:)` also accepts Irish and forces postcodes, and foreign ones that begin with a digit.
  private static let postcodes: Set<String> = [
    "A99AA", "A999AA", "AA99AA", "AA999AA", "A9A9AA", "AA9A9AA", "AAA9AA",
    "A9", "A99", "AA9", "AA99", "A9A", "AA9A",
  ]

  private static func postcode(_ text: String) throws(Problem) -> String {
    let code = text.uppercased().filter { !$0.isWhitespace }
    let form = String(code.map { $0.isASCII && $0.isLetter ? "A" : $0.isASCII && $0.isNumber ? "9" : $0 })
    if postcodes.contains(form) {
      // Insert the space into a full postcode, whose second half has three characters.
      return code.count > 4 ? "\(code.dropLast(3)) \(code.suffix(3))" : code
    }
    let isPlain = form.allSatisfy { "A9-".contains($0) }
    let isIrish = form.count == 7 && (form.hasPrefix("A99") || form.hasPrefix("A9A")) && !form.contains("-")
    let isForces = code.hasPrefix("BFPO") && (5...8).contains(code.count) && form.dropFirst(4).allSatisfy { $0 == "9" }
    guard isPlain, isIrish || isForces || form.hasPrefix("9") && (4...10).contains(form.count) else {
      throw Problem("takes a postcode, such as M1 1AE")
    }
    return text
  }
}

extension String {
  /// The string without leading and trailing whitespace, which often comes along when text is pasted.
  package var trimmed: String {
    var rest = self[...].drop { $0.isWhitespace }
    while rest.last?.isWhitespace == true { rest.removeLast() }
    return String(rest)
  }
}
