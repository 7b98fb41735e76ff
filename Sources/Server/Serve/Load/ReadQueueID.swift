import QuartetBase
import QuartetEncounters
import QuartetHTTP

/// Identifies one caller's queue of reads within a pool.
struct ReadQueueID: Hashable, Sendable {
  /// A class of reads with its own concurrency limit, so that neither long searches nor an unresponsive nation can
  /// block other reads.
  struct ConcurrencyPool: Hashable, Sendable {
    let isUrgent: Bool
    let nation: Nation?

    var places: Int { isUrgent ? 64 : 32 }
    var waitMax: Interval { .seconds(isUrgent ? 2 : 1) }
  }

  let caller: Principal?
  let pool: ConcurrencyPool
}

extension ReadQueueID {
  /// Takes the nation from the first service or id that the request names.
  init(of request: HTTPRequest, _ urgency: RequestPriority, by caller: Principal?) {
    let texts: [String] = [request.path] + (request.queryItems ?? []).map(\.value)
    let parts: [String] = texts.flatMap { $0.utf8.split(separator: UInt8(ascii: "/")).compactMap { String($0) } }
    let nation: Nation? = parts.lazy.compactMap { Nation($0) ?? ResourceID($0)?.home }.first
    self.init(caller: caller, pool: ConcurrencyPool(isUrgent: urgency == .urgentRead, nation: nation))
  }
}
