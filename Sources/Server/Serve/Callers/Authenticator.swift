import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetWire
import Synchronization

/// An authenticated caller, with the access rules that were in force when it was authenticated.
struct AuthenticatedCaller: Sendable {
  let caller: Caller
  let rules: AccessRules

  func refusal(of act: AccessRules.Act, in keyspace: String) -> Problem? {
    // The access rules allow a request's record to be overwritten if it is a placeholder that a restore wrote, which
    // they recognise by its revision. This server does not know the restore's revisions, so it accepts any. The leader
    // knows them, and makes the exact check when this server sends it the write under the server's own role.
    let anyRevision = Revision.zero...Revision(.max)
    let failure = rules.refusal(of: act, in: keyspace, by: caller, restoreRevisions: anyRevision)
    return failure.map { Problem(.forbidden, "unauthorised", $0.message) }
  }
}

/// Authenticates callers against a periodically refreshed copy of the cluster's grants, tokens and revocations. It is
/// not used for a cluster without TLS.
final class Authenticator: Sendable {
  private struct AccessSnapshot {
    var rules: AccessRules
    var revocations: Revocations
    var isolated: [String]
    var revision: Revision
  }

  private static let ageMax: Interval = .seconds(7 * 86_400)

  private let system: any KeyValueStore
  private let server: Principal
  private let seen: SeenCertificates = SeenCertificates()
  private let known = Mutex<Result<AccessSnapshot, Problem>>(
    .failure(.unavailable("this server has not yet read the access rules: retry shortly")))

  init(system: any KeyValueStore, server: Principal) {
    self.system = system
    self.server = server
  }

  /// The reason why no caller can be authenticated at present, or nil.
  var problem: Problem? { known.withLock { if case .failure(let problem) = $0 { problem } else { nil } } }

  /// The labels of the suppliers that are isolated.
  var isolatedSuppliers: [String] { known.withLock { (try? $0.get().isolated) ?? [] } }

  private var revocations: Revocations { known.withLock { (try? $0.get().revocations) ?? Revocations() } }

  /// Records a caller's certificate for expiry warnings. Revoked certificates pass this server's TLS handshake, and are
  /// skipped here so that they do not hide their replacements.
  func note(_ identity: TLSIdentity) {
    if identity.revocation(among: revocations) == nil { seen.note(identity, at: Clock.wall()) }
  }

  /// Returns the callers' certificates that this server monitors for expiry, the soonest to expire first.
  func certificates(at now: WallTime) -> [SeenCertificates.Holder] { seen.callers(at: now, revocations: revocations) }

  /// Reloads the cluster metadata. Without a quorum it accepts a stale read that is no older than the previous one.
  func refresh() async {
    let before = known.withLock { try? $0.get() }
    let (query, options) = (
      ReadRequest.Query.range(RangeQuery(range: ControlKey.range)), ReadOptions(timeout: .seconds(1))
    )
    let answer: Reply<ReadResult.Value>
    do throws(QuartetError) {
      do throws(QuartetError) { answer = try await system.read(query, options: options) } catch {
        if error.code == .unauthorised { throw error }
        let bound = StaleBound(maxAge: Self.ageMax, notBefore: before?.revision ?? .zero)
        let stale = try await system.readStale(query, within: bound, options: options)
        answer = Reply(stale.staleValue, origin: stale.origin)
      }
    } catch {
      guard before == nil || error.code == .unauthorised else { return }
      let lacksRole = error.code == .unauthorised && !error.isOfCertificates
      let advice = lacksRole ? ". Ask an administrator to run 'quartet grant \(server) serve'" : ""
      return known.withLock {
        $0 = .failure(.unavailable("this server cannot read the access rules: \(error.message)\(advice)"))
      }
    }
    guard answer.revision != before?.revision else { return }
    guard case .range(let found) = answer.value, !found.more, let rows = try? ControlRows(found.items) else {
      return known.withLock {
        $0 = .failure(.unavailable("this server does not understand the cluster metadata: upgrade it"))
      }
    }
    let isolated = rows.suppliers.filter { $0.value.state == .isolated }.keys.sorted()
    known.withLock {
      $0 = .success(
        AccessSnapshot(
          rules: rows.accessAtServe, revocations: rows.revocations, isolated: isolated, revision: answer.revision))
    }
  }

