import QuartetJSON

/// A person's five demographic fields, each in all the normalised spellings that are used for matching.
struct SpelledDemographics {
  struct FieldSpellings {
    /// The value as typed, in lower case and without punctuation. Every release writes and reads this form in index
    /// rows.
    let indexed: String
    /// The normalised value without accents. Alternative spellings have their own plain forms, in ``plainTexts``.
    private(set) var plain: String
    /// All distinct spellings under which the value may be indexed: first the unaccented ones, then those with accents
    /// as typed, which older releases index. There can be several unaccented spellings, because one system may record
    /// "Mary Ann" where another records "Mary".
    private(set) var texts: [String]
    private var plainCount: Int

    /// Returns nil if `text` is nil or has no letters or digits.
    ///
    /// - Parameter others: alternative spellings of the same value.
    init?(_ text: String?, others: [String] = []) {
      guard let text else { return nil }
      indexed = NameNormaliser.indexed(text)
      guard !indexed.isEmpty else { return nil }
      let plain = NameNormaliser.plain(text)
      self.plain = plain.isEmpty ? indexed : plain
      texts = Self.unique([self.plain] + others.map { NameNormaliser.plain($0) })
      plainCount = texts.count
      texts = Self.unique(texts + ([text] + others).flatMap { NameNormaliser.indexedUnicodeForms($0) })
    }

    /// Creates the field for a date of birth, which need not be in FHIR's format.
    init?(birthDate text: String?) {
      self.init(text)
      guard let iso = text.flatMap({ BirthDateText.iso($0) }) else { return }
      plain = NameNormaliser.indexed(iso)
      texts = Self.unique([plain, indexed])
      plainCount = 1
    }

    /// Removes empty and duplicate texts. Compares bytes, because Swift treats different Unicode forms as equal
    /// strings.
    private static func unique(_ texts: [String]) -> [String] {
      texts.reduce(into: []) { kept, text in
        if !text.isEmpty, !kept.contains(where: { $0.utf8.elementsEqual(text.utf8) }) { kept.append(text) }
      }
    }

    var plainTexts: ArraySlice<String> { texts.prefix(plainCount) }

    /// True if `indexed` and `plain` have the same bytes, as they do for ASCII names.
    var isPlain: Bool { indexed.utf8.elementsEqual(plain.utf8) }
  }

  /// Given name, family name, date of birth, gender and postcode, in that order. Missing values and the gender
  /// `unknown` are nil.
  let fields: [FieldSpellings?]

  /// - Parameter furtherGiven: the given names after the first. Only the first is indexed.
  init(_ person: Demographics, furtherGiven: [String] = []) {
    fields = [
      Self.given(person.given, furtherGiven), FieldSpellings(person.family, others: Self.untitled(person.family ?? "")),
      FieldSpellings(birthDate: person.birthDate), person.gender == "unknown" ? nil : FieldSpellings(person.gender),
      FieldSpellings(person.postcode),
    ]
  }

  /// Returns how many of the five fields match between this person and the stored record `other`.
  func agreement(withRecord other: SpelledDemographics) -> Int {
    zip(fields, other.fields).count { mine, theirs in
      guard let mine, let theirs else { return false }
      return mine.plainTexts.contains(theirs.plain) || mine.texts.contains(theirs.indexed)
    }
  }

  // MARK: Names

  private static func given(_ first: String?, _ further: [String]) -> FieldSpellings? {
    guard let first else { return nil }
    let untitled = untitled(first)
    let names = words(untitled.first ?? first)
    return FieldSpellings(
      first,
      others: untitled + names.prefix(names.count > 1 ? 1 : 0) + (further.isEmpty ? [] : [([first] + further).joined()])
    )
  }

  /// Strips leading titles such as "Dr". Returns the remaining name as a single element, or an empty array if there was
  /// no title.
  static func untitled(_ name: String) -> [String] {
    let words = words(name)
    let rest = words.dropLast().drop { titles.contains(NameNormaliser.indexed($0)) } + words.suffix(1)
    return rest.count == words.count ? [] : [rest.joined(separator: " ")]
  }

  private static func words(_ name: String) -> [String] {
    name.split { character in
      character.asciiValue.map(NameNormaliser.isASCIILetter) != true
        && (character.isWhitespace || character.unicodeScalars.first?.properties.generalCategory == .dashPunctuation)
    }.map { String($0) }
  }

  private static let titles: Set<String> = [
    "mr", "mrs", "ms", "miss", "mx", "master", "dr", "doctor", "prof", "professor", "rev", "revd", "reverend", "sir",
    "dame",
    "lord", "lady",
  ]
}

extension Demographics {
  var spelled: SpelledDemographics { SpelledDemographics(self) }
}
