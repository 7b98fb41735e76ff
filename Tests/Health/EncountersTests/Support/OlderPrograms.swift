import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting

@testable import QuartetEncounters

/// A separate implementation of the index hashes of older releases, which index names only as typed.
struct OlderPrograms {
  private static let labels = ["given", "family", "born", "gender", "postcode"]
  private static let pairs = [(2, 3), (0, 1), (0, 4), (1, 4)]

  private static func folded(_ person: Demographics) -> [String?] {
    [person.given, person.family, person.birthDate, person.gender == "unknown" ? nil : person.gender, person.postcode]
      .map {
        let folded = ($0 ?? "").lowercased().filter { $0.isLetter || $0.isNumber }
        return folded.isEmpty ? nil : folded
      }
  }

  /// Returns the hashes of the five demographic fields, as stored in the values of index rows.
  static func fields(_ person: Demographics) -> JSONValue {
    .array(
      zip(folded(person), labels).map { text, label in
        text.map { .string(String(IndexKeys.development.code(ofDemographics: [$0], label: label).prefix(13))) } ?? .null
      })
  }

  /// Returns the hashes of pairs of demographic fields, as used in index keys.
  static func blocks(_ person: Demographics) -> [String] {
    let texts = folded(person)
    return pairs.compactMap { one, other in
      guard let first = texts[one], let second = texts[other] else { return nil }
      return IndexKeys.development.code(ofDemographics: [first, second], label: "\(labels[one])+\(labels[other])")
    }
  }
}

extension Ward {
  func rows(_ prefix: String) -> [KeyValue] {
    keyspaces.flatMap(\.rows).filter { $0.key.bytes.starts(with: Array(prefix.utf8)) }
  }

  /// Removes the index entries for a person's unaccented spellings, which older releases would not have written.
  func forgetPlainSpellings(of person: Demographics) throws {
    let blocks = OlderPrograms.blocks(person)
    for keyspace in keyspaces {
      var operations: [QuartetModel.Operation] = []
      for row in keyspace.rows {
        let key = String(decoding: row.key.bytes, as: UTF8.self)
        let bytes = row.value?.bytes ?? []
        if key.hasPrefix("un/pid/pd/") { operations.append(.delete(KeyRange(only: row.key), wantsPrevious: false)) }
        if key.hasPrefix("ix/rcd/"), !blocks.contains(String(key.dropFirst(7))) {
          operations.append(.delete(KeyRange(only: row.key), wantsPrevious: false))
        }
        if key.hasPrefix("rc/") {
          var json = try JSONValue(parsing: bytes)
          json.setMember("blocks", to: .array(blocks.map { .string($0) }))
          operations.append(.put(key: row.key, value: Value(json.serialized()), wantsPrevious: false))
        }
      }
      if !operations.isEmpty { keyspace.damage(operations) }
    }
  }
}
