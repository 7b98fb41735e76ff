import QuartetJSON

/// Two of the five demographic fields. The index groups people by a hash of the values of such a pair.
struct DemographicPair: Hashable {
  /// `one` and `other` are the positions of the two fields in ``labels``.
  let one: Int
  let other: Int

  static let labels = ["given", "family", "born", "gender", "postcode"]

  /// The standard pairs under which people are indexed. Any three of the five fields contain one of these pairs, so two
  /// people who match in three fields share an index hash.
  static let indexed = [(2, 3), (0, 1), (0, 4), (1, 4)].map { DemographicPair(one: $0.0, other: $0.1) }

  /// The pairs in ``indexed``, plus (date of birth, given name) and (date of birth, family name).
  ///
  /// The two extra pairs are used only with unaccented spellings, so that "Siân" can match "Sian". Such a match is
  /// detected only through a pair that contains the name. With the extra pairs, any three matching fields include such
  /// a pair for each name among them.
  static let all = indexed + [DemographicPair(one: 2, other: 0), birthDateAndFamily]

  static let birthDateAndFamily = DemographicPair(one: 2, other: 1)

  var places: Set<Int> { [one, other] }

  /// True if every person who has both fields is indexed under this pair.
  var isIndexed: Bool { Self.indexed.contains(self) }

  func code(_ first: String, _ second: String, _ secrets: IndexKeys) -> String {
    secrets.code(ofDemographics: [first, second], label: "\(Self.labels[one])+\(Self.labels[other])")
  }
}

/// Finds people with similar demographics by comparing the hashes in index rows, ignoring accents in names.
///
/// Index rows hold hashes of the names as typed, because older releases compare those. "Siân" and "Sian" therefore have
/// different hashes. To let them match, a patient record or call with an accented name is also indexed under hashes of
/// pairs of unaccented ("plain") values, such as given name and postcode. Anybody found under such a hash is known to
/// match in both fields of the pair.
struct Likeness {
  /// The hash of one pair of demographic values, under which the index lists people.
  struct DemographicPairHash: Hashable {
    var code: String
    var pair: DemographicPair
    /// True if both of the hashed values are spelled without accents.
    var isPlain: Bool
  }

  /// The index hashes under which to look for similar people, without duplicates.
  let rows: [DemographicPairHash]
  /// For each of the five demographic fields, the hashes of all its spellings.
  private let codes: [Set<String>]

  init(_ person: SpelledDemographics, _ secrets: IndexKeys) {
    var rows: [DemographicPairHash] = []
    var seen: Set<String> = []
    for pair in DemographicPair.all {
      guard let ones = person.fields[pair.one], let others = person.fields[pair.other] else { continue }
      for (place, one) in ones.texts.enumerated() {
        for (otherPlace, other) in others.texts.enumerated() {
          let isPlain = place < ones.plainTexts.count && otherPlace < others.plainTexts.count
          guard isPlain || pair.isIndexed else { continue }
          let code = pair.code(one, other, secrets)
          if seen.insert(code).inserted { rows.append(DemographicPairHash(code: code, pair: pair, isPlain: isPlain)) }
        }
      }
    }
    self.rows = rows
    codes = person.fields.enumerated().map { place, field in
      Set((field?.texts ?? []).map { secrets.code(of: $0, DemographicPair.labels[place]) })
    }
  }

  /// Returns the positions of the demographic fields that match, given the hashes of another person's five fields.
  func agreed(_ fields: [String?]) -> Set<Int> {
    Set(
      zip(codes, fields).enumerated().compactMap { place, pair in
        pair.1.map { pair.0.contains($0) } == true ? place : nil
      })
  }
}

extension IndexKeys {
  /// Returns the truncated keyed hash of one demographic field. Index rows store these hashes for comparison.
  func code(of text: String, _ label: String) -> String {
    String(code(ofDemographics: [text], label: label).prefix(13))
  }
}
