import QuartetBase
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetClient

/// Why a request over HTTP has no answer. No text in it ever holds a byte of a key or a value.
struct GatewayError: Error, Hashable, Sendable {
  /// What etcd's clients look at.
  var code: GRPCCode
  /// The stable name of the reason, as ``QuartetClient/QuartetError/Code`` names it.
  var reason: String
  /// etcd's own words where etcd has some for this, for clients that compare them; else ours.
  var error: String
  /// What went wrong and what to do, in Quartet's words.
  var explanation: String
  /// Of a read always `notApplied`.
  var outcome: Outcome
  /// Where the write was applied, when that is all that is known of its answer.
  var revision: Revision?
  /// In place of the code's own status.
  var status: HTTPStatus?
  /// Methods that the path does take.
  var allow: String?

  init(
    _ code: GRPCCode, reason: String, error: String? = nil, _ explanation: String, outcome: Outcome = .notApplied,
    revision: Revision? = nil, status: HTTPStatus? = nil, allow: String? = nil
  ) {
    self.code = code
    self.reason = reason
    self.error = error ?? explanation
    self.explanation = explanation
    self.outcome = outcome
    self.revision = revision
    self.status = status
    self.allow = allow
  }

  static func invalid(_ explanation: String, error: String? = nil) -> GatewayError {
    GatewayError(.invalidArgument, reason: "invalidArgument", error: error, explanation)
  }

  /// Something of etcd's that this store refuses by name.
  static func unimplemented(_ explanation: String) -> GatewayError {
    GatewayError(.unimplemented, reason: "unsupported", explanation)
  }

  static func overloaded(_ explanation: String) -> GatewayError {
    GatewayError(.resourceExhausted, reason: "overloaded", error: EtcdText.tooManyRequests, explanation)
  }

  static func unknownKeyspace() -> GatewayError {
    GatewayError(.notFound, reason: "unknownKeyspace", "there is no keyspace of this name")
  }

  static func unknownPath() -> GatewayError {
    GatewayError(
      .notFound, reason: "unknownPath",
      "nothing is served at this path; GET / lists the available paths. FHIR has a server of its own: 'quartet serve'")
  }

  /// etcd's clients ask at `/v3` unless they are told another path.
  static func noKeyspace() -> GatewayError {
    GatewayError(
      .notFound, reason: "unknownPath",
      "each keyspace has its own API: use /keyspaces/{keyspace}/v3 instead of /v3, such as /keyspaces/england/v3; GET "
        + "/keyspaces lists the keyspaces. For a client that cannot change its path, set etcd-keyspace under [service] in every "
        + "node's settings, or run 'quartet dev --etcd-keyspace NATION'")
  }

  static func plaintext() -> GatewayError {
    GatewayError(
      .permissionDenied, reason: "plaintext", error: EtcdText.permissionDenied,
      "without TLS only /livez, /readyz and /metrics are served on this address: connect from the node's own machine, at "
        + "127.0.0.1 or [::1]")
  }

  static func noCertificate() -> GatewayError {
    GatewayError(
      .permissionDenied, reason: "noCertificate", error: EtcdText.permissionDenied,
      "without a client certificate or a token only /livez and /readyz are served: see 'quartet cert service' and "
        + "'quartet token'")
  }

  static func unknownRevocations() -> GatewayError {
    GatewayError(.unavailable, reason: "unavailable", "this node does not know yet which certificates are revoked: retry shortly, or use another node")
  }

  static func badToken(_ reason: String) -> GatewayError {
    GatewayError(
      .unauthenticated, reason: "badToken", error: EtcdText.invalidToken, "\(reason): 'quartet token create' makes a new one")
  }

  static func foreignOrigin() -> GatewayError {
    GatewayError(
      .permissionDenied, reason: "foreignOrigin", error: EtcdText.permissionDenied,
      "requests from web pages are not served: send the request from a program, without an Origin header")
  }

  static func wrongMethod(allow: String) -> GatewayError {
    GatewayError(
      .unimplemented, reason: "wrongMethod", "this path supports only \(allow)", status: .methodNotAllowed,
      allow: allow)
  }

  /// The same error for a lease renewal. etcd never answers one with 429, and Patroni demotes its primary if it gets that.
  /// After 503 it tries another node.
  var ofRenewal: GatewayError {
    code == .resourceExhausted ? GatewayError(.unavailable, reason: reason, explanation, outcome: outcome) : self
  }

  /// The answer: `error`, `code` and `message` as etcd has them, the rest is ours. Up to etcd 3.5 `error` and `message` are the
  /// same text; from 3.6 on `message` is all there is.
  var response: HTTPResponse {
    let body = JSONValue.object(present: [
      "error": .string(error), "code": .integer(code.rawValue), "message": .string(error),
      "explanation": .string(explanation), "reason": .string(reason), "outcome": .string("\(outcome)"),
      "revision": revision.map { .protobuf($0.rawValue) },
    ])
    var response = HTTPResponse.json(status ?? code.status, body.serialized())
    if let allow { response.headers.append("allow", allow) }
    if code == .unauthenticated { response.headers.append("www-authenticate", "Bearer") }
    // RFC 9110 §10.2.3. Of what will not be otherwise in a second, such as a full disk, nothing is said.
    if reason == "overloaded" || reason == "unavailable" { response.headers.append("retry-after", "1") }
    return response
  }
}

extension HTTPResponse {
  static func json(_ status: HTTPStatus, _ body: [UInt8]) -> HTTPResponse {
    HTTPResponse(status, headers: ["content-type": "application/json"], body: body)
  }
}

/// Error texts that etcd's clients compare.
enum EtcdText {
  static let invalidSortOption = "etcdserver: invalid sort option"
  static let emptyKey = "etcdserver: key is not provided"
  static let keyNotFound = "etcdserver: key not found"
  static let valueProvided = "etcdserver: value is provided"
  static let leaseProvided = "etcdserver: lease is provided"
  static let leaseNotFound = "etcdserver: requested lease not found"
  static let leaseTooLong = "etcdserver: too large lease TTL"
  static let tooManyOperations = "etcdserver: too many operations in txn request"
  static let duplicateKey = "etcdserver: duplicate key given in txn request"
  static let compacted = "etcdserver: mvcc: required revision has been compacted"
  static let futureRevision = "etcdserver: mvcc: required revision is a future revision"
  static let noSpace = "etcdserver: mvcc: database space exceeded"
  static let tooLarge = "etcdserver: request is too large"
  static let tooManyRequests = "etcdserver: too many requests"
  static let permissionDenied = "etcdserver: permission denied"
  static let invalidToken = "etcdserver: invalid auth token"
  static let noLeader = "etcdserver: no leader"
  static let leaderChanged = "etcdserver: leader changed"
  static let connectionLost = "etcdserver: request timed out, possibly due to connection lost"
}
