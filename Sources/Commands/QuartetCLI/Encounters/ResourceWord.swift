import QuartetBase
import QuartetClient
import QuartetEncounters

/// A command-line argument that names a resource, in one of these forms:
/// - `ID` or `Type/ID`.
/// - `SOURCE/ID` or a server's full URL, for an id that another system assigned.
/// - `NATION/ID`, for a resource stored in that nation.
/// - An open task's radio reference, which stands for the task or for its encounter.
struct ResourceWord {
  var id: String
  var source: String?
  var nation: Nation?

  /// Returns nil if the last path component of `word` is not a valid resource id.
  init?(_ word: String, type: String) {
    var parts = word.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    guard let id = parts.popLast(), ResourceID(id) != nil else { return nil }
    self.id = id
    if parts.last == type { parts.removeLast() }
    guard !parts.isEmpty else { return }
    let place = parts.joined(separator: "/")
    if let nation = Nation(place) { self.nation = nation } else { source = place }
  }

  func find(
    _ type: String, in store: StoreContext, timeout: Interval
  ) async throws(EncounterError) -> ResourceID {
    do {
      return try await store.within(timeout).find(type, called: id, by: source, at: nation)
    } catch {
      guard [R4.Task.type, R4.Encounter.type].contains(type), source == nil, error.code != .conflict,
        let task = try await store.within(timeout).openTask(called: id)
      else { throw error }
      guard type == R4.Encounter.type else { return task }
      guard let call = try await store.within(timeout).read(R4.Task.self, task).resource.encounter else {
        throw error
      }
      return try await store.within(timeout).locate(type, call, near: task.home)
    }
  }
}
