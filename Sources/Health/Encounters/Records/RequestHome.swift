package import QuartetBase
import QuartetClient
import QuartetModel

extension StoreContext {
  /// Returns the reachable nation that has executed the request, or nil if none has.
  /// - Throws: `unavailable` if a stale read shows that a partitioned nation has executed it.
  package func home(ofRequest id: Identifier) async throws(EncounterError) -> Nation? {
    let answers = try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.get(Keys.request(id), options: clock.reading).value != nil
    }
    if let home = answers.heard.first(where: \.value) { return home.nation }
    guard let away = answers.stale.first(where: \.value) else { return nil }
    var error = EncounterError(
      .unavailable,
      "this request was already carried out in '\(away.nation)', which does not answer now: "
        + "retry when that nation is reachable to get the result")
    error.outcome = .unknown
    throw error
  }
}
