import QuartetJSON

/// The five demographics of a person, each in the forms in which it is compared with another person's.
struct SpelledDemographics {
  struct Field {
    /// As index rows have it that every version of the program writes and reads.
    let indexed: String
    /// One form for all spellings.
    private(set) var plain: String
    /// Forms that others may have on record, each once: first plain ones, as some write two given names where others write
    /// one, then what older programs have made of the same, by how it was typed.
    private(set) var texts: [String]
    private var plainCount: Int

    /// Nil if nothing is left of `text`.
    ///
    /// - Parameter others: Other ways to write it.
    init?(_ text: String?, others: [String] = []) {
      guard let text else { return nil }
      indexed = NameFolding.indexed(text)
      guard !indexed.isEmpty else { return nil }
      let plain = NameFolding.plain(text)
      self.plain = plain.isEmpty ? indexed : plain
      texts = Self.unique([self.plain] + others.map { NameFolding.plain($0) })
      plainCount = texts.count
      texts = Self.unique(texts + ([text] + others).flatMap { NameFolding.indexedAnyway($0) })
    }

    /// A date of birth, which may be in another spelling than FHIR's.
    init?(birthDate text: String?) {
      self.init(text)
      guard let iso = text.flatMap({ BirthDateText.iso($0) }) else { return }
      plain = NameFolding.indexed(iso)
      texts = Self.unique([plain, indexed])
      plainCount = 1
    }

    /// By their bytes: strings are equal in more cases.
    private static func unique(_ texts: [String]) -> [String] {
      var seen: Set<[UInt8]> = []
      return texts.filter { !$0.isEmpty && seen.insert(Array($0.utf8)).inserted }
    }

    var plainTexts: ArraySlice<String> { texts.prefix(plainCount) }

    /// Whether both forms are the same bytes, as of ASCII names.
    var isPlain: Bool { indexed.utf8.elementsEqual(plain.utf8) }
  }

  /// Given name, family name, date of birth, gender, postcode; nil for what is not known. `unknown` gender is not known.
  let fields: [Field?]

  /// - Parameter furtherGiven: The given names after the first, which alone is indexed.
  init(_ person: Demographics, furtherGiven: [String] = []) {
    fields = [
      Self.given(person.given, furtherGiven), Field(person.family, others: Self.untitled(person.family ?? "")),
      Field(birthDate: person.birthDate), person.gender == "unknown" ? nil : Field(person.gender),
      Field(person.postcode),
    ]
  }

  /// In how many of the five `other`, as it is on record, agrees with this person.
  func agreement(withRecord other: SpelledDemographics) -> Int {
    zip(fields, other.fields).count { mine, theirs in
      guard let mine, let theirs else { return false }
      return mine.plainTexts.contains(theirs.plain) || mine.texts.contains(theirs.indexed)
    }
  }

  // MARK: Names

  private static func given(_ first: String?, _ further: [String]) -> Field? {
    guard let first else { return nil }
    let untitled = untitled(first)
    let names = words(untitled.first ?? first)
    return Field(
      first,
      others: untitled + names.prefix(names.count > 1 ? 1 : 0) + (further.isEmpty ? [] : [([first] + further).joined()])
    )
  }

  /// The name without titles that were typed before it; empty if there are none.
  static func untitled(_ name: String) -> [String] {
    let words = words(name)
    let rest = words.dropLast().drop { titles.contains(NameFolding.indexed($0)) } + words.suffix(1)
    return rest.count == words.count ? [] : [rest.joined(separator: " ")]
  }

  private static func words(_ name: String) -> [String] {
    name.split { $0.isWhitespace || $0.unicodeScalars.first?.properties.generalCategory == .dashPunctuation }
      .map { String($0) }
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
