import QuartetBase
package import QuartetClient
package import QuartetNetwork

/// Finds out which certificates nodes present, by making one TLS handshake with each.
package final class TLSProbe: ReactorHandler {
  package enum HandshakeResult: Sendable {
    case node(TLSIdentity)
    case failed(TLSError)
    case unreachable(String)
  }

  private let reactor: Reactor
  private let deadline: Moment
  private var answers: [ConnectionID: HandshakeResult] = [:]

  private init(within timeout: Interval) throws {
    reactor = try Reactor()
    deadline = Clock.now() + timeout
  }

  /// Makes a handshake with each address concurrently, and returns the results in the same order.
  package static func ask(_ addresses: [Address], as credentials: TLSCredentials, within timeout: Interval) async throws
    -> [HandshakeResult]
  {
    try await withCheckedThrowingContinuation { waiter in
      do {
        _ = try WorkerThread(name: "probe") {
          waiter.resume(with: Result { try TLSProbe(within: timeout).run(addresses, credentials) })
        }
      } catch {
        waiter.resume(throwing: error)
      }
    }
  }

  /// Probes every node in the cluster map or the cluster file, and returns the identities of those that answer.
  package static func nodes(
    of cluster: ClusterFile, _ client: QuartetClient, as credentials: TLSCredentials, within timeout: Interval
  ) async throws -> [(address: Address, identity: TLSIdentity)] {
    let texts = Set(try await client.cluster().nodes.map(\.client) + cluster.nodes.map(\.client))
    let addresses = texts.compactMap { try? Address(parsing: $0) }
    return zip(addresses, try await ask(addresses, as: credentials, within: timeout)).compactMap { address, answer in
      if case .node(let identity) = answer { (address, identity) } else { nil }
    }
  }

  private func run(_ addresses: [Address], _ credentials: TLSCredentials) -> [HandshakeResult] {
    let options = ConnectionOptions(outputBytesMax: 1 << 20)
    let connections = addresses.map { reactor.connect(to: $0, options: options, tls: TLSOptions(credentials)) }
    reactor.run(self)
    return connections.map { answers[$0] ?? .unreachable("no answer in time") }
  }

  package func accepted(_ connection: ConnectionID, on listener: ListenerID, from peer: Address) {
    preconditionFailure("a probe cannot accept incoming connections")
  }

  package func connected(_ connection: ConnectionID) {
    answers[connection] = reactor.identity(of: connection).map { .node($0) }
    reactor.close(connection, afterFlush: true)
  }

  package func received(_ connection: ConnectionID, bytes: inout InputBuffer) { bytes.removeAll() }

  package func failed(_ connection: ConnectionID, with peer: Address, on listener: ListenerID?, error: TLSError) {
    if answers[connection] == nil { answers[connection] = .failed(error) }
  }

  package func cannotDial(_ connection: ConnectionID, problem: AddressProblem) {
    answers[connection] = .unreachable("\(problem)")
  }

  package func closed(_ connection: ConnectionID, reason: CloseReason) {
    if answers[connection] == nil, reason != .stopped { answers[connection] = .unreachable("\(reason)") }
  }

  package func turn(at now: Moment) -> Moment {
    if reactor.connectionCount == 0 || now >= deadline { reactor.stop() }
    return deadline
  }
}
