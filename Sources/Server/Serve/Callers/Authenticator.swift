import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetWire
import Synchronization

/// Authenticates callers against a periodically refreshed copy of the cluster's grants, tokens and revocations. It is
/// not used for a cluster without TLS.
///
/// Any node can forge those. So if the server has a rules file, a caller must pass every check under the file too.
final class Authenticator: Sendable {
  // This is a class so that it is cheap to copy, which every request does.
  private final class AccessSnapshot: Sendable {
    let metadata: ControlRows
    let rules: AccessRules
    let isolated: [String]
    let revision: Revision
    let items: [KeyValue]

    init(_ metadata: ControlRows, from items: [KeyValue], at revision: Revision) {
      self.metadata = metadata
      self.items = items
      self.revision = revision
      rules = metadata.accessAtServe
      isolated = metadata.isolatedSuppliers
    }

    var revocations: Revocations { metadata.revocations }
  }

  private static let ageMax: Interval = .seconds(7 * 86_400)

  private let system: any KeyValueStore
  private let server: Principal
  /// Nil unless the server has OpenID Connect settings.
  let openID: OpenIDVerifier?
  /// Nil unless the server has a rules file.
  let limit: AccessLimit?
  private let writeQuota: AccountWriteQuota = AccountWriteQuota()
  private let networkThreadVerifications = RateLimiter<Principal>(unitsPerSecond: 50)
  private let seen: SeenCertificates = SeenCertificates()
  private let known = Mutex<Result<AccessSnapshot, Problem>>(
    .failure(.unavailable("this server has not yet read the access rules: retry shortly")))

  init(system: any KeyValueStore, server: Principal, openID: OpenIDVerifier? = nil, rules: ApprovedRules? = nil) {
    limit = rules.map { AccessLimit($0) }
    self.openID = openID
    self.system = system
    self.server = server
  }

  /// The reason why no caller can be authenticated at present, or nil.
  var problem: Problem? { known.withLock { if case .failure(let problem) = $0 { problem } else { nil } } }

  /// The labels of the suppliers that are isolated.
  var isolatedSuppliers: [String] {
    Set(known.withLock { (try? $0.get().isolated) ?? [] }).union(limit?.file.isolated ?? []).sorted()
  }

