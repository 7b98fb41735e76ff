import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetNetwork
import QuartetRights
import QuartetWire
import Synchronization

/// A proven caller and the rights that counted when it was proven.
struct Pass: Sendable {
  let caller: Caller
  let rules: AccessRules

  func refusal(of act: AccessRules.Act, in keyspace: String) -> Problem? {
    // Only the leader knows which rows a restore has written. It checks that against this server's own role.
    let anyRevision = Revision.zero...Revision(.max)
    let failure = rules.refusal(of: act, in: keyspace, by: caller, restoreRevisions: anyRevision)
    return failure.map { Problem(.forbidden, "unauthorised", $0.message) }
  }
}

/// Knows the cluster's grants, tokens and revocations. A cluster without TLS has none.
final class Callers: Sendable {
  private struct Known {
    var rules: AccessRules
    var revocations: Revocations
    var isolated: [String]
    var revision: Revision
  }

  private static let ageMax: Interval = .seconds(7 * 86_400)

  private let system: any KeyValueStore
  private let server: Principal
  private let seen: SeenCertificates = SeenCertificates()
  private let known = Mutex<Result<Known, Problem>>(.failure(.unavailable("this server has not yet read who may call")))

  init(system: any KeyValueStore, server: Principal) {
    self.system = system
    self.server = server
  }

  /// Says why nobody can be admitted now.
  var problem: Problem? { known.withLock { if case .failure(let problem) = $0 { problem } else { nil } } }

  /// The labels of the suppliers that are isolated.
  var isolatedSuppliers: [String] { known.withLock { (try? $0.get().isolated) ?? [] } }

  private var revocations: Revocations { known.withLock { (try? $0.get().revocations) ?? Revocations() } }

  /// Handshakes here accept revoked certificates, and such a one must not hide its successor.
  func note(_ identity: TLSIdentity) {
    if identity.revocation(among: revocations) == nil { seen.note(identity, at: Clock.wall()) }
  }

  /// The callers whose certificates this server watches, the soonest to expire first.
  func certificates(at now: WallTime) -> [SeenCertificates.Holder] { seen.callers(at: now, revocations: revocations) }

  /// Reads the control rows. Without a majority, a node's own rows count if they are no older than those read before.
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
      let advice = lacksRole ? ". An administrator runs 'quartet grant \(server) serve'" : ""
      return known.withLock {
        $0 = .failure(.unavailable("this server cannot read who may call: \(error.message)\(advice)"))
      }
    }
    guard answer.revision != before?.revision else { return }
    guard case .range(let found) = answer.value, !found.more, let rows = try? ControlRows(found.items) else {
      return known.withLock {
        $0 = .failure(.unavailable("this server does not understand the control rows: upgrade it"))
      }
    }
    let isolated = rows.suppliers.filter { $0.value.state == .isolated }.keys.sorted()
    known.withLock {
      $0 = .success(
        Known(rules: rows.accessAtServe, revocations: rows.revocations, isolated: isolated, revision: answer.revision))
    }
  }

  /// Returns nil if the caller would not be admitted.
  func name(of request: HTTPRequest) -> Principal? { try? admit(request).caller.principal }

  /// Also names a caller that is refused. A revoked token has no name, because the cluster forgets it.
  func statedName(of request: HTTPRequest) -> Principal? {
    let secret = request.headers["authorization"]?.split(separator: " ").last ?? ""
    let token = known.withLock { try? $0.get().rules.tokens[Digest(of: Array(secret.utf8))] }
    return token?.principal ?? request.identity?.name.principal
  }

  /// Returns nil if the caller is held to no share. Unproven callers have the empty name together.
  func nameWithShare(of request: HTTPRequest) -> String? {
    guard let pass = try? admit(request) else { return "" }
    let share = pass.rules.share(of: pass.caller)
    return share.isBounded ? share.name : nil
  }

  /// Refuses nodes. The access rules let a node read what it stores anyway, but this server would decrypt it.
  func admit(_ request: HTTPRequest) throws(Problem) -> Pass {
    let pass = try authenticate(request)
    guard pass.caller.principal.kind != .node else {
      let advice = "use a service's or a person's certificate, or a token"
      throw Problem(.forbidden, "unauthorised", "a node's certificate gives no access to records: \(advice)")
    }
    return pass
  }

  /// For answers that hold no patient data, and that any valid certificate or token may get.
  func requireAuthentication(of request: HTTPRequest) throws(Problem) { _ = try authenticate(request) }

  /// A token counts before a certificate, which may be that of a proxy.
  private func authenticate(_ request: HTTPRequest) throws(Problem) -> Pass {
    func refusal(_ message: String) -> Problem { Problem(.unauthorized, "unauthenticated", message) }
    let known = try known.withLock { $0 }.get()
    let now = Clock.wall().milliseconds
    if let identity = request.identity {
      if let reason = identity.revocation(among: known.revocations) { throw refusal(reason) }
      guard now < identity.expires.milliseconds else {
        let expiry = UTCText.time(identity.expires)
        var problem = refusal("the certificate has expired, at \(expiry): connect with a renewed one")
        // A caller can show its renewed certificate only on a new connection.
        problem.headers.set("connection", "close")
        throw problem
      }
    }
    guard let header = request.headers["authorization"] else {
      guard let identity = request.identity else {
        throw refusal("show a certificate of the cluster, or a token as 'Authorization: Bearer TOKEN'")
      }
      return Pass(caller: Caller(identity.name.principal, via: server), rules: known.rules)
    }
    let words = header.split(separator: " ")
    guard words.count < 2 || words[0].lowercased() == "bearer" else {
      throw refusal("only tokens are taken: send 'Authorization: Bearer TOKEN'")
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
    return Pass(caller: Caller(token.principal, via: server), rules: known.rules)
  }
}
