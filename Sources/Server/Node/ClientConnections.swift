import QuartetBase
import QuartetNetwork
import QuartetRights

/// Connections of clients, by a number that is never used again.
struct ClientConnections {
  private struct Client {
    var connection: ConnectionID
    var number: UInt64
    var hasPreamble = false
    var caller: Caller?
    /// The protocol version that was settled by the hello; who sends none speaks the first.
    var version: UInt16 = 1
    /// Since when it has left more unread than it may.
    var unreadSince: Moment?
  }
  private var byConnection: [ConnectionID: Client] = [:]
  private var byNumber: [UInt64: ConnectionID] = [:]
  private var next: UInt64 = 1

  var count: Int { byConnection.count }

  mutating func accepted(_ connection: ConnectionID) {
    byConnection[connection] = Client(connection: connection, number: next)
    byNumber[next] = connection
    next += 1
  }

  func awaitsPreamble(_ connection: ConnectionID) -> Bool { !(byConnection[connection]?.hasPreamble ?? true) }
  mutating func passedPreamble(_ connection: ConnectionID, of caller: Caller? = nil) {
    byConnection[connection]?.hasPreamble = true
    byConnection[connection]?.caller = caller
  }
  func caller(_ connection: ConnectionID) -> Caller? { byConnection[connection]?.caller }
  mutating func speaks(_ version: UInt16, on number: UInt64) {
    if let connection = byNumber[number] { byConnection[connection]?.version = version }
  }
  func version(_ number: UInt64) -> UInt16 { byNumber[number].flatMap { byConnection[$0]?.version } ?? 1 }
  func number(_ connection: ConnectionID) -> UInt64 { byConnection[connection]?.number ?? 0 }
  func connection(_ number: UInt64) -> ConnectionID? { byNumber[number] }
  func all(but numbers: [UInt64]) -> [ConnectionID] {
    byConnection.values.filter { !numbers.contains($0.number) }.map(\.connection)
  }

  mutating func noteUnread(_ connection: ConnectionID, at now: Moment) {
    guard byConnection[connection]?.unreadSince == nil else { return }
    byConnection[connection]?.unreadSince = now
  }
  mutating func noteRead(_ connection: ConnectionID) { byConnection[connection]?.unreadSince = nil }

  /// The connection that has read too little for longest, if that is since `moment` at least.
  func unread(since moment: Moment) -> ConnectionID? {
    let silent = byConnection.values.filter { $0.unreadSince.map { $0 <= moment } ?? false }
    return silent.min { ($0.unreadSince ?? .never, $0.number) < ($1.unreadSince ?? .never, $1.number) }?.connection
  }

  mutating func closed(_ connection: ConnectionID) -> UInt64? {
    guard let client = byConnection.removeValue(forKey: connection) else { return nil }
    byNumber[client.number] = nil
    return client.number
  }
}