  var openIDWarnings: [String] {
    openID?.warnings(given: known.withLock { try? $0.get() }?.metadata, at: Clock.wall()) ?? []
  }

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
    // Compare the rows too, because a node could give false ones the revision that the true ones will have.
    if case .range(let found) = answer.value, answer.revision == before?.revision, found.items == before?.items {
      return
    }
    guard case .range(let found) = answer.value, !found.more, let rows = try? ControlRows(found.items) else {
      return known.withLock {
        $0 = .failure(.unavailable("this server does not understand the cluster metadata: upgrade it"))
      }
    }
    let snapshot = AccessSnapshot(rows, from: found.items, at: answer.revision)
    limit?.compare(with: rows)
    known.withLock { $0 = .success(snapshot) }
  }

  /// Returns the caller's authenticated name for scheduling, or nil if the caller would be refused.
  func name(of request: HTTPRequest) -> Principal? { admitForScheduling(request)?.caller.principal }

  /// Returns the name in the request's token or certificate, even if the caller is refused. A revoked token has no
  /// name, because the cluster deletes it. Nor has a provider's token that fails verification.
  func statedName(of request: HTTPRequest) -> CallerName? {
    let secret: [UInt8] = request.bearerToken
    if let signIn = openID?.cachedSignIn(of: secret) { return CallerName(signIn.account.principal, signIn: signIn) }
    let token = known.withLock { try? $0.get().rules.tokens[Digest(of: secret)] }
    return CallerName(token?.principal ?? request.identity?.name.principal)
  }

  /// Returns the name that the caller's quota is counted under, or nil if it has no quota. All unauthenticated callers
  /// share the empty name.
  func quotaName(of request: HTTPRequest) -> String? {
    guard let pass = admitForScheduling(request) else { return "" }
    let share = pass.rules.share(of: pass.caller)
    return share.isBounded ? share.name : nil
  }

  /// Like ``admit(_:)``, for the network thread, which a flood of forged tokens must not stall. Beyond a few new tokens
  /// a second, a request is scheduled as unauthenticated, and its own task verifies the signature.
  private func admitForScheduling(_ request: HTTPRequest) -> AuthenticatedCaller? {
    if let openID, case let token = request.bearerToken, JSONWebToken.resembles(token),
      openID.cachedSignIn(of: token) == nil,
      networkThreadVerifications.reserve(1, for: server, waitMax: .zero, at: Clock.now()) == nil
    {
      return nil
    }
    return try? admit(request)
  }

  /// Returns the holder of a new session and their roles, or nil if this server would refuse it.
  func holder(of session: String) -> (name: CallerName, roles: [String])? {
    guard let signIn = try? openID?.signIn(of: Array(session.utf8)), let snapshot = known.withLock({ try? $0.get() }),
      let roles = try? signIn.roles(by: snapshot.metadata, at: Clock.wall()),
      (try? admit(signIn, by: snapshot.metadata, and: limit?.file)) != nil
    else { return nil }
    return CallerName(signIn.account.principal, signIn: signIn).map { ($0, roles) }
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
    let file: AccessLimit.File? = limit?.file
    let now = Clock.wall().milliseconds
    if let identity = request.identity {
      if let reason = identity.revocation(among: known.revocations) { throw refusal(reason) }
      if let file, let reason = identity.revocation(among: file.metadata.revocations) {
        throw refusal(
          "\(reason) in this server's rules file. If it was accepted again, ask an administrator to run "
            + "'quartet-deploy rules'")
      }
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
      let caller: Caller = Caller(identity.name.principal, via: server)
      return AuthenticatedCaller(caller: caller, rules: known.rules, approved: file?.rules)
    }
    let scheme: Substring.UTF8View = header.utf8.prefix { $0 != UInt8(ascii: " ") }
    guard scheme.count == header.utf8.count || String(decoding: scheme, as: UTF8.self).lowercased() == "bearer" else {
      throw refusal("only bearer tokens are accepted: send 'Authorization: Bearer TOKEN'")
    }
    let secret: [UInt8] = request.bearerToken
    if let openID, JSONWebToken.resembles(secret) {
      do { return try admit(try openID.signIn(of: secret), by: known.metadata, and: file) } catch {
        throw error.problem
      }
    }
    let hash: Digest = Digest(of: secret)
    guard let token = known.rules.tokens[hash] else { throw .invalidToken("the token is unknown or revoked") }
    var expires: WallTime = token.expires
    if let file {
      // The names must match, or a node could give this secret another holder's name and roles.
      guard let approved = file.rules.tokens[hash], approved.principal == token.principal else {
        // A revocation can reach the file before it reaches this server's copy of the cluster's rules.
        throw .invalidToken("the token is revoked, or else it is new, and \(AuthenticatedCaller.notDeployed)")
      }
      if approved.expires.milliseconds < expires.milliseconds { expires = approved.expires }
    }
    guard now < expires.milliseconds else {
      throw .invalidToken("the token of \(token.principal) expired at \(UTCText.time(expires))")
    }
    return AuthenticatedCaller(caller: Caller(token.principal, via: server), rules: known.rules, approved: file?.rules)
  }

  /// Gives a person rules of their own, which hold the mapped roles and none of the cluster's grants.
  private func admit(_ signIn: SignIn, by cluster: ControlRows, and file: AccessLimit.File?) throws(TokenRefusal)
    -> AuthenticatedCaller
  {
    let principal: Principal = signIn.account.principal
    func rules(by metadata: ControlRows) throws(TokenRefusal) -> AccessRules {
      let roles: [String] = try signIn.roles(by: metadata, at: Clock.wall())
      return AccessRules(grants: [principal.description: roles], roles: roles.compactMap { metadata.roles[$0] })
    }
    var pass = AuthenticatedCaller(
      caller: Caller(principal, via: server), rules: try rules(by: cluster), signIn: signIn, writeQuota: writeQuota)
    guard let file else { return pass }
    do { pass.approved = try rules(by: file.metadata) } catch { throw error == .ended ? error : .notDeployed }
    return pass
  }
}

extension HTTPRequest {
  /// The last word of the `Authorization` header, or nothing.
  fileprivate var bearerToken: [UInt8] {
    var header = [UInt8]((headers["authorization"] ?? "").utf8)
    header.removeFirst(header.lastIndex(of: UInt8(ascii: " ")).map { $0 + 1 } ?? 0)
    return header
  }
}
