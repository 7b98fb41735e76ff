import QuartetJSON

/// Two demographics in which the owners of an index row agree.
struct DemographicPair: Hashable {
  /// Places among the five.
  let one: Int
  let other: Int

  static let labels = ["given", "family", "born", "gender", "postcode"]

  /// Of any three of the five demographics, two are one of these.
  static let indexed = [(2, 3), (0, 1), (0, 4), (1, 4)].map { DemographicPair(one: $0.0, other: $0.1) }

  /// With the last two, any three hold a pair with a given one of them: somebody who agrees in a name by its plain spelling
  /// alone shares a row that says so.
  static let all = indexed + [DemographicPair(one: 2, other: 0), birthDateAndFamily]

  static let birthDateAndFamily = DemographicPair(one: 2, other: 1)

  var places: Set<Int> { [one, other] }

  /// Whether everybody with both stands in a row of it.
  var isIndexed: Bool { Self.indexed.contains(self) }

  func code(_ first: String, _ second: String, _ secrets: IndexKeys) -> String {
    secrets.code(ofDemographics: [first, second], label: "\(Self.labels[one])+\(Self.labels[other])")
  }
}

/// Tells by codes in index rows who may be the same person, however either name was spelled.
///
/// Rows hold the codes of names as they were typed, because older programs compare those. Where the plain spelling is another, the
/// record or call also stands in rows of pairs by the plain spelling: everybody in such a row agrees in both parts.
struct Likeness {
  struct Row: Hashable {
    var code: String
    var pair: DemographicPair
    /// Whether it is a pair of plain spellings.
    var isPlain: Bool
  }

  /// Where people alike are looked for, each once.
  let rows: [Row]
  /// Of each of the five in every spelling.
  private let codes: [Set<String>]

  init(_ person: SpelledDemographics, _ secrets: IndexKeys) {
    var rows: [Row] = []
    var seen: Set<String> = []
    for pair in DemographicPair.all {
      guard let ones = person.fields[pair.one], let others = person.fields[pair.other] else { continue }
      for (place, one) in ones.texts.enumerated() {
        for (otherPlace, other) in others.texts.enumerated() {
          let isPlain = place < ones.plainTexts.count && otherPlace < others.plainTexts.count
          guard isPlain || pair.isIndexed else { continue }
          let code = pair.code(one, other, secrets)
          if seen.insert(code).inserted { rows.append(Row(code: code, pair: pair, isPlain: isPlain)) }
        }
      }
    }
    self.rows = rows
    codes = person.fields.enumerated().map { place, field in
      Set((field?.texts ?? []).map { secrets.code(of: $0, DemographicPair.labels[place]) })
    }
  }

  /// In which of the five somebody agrees whose codes these are.
  func agreed(_ fields: [String?]) -> Set<Int> {
    Set(
      zip(codes, fields).enumerated().compactMap { place, pair in
        pair.1.map { pair.0.contains($0) } == true ? place : nil
      })
  }
}

extension IndexKeys {
  /// The short code of one of the demographics, which rows hold for comparison.
  func code(of text: String, _ label: String) -> String {
    String(code(ofDemographics: [text], label: label).prefix(13))
  }
}
