import QuartetBase
import QuartetGateway
import QuartetNetwork
import QuartetRights
import QuartetWire

/// Connections of clients, by a number that is never used again.
struct ClientConnections {
  typealias TimedRequest = (kind: LocalMetrics.RequestKind, arrival: Moment)

  private struct Client {
    var connection: ConnectionID
    var number: UInt64
    var address: Address?
    /// What the client calls itself in its hello.
    var name = ""
    /// It is nil until the preamble has come.
    var role: ConnectionPreamble.Role?
    var caller: Caller?
    /// Its unanswered reads and writes, by their numbers.
    var timed: [UInt64: TimedRequest] = [:]
  }
  private var byConnection: [ConnectionID: Client] = [:]
  private var byNumber: [UInt64: ConnectionID] = [:]
  private var next: UInt64 = 1
  /// Connections so far, without those of probes and relays.
  private(set) var totalOfClients: UInt64 = 0
  private var countsByName: [Principal: Int] = [:]
  /// Until when nothing is read of callers that write faster than their shares allow.
  private var endsOfRest: [ConnectionID: Moment] = [:]

  /// The longest rest lets a lease of two seconds be renewed in time.
  private static let rests: ClosedRange<Interval> = .milliseconds(20)...(.milliseconds(500))

  var count: Int { byConnection.count }
  var names: some Sequence<Principal> { countsByName.keys }
  func count(of name: Principal) -> Int { countsByName[name] ?? 0 }

  mutating func accepted(_ connection: ConnectionID, from address: Address? = nil) {
    byConnection[connection] = Client(connection: connection, number: next, address: address)
    byNumber[next] = connection
    next += 1
  }

  func awaitsPreamble(_ connection: ConnectionID) -> Bool { byConnection[connection] != nil && role(connection) == nil }
  func role(_ connection: ConnectionID) -> ConnectionPreamble.Role? { byConnection[connection]?.role }
  mutating func passedPreamble(_ connection: ConnectionID, of caller: Caller? = nil, as role: ConnectionPreamble.Role = .client) {
    byConnection[connection]?.role = role
    if role == .client { totalOfClients += 1 }
    byConnection[connection]?.caller = caller
    if let caller { countsByName[caller.principal, default: 0] += 1 }
  }
  func caller(_ connection: ConnectionID) -> Caller? { byConnection[connection]?.caller }
  mutating func setName(_ name: String, of number: UInt64) {
    guard let connection = byNumber[number] else { return }
    byConnection[connection]?.name = name
  }
  /// Identifies a client that has no certificate. Returns nil if it has disconnected.
  func description(of number: UInt64) -> String? {
    guard let client = byNumber[number].flatMap({ byConnection[$0] }), let address = client.address else { return nil }
    return client.name.isEmpty ? "the client at \(address)" : "the client '\(client.name)' at \(address)"
  }
  func number(_ connection: ConnectionID) -> UInt64 { byConnection[connection]?.number ?? 0 }
  func connection(_ number: UInt64) -> ConnectionID? { byNumber[number] }
  func all(but numbers: [UInt64]) -> [ConnectionID] {
    byConnection.values.filter { !numbers.contains($0.number) }.map(\.connection)
  }

  /// Watches are not timed, because they wait on purpose.
  mutating func began(_ request: ClientRequest, on connection: ConnectionID, at now: Moment) {
    // This and the next function use an index, because changing a value through `dictionary[key]?` allocates.
    guard let index = byConnection.index(forKey: connection) else { return }
    switch request.body {
    case .propose: byConnection.values[index].timed.updateValue((.write, now), forKey: request.number)
    case .read: byConnection.values[index].timed.updateValue((.read, now), forKey: request.number)
    default: break
    }
  }

  mutating func ended(request number: UInt64, on connection: ConnectionID) -> TimedRequest? {
    guard let index = byConnection.index(forKey: connection) else { return nil }
    return byConnection.values[index].timed.removeValue(forKey: number)
  }

  /// Makes the connection's rest longer. Returns nil if it is closed.
  mutating func rest(_ number: UInt64, by time: Interval, at now: Moment) -> ConnectionID? {
    guard let connection = byNumber[number] else { return nil }
    let end = (endsOfRest[connection] ?? now + Self.rests.lowerBound) + time
    endsOfRest[connection] = min(end, now + Self.rests.upperBound)
    return connection
  }

  func isResting(_ connection: ConnectionID) -> Bool { endsOfRest[connection] != nil }
  var firstEndOfRest: Moment { endsOfRest.values.min() ?? .never }

  mutating func takeRested(at now: Moment) -> [ConnectionID] {
    guard firstEndOfRest <= now else { return [] }
    let rested = endsOfRest.filter { $0.value <= now }.map(\.key)
    for connection in rested { endsOfRest[connection] = nil }
    return rested
  }

  mutating func closed(_ connection: ConnectionID) -> UInt64? {
    guard let client = byConnection.removeValue(forKey: connection) else { return nil }
    byNumber[client.number] = nil
    endsOfRest[connection] = nil
    if let name = client.caller?.principal { countsByName[name] = count(of: name) > 1 ? count(of: name) - 1 : nil }
    return client.number
  }
}
