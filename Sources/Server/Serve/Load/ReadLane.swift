import QuartetBase
import QuartetEncounters
import QuartetHTTP

/// The reads of one caller that compete for the same places.
struct ReadLane: Hashable, Sendable {
  /// Each has its own places, so that neither long searches nor a nation that hangs can stop the others.
  struct Pool: Hashable, Sendable {
    let isUrgent: Bool
    let nation: Nation?

    var places: Int { isUrgent ? 64 : 32 }
    var waitMax: Interval { .seconds(isUrgent ? 2 : 1) }
  }

  let caller: Principal?
  let pool: Pool
}

extension ReadLane {
  /// Takes the nation from the first service or id that the request names.
  init(of request: HTTPRequest, _ urgency: Urgency, by caller: Principal?) {
    let texts: [String] = [request.path] + (request.queryItems ?? []).map(\.value)
    let parts: [String] = texts.flatMap { $0.utf8.split(separator: UInt8(ascii: "/")).compactMap { String($0) } }
    let nation: Nation? = parts.lazy.compactMap { Nation($0) ?? ResourceID($0)?.home }.first
    self.init(caller: caller, pool: Pool(isUrgent: urgency == .urgentRead, nation: nation))
  }
}
