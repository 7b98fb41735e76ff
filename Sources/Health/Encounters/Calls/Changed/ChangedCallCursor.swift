import QuartetBase

/// The part of a period that remains to be listed. It holds no snapshot, so a compaction does not invalidate it.
struct ChangedCallCursor {
  /// A range of one nation's revisions.
  struct Span {
    let nation: Nation
    var after: Revision
    var through: Revision
    /// The calls of the first revision with a lower ``ChangedCall/order`` have been listed.
    var firstOrder: UInt64 = 0

    func contains(_ revision: Revision) -> Bool { after < revision && revision <= through }
  }

  /// A restored cluster has another id, and may reuse revisions.
  var cluster: Identifier = .zero
  /// The spans in the order in which they are read. None is empty.
  var spans: [Span] = []

  init() {}

  /// Parses ``text``. Returns nil if it is malformed.
  init?(_ text: String) {
    let parts: [Substring] = text.split(separator: "_")
    guard parts.count > 1, let cluster = Identifier(String(parts[0])) else { return nil }
    self.cluster = cluster
    for part in parts.dropFirst() {
      let fields: [Substring] = part.split(separator: ".")
      guard fields.count == 4, let nation = Nation(String(fields[0])), span(of: nation) == nil,
        let after = UInt64(fields[1]), let through = UInt64(fields[2]), let order = UInt64(fields[3]), after < through
      else { return nil }
      spans.append(Span(nation: nation, after: Revision(after), through: Revision(through), firstOrder: order))
    }
  }

  var text: String {
    let parts: [String] = spans.map { "\($0.nation).\($0.after.rawValue).\($0.through.rawValue).\($0.firstOrder)" }
    return ([cluster.hex] + parts).joined(separator: "_")
  }

  func span(of nation: Nation) -> Span? { spans.first { $0.nation == nation } }

  /// Returns true if this change of the first span has not been listed yet.
  func precedes(_ change: ChangedCall) -> Bool {
    (change.revision.rawValue, change.order) >= (spans[0].after.rawValue + 1, spans[0].firstOrder)
  }

  /// Returns the cursor that begins with this change of the first span.
  func advanced(to change: ChangedCall) -> ChangedCallCursor {
    var next: ChangedCallCursor = self
    next.spans[0].after = Revision(change.revision.rawValue - 1)
    next.spans[0].firstOrder = change.order
    return next
  }

  /// Returns the cursor that begins after this revision of the first span.
  func advanced(through revision: Revision) -> ChangedCallCursor {
    var next: ChangedCallCursor = self
    next.spans[0].after = revision
    next.spans[0].firstOrder = 0
    if revision >= spans[0].through { next.spans.removeFirst() }
    return next
  }
}

extension EncounterError {
  static var invalidCursor: EncounterError {
    .invalid("cursor", "the cursor is malformed, or the cluster has been restored since: begin the search again")
  }
}
