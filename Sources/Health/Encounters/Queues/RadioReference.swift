import QuartetBase
import QuartetClient
import QuartetModel

extension ResourceID {
  /// A task's short name for use over the radio, such as `ABB-9663`, derived from an FNV-1a hash of its id. The
  /// dispatch board's `reference` function computes the same name.
  package var radioReference: String {
    let letters = Array("ABCDEFGHJKLMNPRSTUVWXYZ")
    let hash = Int(text.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 })
    let name = [1, letters.count, letters.count * letters.count].map { letters[hash / 10_000 / $0 % letters.count] }
    return "\(String(name))-\(padded(Int64(hash % 10_000), 4))"
  }
}

extension StoreContext {
  /// Returns the open task with this radio reference. Returns nil if the text is not a radio reference, or if no
  /// reachable nation has such a task.
  package func openTask(called reference: String) async throws(EncounterError) -> ResourceID? {
    guard reference.wholeMatch(of: /[A-Za-z]{3}-[0-9]{4}/) != nil else { return nil }
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      var tasks: [ResourceID] = []
      for range in R4.Task.Kind.allCases.map({ Keys.queues($0, store.nation) }) + [Keys.units] {
        var pages = store.pages(RangeQuery(range: range), options: clock.reading).makeAsyncIterator()
        while let page = try await pages.next() {
          tasks += page.value.items.compactMap { row in
            range == Keys.units
              ? row.holder(R4.Task.type, at: store.nation)
              : row.key.lastPart.flatMap { ResourceID($0, at: store.nation) }
          }
        }
      }
      return Set(tasks.filter { $0.radioReference == reference.uppercased() })
    }
    let found = answers.heard.flatMap(\.value)
    guard found.count <= 1 else {
      throw EncounterError(
        .conflict, "several tasks have this reference: give the task's id instead",
        about: found.map { "\(R4.Task.type)/\($0)" }
      )
    }
    return found.first
  }
}
