import QuartetBase

/// Finds the request that decides an idempotency key's outcome. A plain write is remembered under the key itself, and
/// each attempt of a ``CommitRun`` under an id that is derived from the key.
struct OutcomeSearch {
  private let key: Identifier
  private var attempt: UInt64?

  init(_ key: any IdempotencyKey) { self.key = key.asIdentifier }

  /// The request id to look up next.
  var id: Identifier { attempt.map(key.attempt) ?? key }

  /// Takes the outcome under ``id``, and returns whether it is the key's.
  mutating func ends(with outcome: RememberedOutcome) -> Bool {
    switch (attempt, outcome) {
    case (nil, .notRemembered): attempt = 0
    case (nil, _), (_, .notRemembered), (_, .applied(_, true, _, _)), (_, .notApplied(.undone, _, _)): return true
    case (let failed?, _): attempt = failed + 1
    }
    return false
  }
}

extension Identifier {
  /// The request id of an attempt under this idempotency key. It keeps the start of the key, so that both sort by the
  /// minute in which the key was made.
  func attempt(_ attempt: UInt64) -> Identifier {
    var hasher = SHA256()
    for number in [high, low, attempt] { hasher.update(number) }
    let bytes: [UInt8] = hasher.finish().bytes
    func number(_ places: Range<Int>) -> UInt64 { bytes[places].reduce(0) { $0 << 8 | UInt64($1) } }
    return Identifier(high: (high >> 32) << 32 | number(0..<4) | 1, low: number(4..<12))
  }
}
