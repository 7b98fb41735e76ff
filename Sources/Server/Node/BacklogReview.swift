import QuartetBase
import QuartetNetwork
import QuartetRights

/// Finds the clients that have stopped reading, while unsent answers take too much of the node's memory.
struct BacklogReview {
  struct Backlog {
    let connection: ConnectionID
    let unsent: Int
    /// All bytes that were ever sent on the connection.
    let sent: Int
  }

  /// The bytes of unsent answers that all clients together may have.
  static let totalMax: Int = 256 << 20
  private static let interval: Interval = .milliseconds(500)
  /// A client has stopped reading if it would need more than this many intervals for its backlog.
  private static let intervalsMax: Int = 64

  private var previous: [ConnectionID: Backlog] = [:]
  private var due: Moment = .zero

  /// Returns the connections to close, largest first, and no more than it takes to get below the limit.
  mutating func stalled(total: Int, at now: Moment, backlogs: () -> [Backlog]) -> [Backlog] {
    guard now >= due else { return [] }
    guard total > Self.totalMax else {
      if !previous.isEmpty { previous = [:] }
      return []
    }
    let current: [Backlog] = backlogs().filter { $0.unsent > 0 }
    var (stalled, left): ([Backlog], Int) = ([], total)
    for backlog in current.sorted(by: { $0.unsent > $1.unsent }) where left > Self.totalMax {
      guard let before = previous[backlog.connection], (backlog.sent - before.sent) * Self.intervalsMax < before.unsent
      else { continue }
      stalled.append(backlog)
      left -= backlog.unsent
    }
    previous = Dictionary(uniqueKeysWithValues: current.map { ($0.connection, $0) })
    due = now + Self.interval
    return stalled
  }
}

extension NodeLoop {
  func closeStalledClients(at now: Moment) {
    let stalled: [BacklogReview.Backlog] = backlogReview.stalled(total: reactor.bufferedOutput, at: now) {
      clients.all(but: []).map {
        BacklogReview.Backlog(connection: $0, unsent: reactor.bufferedOutput(of: $0), sent: reactor.bytesSent(on: $0))
      }
    }
    for backlog in stalled {
      let number: UInt64 = clients.number(backlog.connection)
      let client: String =
        clients.caller(backlog.connection).map { "\($0.principal)" } ?? clients.description(of: number) ?? "a client"
      context.log.warning(
        "closed the connection of \(client): it has stopped reading, and \(backlog.unsent >> 10) KiB of responses wait for it",
        fact: "reads too little")
      reactor.close(backlog.connection)
    }
  }
}
