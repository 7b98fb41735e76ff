import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetWire

/// Wraps a keyspace and checks each read and write against one HTTP caller's permissions.
///
/// The gateway sends requests to the cluster with its node's certificate, so the cluster cannot check the caller.
struct CallersKeyspace: KeyValueStore {
  let store: any KeyValueStore
  let caller: Caller
  let rules: AccessRules
  let noteRefusal: @Sendable (String) -> Void

  var name: String { store.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    try require(.read(query))
    let reply = try await store.read(query, options: naming(options))
    if case .outcome(let outcome) = reply.value { try require(.see(outcome)) }
    return reply
  }

  func readStale(
    _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
  ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
    try require(.read(query))
    let reply = try await store.readStale(query, within: bound, options: naming(options))
    if case .outcome(let outcome) = reply.staleValue { try require(.see(outcome)) }
    return reply
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    try require(.write(command))
    var options = options
    options.actor = caller.actor(claiming: options.actor.principal)
    return try await store.write(command, options: options)
  }

  /// Names the caller, so that its long reads hold up no other caller of this gateway.
  private func naming(_ options: ReadOptions) -> ReadOptions {
    var options = options
    options.forwardedFor = caller.principal.description
    return options
  }

  func require(_ act: AccessRules.Act) throws(QuartetError) {
    guard let refusal = rules.refusal(of: act, in: name, by: caller) else { return }
    noteRefusal(refusal.message)
    throw QuartetError(code: .unauthorised, outcome: .notApplied, message: refusal.message)
  }
}

extension Gateway.TLSState {
  /// Identifies the sender of a request over TLS. A token takes precedence over a certificate, because the certificate
  /// may belong to a proxy.
  func caller(of request: HTTPRequest, at now: WallTime) throws(GatewayError) -> Caller {
    guard let header = request.headers["authorization"] else {
      guard let name = request.identity?.name else { throw .noCertificate() }
      return Caller(name.principal, via: node)
    }
    // etcd's clients send the token without the word Bearer.
    let secret = header.split(separator: " ").last ?? ""
    if let token = rules.tokens[Digest(of: Array(secret.utf8))] {
      guard now.milliseconds < token.expires.milliseconds else {
        throw .badToken("the token of \(token.principal) expired at \(UTCText.time(token.expires))")
      }
      return Caller(token.principal, via: node)
    }
    // The header holds no known token. Fall back to the certificate unless the header looks like a Quartet token,
    // because a caller with a certificate may send this header for a proxy of its own.
    guard let name = request.identity?.name, !secret.hasPrefix(AccessRules.Token.secretPrefix) else {
      // A node that has not caught up since its start reports itself unavailable instead of rejecting the token, which
      // may have been created while the node was down.
      throw !knowsRevocations ? .unknownRevocations() : .badToken("the token is unknown or revoked")
    }
    return Caller(name.principal, via: node)
  }
}
