import QuartetBase
import QuartetClient
import QuartetEncounters

/// How a command line names a resource: `ID` or `Type/ID`; with whose id it is before it, `SOURCE/ID` or a server's whole
/// address; or with the nation where it is, `NATION/ID`. An open task's radio reference names it and its encounter.
struct ResourceWord {
  var id: String
  var source: String?
  var nation: Nation?

  /// Nil when the word names no resource of `type`.
  init?(_ word: String, type: String) {
    var parts = word.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    guard let id = parts.popLast(), ResourceID(id) != nil else { return nil }
    self.id = id
    if parts.last == type { parts.removeLast() }
    guard !parts.isEmpty else { return }
    let place = parts.joined(separator: "/")
    if let nation = Nation(place) { self.nation = nation } else { source = place }
  }

  func find<Store: KeyValueStore>(
    _ type: String, in store: EncounterStore<Store>, timeout: Interval
  ) async throws(EncounterError) -> ResourceID {
    do {
      return try await store.find(type, called: id, by: source, at: nation, timeout: timeout)
    } catch {
      guard [R4.Task.type, R4.Encounter.type].contains(type), source == nil, error.code != .conflict,
        let task = try await store.openTask(called: id, timeout: timeout)
      else { throw error }
      guard type == R4.Encounter.type else { return task }
      guard let call = try await store.read(R4.Task.self, task, timeout: timeout).resource.encounter else {
        throw error
      }
      return try await store.locate(type, call, near: task.home, timeout: timeout)
    }
  }
}
