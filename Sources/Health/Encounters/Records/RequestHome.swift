package import QuartetBase
import QuartetClient
import QuartetModel

extension EncounterStore {
  /// Returns the nation that has carried a request out, among those that answer.
  package func home(ofRequest id: Identifier, timeout: Interval) async throws(EncounterError) -> Nation? {
    try await everywhereInReach { (store) async throws(QuartetError) in
      try await store.get(Keys.request(id), options: ReadOptions(timeout: timeout)).value != nil
    }.heard.first(where: \.value)?.nation
  }
}