  /// Returns the caller's authenticated name, or nil if the caller would be refused.
  func name(of request: HTTPRequest) -> Principal? { try? admit(request).caller.principal }

  /// Returns the name in the request's token or certificate, even if the caller is refused. A revoked token has no
  /// name, because the cluster deletes it.
  func statedName(of request: HTTPRequest) -> Principal? {
    let secret = request.headers["authorization"]?.split(separator: " ").last ?? ""
    let token = known.withLock { try? $0.get().rules.tokens[Digest(of: Array(secret.utf8))] }
    return token?.principal ?? request.identity?.name.principal
  }

  /// Returns the name that the caller's quota is counted under, or nil if it has no quota. All unauthenticated callers
  /// share the empty name.
  func quotaName(of request: HTTPRequest) -> String? {
    guard let pass = try? admit(request) else { return "" }
    let share = pass.rules.share(of: pass.caller)
    return share.isBounded ? share.name : nil
  }

  /// Authenticates a request for patient data. Nodes' certificates are refused: the access rules let a node read the
  /// rows that it stores anyway, but this server would decrypt them for it.
  func admit(_ request: HTTPRequest) throws(Problem) -> AuthenticatedCaller {
    let pass = try authenticate(request)
    guard pass.caller.principal.kind != .node else {
      let advice = "use a service's or a person's certificate, or a token"
      throw Problem(.forbidden, "unauthorised", "a node's certificate gives no access to records: \(advice)")
    }
    return pass
  }

  /// Requires any valid certificate or token, including a node's. Use this only for responses without patient data.
  func requireAuthentication(of request: HTTPRequest) throws(Problem) { _ = try authenticate(request) }

  /// Identifies the caller. A token takes precedence over a certificate, because the certificate may belong to a proxy.
  private func authenticate(_ request: HTTPRequest) throws(Problem) -> AuthenticatedCaller {
    func refusal(_ message: String) -> Problem { Problem(.unauthorized, "unauthenticated", message) }
    let known = try known.withLock { $0 }.get()
    let now = Clock.wall().milliseconds
    if let identity = request.identity {
      if let reason = identity.revocation(among: known.revocations) { throw refusal(reason) }
      guard now < identity.expires.milliseconds else {
        let expiry = UTCText.time(identity.expires)
        var problem = refusal("the certificate expired at \(expiry): connect with a renewed one")
        // Close the connection, because a caller can present a renewed certificate only in a new handshake.
        problem.headers.set("connection", "close")
        throw problem
      }
    }
    guard let header = request.headers["authorization"] else {
      guard let identity = request.identity else {
        throw refusal("present a client certificate of this cluster, or send a token as 'Authorization: Bearer TOKEN'")
      }
      return AuthenticatedCaller(caller: Caller(identity.name.principal, via: server), rules: known.rules)
    }
    let words = header.split(separator: " ")
    guard words.count < 2 || words[0].lowercased() == "bearer" else {
      throw refusal("only bearer tokens are accepted: send 'Authorization: Bearer TOKEN'")
    }
    func badToken(_ message: String) -> Problem {
      var problem = refusal(message)
      problem.headers.set("www-authenticate", "Bearer error=\"invalid_token\"")
      return problem
    }
    guard let token = known.rules.tokens[Digest(of: Array((words.last ?? "").utf8))] else {
      throw badToken("the token is unknown or revoked")
    }
    guard now < token.expires.milliseconds else {
      throw badToken("the token of \(token.principal) expired at \(UTCText.time(token.expires))")
    }
    return AuthenticatedCaller(caller: Caller(token.principal, via: server), rules: known.rules)
  }
}
