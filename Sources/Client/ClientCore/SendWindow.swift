import QuartetBase

/// Limits the bytes of one keyspace's unanswered writes to what the link and the leader have lately answered in time.
///
/// The client can drop an expired write only while that write is unsent. So excess writes wait in the client's queue,
/// and not in a socket's buffer.
struct SendWindow: Sendable {
  /// One request, as it was when it left.
  struct Ticket: Sendable {
    let slot: Int
    let bytes: Int
    /// The unanswered bytes, including its own.
    let backlog: Int
    let timeout: Interval

    /// The time within which it should be answered.
    var target: Interval { max(timeout / 4, .milliseconds(250)) }
  }

  static let sizes: ClosedRange<Int> = (256 << 10)...(32 << 20)

  private(set) var size: Int = 1 << 20

  mutating func noteAnswered(_ ticket: Ticket, after time: Interval, isApplied: Bool) {
    if time > ticket.target {
      size = min(size, max(Int(Double(ticket.backlog) * ticket.target.seconds / time.seconds), Self.sizes.lowerBound))
    } else if isApplied, time * 2 <= ticket.target, ticket.backlog * 2 >= size {
      // As in TCP's slow start, a window that is in use doubles with each round trip.
      size = min(size + ticket.bytes, Self.sizes.upperBound)
    }
  }
}

/// Counts the bytes of writes that may still be in one connection's buffers, also after their callers have given up.
/// A connection keeps its order, so the answer to any request shows that all earlier ones have arrived.
struct LinkBacklog: Sendable {
  private(set) var sent: Int = 0
  private var arrived: Int = 0

  var bytes: Int { sent - arrived }

  mutating func noteSent(_ count: Int) { sent += count }

  /// Returns whether the backlog has shrunk.
  mutating func noteArrived(through offset: Int) -> Bool { offset > exchange(&arrived, with: max(arrived, offset)) }
}
