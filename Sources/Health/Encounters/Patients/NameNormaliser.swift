/// Normalises names and other short texts, so that different spellings can be compared.
enum NameNormaliser {
  /// Lowercases the text and keeps only letters and digits. Accents stay as typed. Every release builds index rows from
  /// this form, so it must not change.
  static func indexed(_ text: String) -> String {
    // Unicode's tables of properties take most of the time, and ASCII needs none.
    guard text.utf8Span.isKnownASCII else { return text.lowercased().filter { $0.isLetter || $0.isNumber } }
    return String(decoding: text.lowercased().utf8.filter { isASCIIDigit($0) || isASCIILetter($0) }, as: UTF8.self)
  }

  static func isASCIIDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
  static func isASCIILetter(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte | 0x20) }

  /// Like ``indexed(_:)``, but also removes accents, and apostrophes that Unicode classes as letters. The two agree on
  /// ASCII text. Index rows are built from this form too, so it must not change.
  static func plain(_ text: String) -> String {
    guard !text.utf8.allSatisfy({ $0 < 0x80 }) else { return indexed(text) }
    return text.lowercased().reduce(into: "") { plain, character in
      for scalar in (precomposed[character] ?? character).unicodeScalars { plain += letters(of: scalar) }
    }
  }

  private static func letters(of scalar: Unicode.Scalar) -> String {
    let properties = scalar.properties
    let category = properties.generalCategory
    if category == .modifierLetter || accents.contains(where: { $0.contains(scalar.value) }) { return "" }
    if category == .decimalNumber, let digit = properties.numericValue { return "\(Int(digit))" }
    if let latin = latinLetters(properties.name ?? "") { return latin }
    let isKept =
      properties.isAlphabetic || properties.numericType != nil || category == .nonspacingMark
      || category == .spacingMark
    return isKept ? String(scalar) : ""
  }

  /// Returns the ASCII equivalent of a Latin letter, given its Unicode character name. Character names never change,
  /// and they also give the base letter of characters that have no decomposition, such as ø and ł.
  private static func latinLetters(_ name: String) -> String? {
    var words = name.split(separator: " ").drop { $0 != "LATIN" }.dropFirst()
    guard words.popFirst() == "SMALL", let kind = words.popFirst(), kind == "LETTER" || kind == "LIGATURE" else {
      return nil
    }
    if words.first == "DOTLESS" || words.first == "LONG" { words.removeFirst() }
    switch words.first {
    case "SHARP": return "ss"
    case "ETH": return "d"
    case "THORN": return "th"
    case "ENG": return "ng"
    // Drop the saltillo, a letter that looks like an apostrophe.
    case "SALTILLO": return ""
    case let letters?: return kind == "LIGATURE" || letters.utf8.count <= 2 ? letters.lowercased() : nil
    case nil: return nil
    }
  }

  /// The Unicode blocks of combining marks and variation selectors.
  private static let accents: [ClosedRange<UInt32>] = [
    0x300...0x36F, 0x1AB0...0x1AFF, 0x1DC0...0x1DFF, 0x20D0...0x20FF, 0xFE00...0xFE0F, 0xFE20...0xFE2F,
  ]

  // MARK: Precomposed and decomposed forms

  /// Returns ``indexed(_:)`` of the text in each Unicode form in which it may have been indexed: as given, precomposed,
  /// and decomposed. The three forms are equal as Swift strings, but their bytes can differ.
  static func indexedUnicodeForms(_ text: String) -> [String] {
    let indexed = indexed(text)
    guard !indexed.utf8.allSatisfy({ $0 < 0x80 }) else { return [indexed] }
    return [
      indexed, String(indexed.map { precomposed[$0] ?? $0 }), indexed.map { decomposed[$0] ?? String($0) }.joined(),
    ]
  }

  /// Maps lower-case Latin, Greek and Cyrillic letters to their single-scalar form. Swift compares characters by
  /// canonical equivalence, so a decomposed letter finds its entry too.
  private static let precomposed: [Character: Character] = {
    let blocks: [ClosedRange<UInt32>] = [0xDF...0x24F, 0x370...0x52F, 0x1E00...0x1FFF]
    let letters = blocks.joined().compactMap { Unicode.Scalar($0) }.filter { $0.properties.isLowercase }
    return Dictionary(letters.map { (Character($0), Character($0)) }) { first, _ in first }
  }()

  /// Maps letters that have one accent to their decomposed form: the base letter followed by a combining mark.
  private static let decomposed: [Character: String] = {
    let blocks: [ClosedRange<UInt32>] = [0x61...0x7A, 0x3B1...0x3C9, 0x430...0x45F]
    let marks: [UInt32] = [
      0x300, 0x301, 0x302, 0x303, 0x304, 0x306, 0x307, 0x308, 0x30A, 0x30B, 0x30C, 0x31B, 0x323, 0x326, 0x327, 0x328,
    ]
    var found: [Character: String] = [:]
    for letter in blocks.joined().compactMap({ Unicode.Scalar($0) }) {
      for mark in marks.compactMap({ Unicode.Scalar($0) }) {
        let text = "\(letter)\(mark)"
        if precomposed[Character(text)] != nil { found[Character(text)] = text }
      }
    }
    return found
  }()
}
