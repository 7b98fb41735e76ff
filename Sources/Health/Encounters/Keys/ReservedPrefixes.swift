package import QuartetBase

/// The key prefixes that the encounters use in each nation's keyspace, and that other applications must avoid.
package enum ReservedPrefixes {
  static let encrypted: [String] = (RowCheck.words.sorted() + ["quartet"]).map { "\($0)/" }
  package static let all: [String] = encrypted + ["quartet-retention/"]

  /// Returns the prefixes under which any key of `ranges` lies.
  package static func overlapping(_ ranges: [KeyRange]) -> [String] {
    all.filter { prefix in
      ranges.contains { !$0.isEmpty && ($0.start.bytes.starts(with: prefix.utf8) || $0.contains(Key(prefix))) }
    }
  }
}
