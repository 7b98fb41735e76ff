package import QuartetBase
package import QuartetModel

/// The rows of some keys, gathered from as many answers as it takes, all as of the revision of the first.
package struct RowGathering: Sendable {
  private let keys: [Key]
  private var revision: Revision
  /// One for each key that was answered, in their order; nil where there is none.
  package private(set) var rows: [KeyValue?] = []

  /// - Parameter revision: zero: now.
  package init(_ keys: [Key], asOf revision: Revision) {
    self.keys = keys
    self.revision = revision
  }

  package var isComplete: Bool { rows.count == keys.count }

  /// What to ask next.
  package var question: ReadRequest.Query {
    .rows(Array(keys[rows.count...].prefix(Limits.readKeysMax)), revision: revision)
  }

  /// - Returns: false when `found` is no answer to ``question``.
  package mutating func take(_ found: RangeResult, at revision: Revision) -> Bool {
    let asked = keys[rows.count...].prefix(Limits.readKeysMax)
    let before = rows.count
    var shown = found.items[...]
    for key in asked {
      // Of the keys after the last row that was shown nothing is known yet.
      if shown.isEmpty, found.more { break }
      rows.append(shown.first?.key == key ? shown.removeFirst() : nil)
    }
    if self.revision == .zero { self.revision = revision }
    return shown.isEmpty && (rows.count > before || asked.isEmpty)
  }
}
