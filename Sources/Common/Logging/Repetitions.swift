package import QuartetBase

/// Throttles repeated log messages with exponential backoff.
///
/// The first occurrence is logged at once, the next after 10 s, the next after a further 20 s, and so on, down to one
/// an hour. A message that has not occurred for two minutes starts afresh.
package struct Repetitions: Sendable {
  private struct MessageState {
    var lastSeen: Moment
    var nextLine: Moment
    var pause = Repetitions.pauseMin
    /// The number of occurrences that were suppressed since the message was last logged.
    var silent = 0
  }

  private var facts: [String: MessageState] = [:]

  private static let pauseMin = Interval.seconds(10)
  private static let pauseMax = Interval.seconds(3_600)
  /// A message that has not occurred for this long is treated as new.
  private static let memory = Interval.seconds(120)
  /// The maximum number of distinct messages to track. Beyond it, the least recently seen one is evicted.
  private static let factsMax = 256

  package init() {}

  package var count: Int { facts.count }

  /// Records an occurrence of a message.
  /// - Returns: nil if it should be suppressed, or else the number of occurrences suppressed since it was last logged.
  package mutating func tell(_ fact: String, at now: Moment) -> Int? {
    guard var known = facts[fact], now - known.lastSeen <= Self.memory else {
      if facts[fact] == nil, facts.count >= Self.factsMax {
        let oldest = facts.min { $0.value.lastSeen < $1.value.lastSeen }
        facts[oldest?.key ?? fact] = nil
      }
      facts[fact] = MessageState(lastSeen: now, nextLine: now + Self.pauseMin)
      return 0
    }
    defer { facts[fact] = known }
    known.lastSeen = now
    guard now >= known.nextLine else {
      known.silent += 1
      return nil
    }
    let silent = known.silent
    known.silent = 0
    known.pause = min(known.pause * 2, Self.pauseMax)
    known.nextLine = now + known.pause
    return silent
  }
}
