import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP

extension StoreContext {
  /// Runs `read` at one revision of each nation, and throws if any of its reads failed or was not permitted.
  func whole<Value>(at snapshot: ReadSnapshot = ReadSnapshot(), _ read: (StoreContext) async throws -> Value)
    async throws -> Value
  {
    let (store, gaps) = pinned(to: snapshot).observed()
    return try await gaps.requiringNone { try await read(store) }
  }

  /// Returns a copy that reads all nations except `home` from one node's last known state. A crew needs an address even
  /// during a network partition.
  func withStaleReads(outside home: Nation?) -> StoreContext {
    var store = readingStale(Nation.allCases.filter { $0 != home })
    store.watchesAbsence = false
    return store
  }
}

extension GapLog {
  /// The answer to a caller who lacked a permission.
  var forbidden: Problem? { refusal.map { Problem(.forbidden, "unauthorised", $0.message) } }

  /// Runs `read`, and throws if this log then has a read that failed or was not permitted. Some queries go on without
  /// such a read, and name the gap in a way that a FHIR response would lose.
  func requiringNone<Value>(_ read: () async throws -> Value) async throws -> Value {
    let result: Result<Value, any Error>
    do { result = .success(try await read()) } catch { result = .failure(error) }
    if let problem = forbidden ?? (denial ?? failure?.error).map(Self.problem) { throw problem }
    if case .failure(let error as EncounterError) = result, error.code == .damaged,
      let row = damaged.first(where: { $0.node != nil })
    {
      throw EncounterError(.damaged, row.warning, about: error.about)
    }
    return try result.get()
  }

  private static func problem(_ error: QuartetError) -> Problem {
    switch error.code {
    case .compacted: Problem(.gone, "compacted", "this search's revision has been compacted: begin the search again")
    case .futureRevision: .badRequest("'_page' names a revision that the cluster has not reached: use the link 'next'")
    case .unauthorised: Problem(EncounterError(.unauthorised, error.message))
    case .invalidArgument, .tooLarge: .badRequest("a value of the request is too long or malformed: \(error.message)")
    default: .unavailable(error.message)
    }
  }
}
