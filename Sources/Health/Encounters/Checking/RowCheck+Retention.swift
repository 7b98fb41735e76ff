import QuartetBase

// Keeps the checker from reporting the expected effects of archiving and erasure as faults.
extension RowCheck {
  /// Returns a legitimate explanation for a missing resource ("was erased" or "may be archived"), or nil if there is
  /// none.
  mutating func departure(of reference: LocalReference, from homes: [Nation]) -> String? {
    for home in homes {
      if rows.isThere(Keys.erased(reference.type, reference.id, rows.secrets), of: home) { return "was erased" }
      if ArchivableResources.types.contains(reference.type), rows.isThere(Keys.archiveHorizon, of: home) {
        return "may be archived"
      }
    }
    return nil
  }

  /// Replaces the faults of a partly archived or partly recalled call with a single note.
  mutating func suppressFaultsOfArchiveMoves() {
    guard found.faults.contains(where: { !$0.isNote }) || !found.idle.isEmpty else { return }
    for home in Nation.allCases {
      for key in rows.keys(Keys.archiving.start, of: home) {
        let names: Set<String> = Set(rows.bytes(key, of: home).flatMap { ArchiveMove($0) }?.names ?? [])
        let count: Int = found.faults.count + found.idle.count
        found.faults.removeAll { !names.isDisjoint(with: $0.about) }
        found.idle = found.idle.filter { names.isDisjoint(with: $0.value.about) }
        guard found.faults.count + found.idle.count < count else { continue }
        report(
          5, "the call is half archived or half recalled: the next 'quartet archive run' completes it",
          ["\(R4.Encounter.type)/\(keyPart(key.lastPart) ?? "")"], isNote: true)
      }
    }
  }
}
