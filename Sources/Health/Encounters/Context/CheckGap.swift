/// A check that was stale or unread.
struct CheckGap: Sendable {
  let check: Check
  let cause: EncounterError
  let about: [String]

  fileprivate var warning: EncounterWarning {
    let reason: String =
      switch cause.code {
      case .unauthorised: "you lack permission for it"
      case .damaged: "a row is corrupt (run 'quartet encounters check')"
      default: "a nation did not answer in time"
      }
    let text: String = "the check for \(check.subject) is incomplete, because \(reason): \(check.advice)"
    return EncounterWarning(.unchecked, text, about: about)
  }
}

extension [EncounterWarning] {
  /// Adds one warning `unchecked` for each of these checks, unless the step has said so in its own words.
  mutating func append(gaps: [CheckGap]) {
    guard !gaps.isEmpty else { return }
    let codes: Set<EncounterWarning.Code> = Set(map(\.code))
    var named: Set<Check> = []
    for gap in gaps where codes.isDisjoint(with: gap.check.ownCodes) && named.insert(gap.check).inserted {
      if !contains(gap.warning) { append(gap.warning) }
    }
  }
}
