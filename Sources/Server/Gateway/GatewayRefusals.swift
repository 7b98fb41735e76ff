package import QuartetBase
import QuartetRights
package import QuartetWire
import Synchronization

/// Records the callers that recently exceeded their quota of watches at the gateway, for the node's status.
package final class GatewayRefusals: Sendable {
  private let recent = Mutex<[(use: CallerUse, at: Moment)]>([])

  package init() {}

  func noteWatcher(of share: Share, in keyspace: String, at now: Moment) {
    recent.withLock { recent in
      let place = recent.firstIndex { $0.use.name == share.name && $0.use.keyspace == keyspace }
      var use = place.map { recent.remove(at: $0).use } ?? CallerUse(keyspace: keyspace, name: share.name)
      use.share = share.amounts
      use.met = [.watchers]
      use.refusals += 1
      recent.append((use, now))
      if recent.count > CallerUse.namesMax { recent.removeFirst() }
    }
  }

  package func uses(at now: Moment) -> [CallerUse] {
    recent.withLock { recent in
      recent.removeAll { now - $0.at >= CallerUse.refusalsShownFor }
      return recent.map(\.use)
    }
  }
}
