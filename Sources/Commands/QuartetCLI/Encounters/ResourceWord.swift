import QuartetBase
import QuartetClient
import QuartetEncounters

/// How a command line names a resource: `ID` or `Type/ID`; with whose id it is before it, `SOURCE/ID` or a server's whole
/// address; or with the nation where it is, `NATION/ID`.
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
    try await store.find(type, called: id, by: source, at: nation, timeout: timeout)
  }
}
