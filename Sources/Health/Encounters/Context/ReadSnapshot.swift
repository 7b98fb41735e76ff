package import QuartetBase
import QuartetClient
import QuartetModel
package import QuartetWire
import Synchronization

/// The revisions at which a request reads the nations, and the reads that it has made at them.
package final class ReadSnapshot: Sendable {
  package typealias Read = (keyspace: String, query: ReadRequest.Query)

  package struct State {
    /// The revision of each keyspace. Unless it was given in advance, the keyspace's first answer sets it.
    package var pins: [String: Revision]
    /// The terms of the leaders that answered.
    package var terms: Set<UInt64> = []
    package var clusterTime: WallTime?
    package var reads: [Read] = []
  }

  private let locked: Mutex<State>

  package init(pins: [String: Revision] = [:]) { locked = Mutex(State(pins: pins)) }

  package var state: State { locked.withLock { $0 } }

  func pin(of nation: Nation) -> Revision? { locked.withLock { $0.pins[nation.description] } }

  /// Records an answered read. Returns false if its revision is not the nation's.
  func note(_ query: ReadRequest.Query, of nation: Nation, _ origin: Origin) -> Bool {
    let name = nation.description
    return locked.withLock { state in
      state.reads.append((name, query))
      state.terms.insert(origin.term)
      state.clusterTime = origin.clusterTime ?? state.clusterTime
      state.pins[name] = state.pins[name] ?? origin.revision
      return state.pins[name] == origin.revision
    }
  }
}

extension ReadRequest.Query {
  func pinned(at revision: Revision?) -> Self {
    guard let revision else { return self }
    switch self {
    case .range(var range):
      range.revision = revision
      return .range(range)
    case .rows(let keys, _): return .rows(keys, revision: revision)
    case .history, .outcome, .sessionOutcome: return self
    }
  }
}
