import QuartetHTTP

/// What is served. The raw value names the route in metrics.
enum Route: String, Hashable, Sendable, CaseIterable {
  /// The server as a whole, which OPTIONS asks for as a ping (RFC 9110 §9.3.7).
  case server = "*"
  case root = "/"
  case version = "/version"
  case livez = "/livez"
  case readyz = "/readyz"
  case metrics = "/metrics"
  case keyspaces = "/keyspaces"
  case put = "/v3/kv/put"
  case range = "/v3/kv/range"
  case deleteRange = "/v3/kv/deleterange"
  case transaction = "/v3/kv/txn"
  case compaction = "/v3/kv/compaction"
  case watch = "/v3/watch"
  case grant = "/v3/lease/grant"
  case keepAlive = "/v3/lease/keepalive"
  case revoke = "/v3/lease/revoke"
  case timeToLive = "/v3/lease/timetolive"
  case leases = "/v3/lease/leases"
  case status = "/v3/maintenance/status"
  case members = "/v3/cluster/member/list"
  case outcome = "/v3/outcome"
  /// A service of etcd's that this store does not have.
  case unimplemented = "/v3/unimplemented"
  /// etcd's API without a keyspace.
  case noKeyspace = "/v3"
  case unknown = "unknown"

  /// nil: whatever the method, the answer is the same.
  var method: HTTPMethod? {
    switch self {
    case .server: .options
    case .root, .version, .livez, .readyz, .metrics, .keyspaces, .outcome: .get
    case .put, .range, .deleteRange, .transaction, .compaction, .status, .watch, .grant, .keepAlive, .revoke, .timeToLive,
      .leases, .members:
      .post
    case .unimplemented, .noKeyspace, .unknown: nil
    }
  }

  var isWrite: Bool { [.put, .deleteRange, .transaction, .compaction, .grant, .revoke].contains(self) }

  /// Whether it is answered in plaintext on any address: nothing of it is of the data, and probes and monitoring stand on other
  /// machines.
  var isOpen: Bool { [.server, .livez, .readyz, .metrics].contains(self) }

  /// Whether it is answered over TLS without a certificate: load balancers have none.
  var isProbe: Bool { self == .livez || self == .readyz }

  /// Whether `method` is answered here. HEAD is answered where GET is; the server leaves the body out.
  func takes(_ method: HTTPMethod) -> Bool {
    guard let own = self.method else { return true }
    return method == own || own == .get && method == .head
  }

  var allow: String {
    if method == .options { return "GET, HEAD, OPTIONS, POST" }
    return method == .get ? "GET, HEAD" : "POST"
  }
}

/// A route with what its path names.
struct RouteMatch: Hashable, Sendable {
  var route: Route
  var keyspace = ""
  /// The last part of the path: a request's id.
  var argument = ""

  /// Services of etcd's v3 API; what of them is not served here is refused by name.
  private static let etcdServices = ["kv", "watch", "lease", "cluster", "maintenance", "auth", "lock", "election"]

  init(_ route: Route, keyspace: String = "", argument: String = "") {
    self.route = route
    self.keyspace = keyspace
    self.argument = argument
  }

  /// Where a request leads.
  /// - Parameter etcdKeyspace: the keyspace of a plain `/v3`.
  init(_ request: HTTPRequest, etcdKeyspace: String? = nil) {
    if request.path == "*" {
      self.init(.server)
    } else if let etcdKeyspace, let segments = request.pathSegments, segments.first == "v3" {
      self.init(["keyspaces", etcdKeyspace] + segments)
    } else {
      self.init(request.pathSegments)
    }
  }

  /// Reads a path's decoded parts; nil parts are those of a malformed path.
  init(_ segments: [String]?) {
    guard let segments else {
      self.init(.unknown)
      return
    }
    switch (segments.count, segments.first) {
    case (0, _): self.init(.root)
    case (1, "version"): self.init(.version)
    case (1, "livez"): self.init(.livez)
    case (1, "readyz"): self.init(.readyz)
    case (1, "metrics"): self.init(.metrics)
    case (1, "keyspaces"): self.init(.keyspaces)
    case (4..., "keyspaces") where segments[2] == "v3":
      self.init(Self.route(Array(segments[3...])), keyspace: segments[1], argument: segments[segments.count - 1])
    case (_, "v3"): self.init(.noKeyspace)
    default: self.init(.unknown)
    }
  }

  private static func route(_ rest: [String]) -> Route {
    switch rest {
    case ["kv", "put"]: .put
    case ["kv", "range"]: .range
    case ["kv", "deleterange"]: .deleteRange
    case ["kv", "txn"]: .transaction
    case ["kv", "compaction"]: .compaction
    case ["watch"]: .watch
    case ["lease", "grant"]: .grant
    case ["lease", "keepalive"]: .keepAlive
    case ["lease", "revoke"], ["kv", "lease", "revoke"]: .revoke
    case ["lease", "timetolive"], ["kv", "lease", "timetolive"]: .timeToLive
    case ["lease", "leases"], ["kv", "lease", "leases"]: .leases
    case ["maintenance", "status"]: .status
    case ["cluster", "member", "list"]: .members
    case _ where rest.count == 2 && rest[0] == "outcome": .outcome
    case _ where etcdServices.contains(rest[0]): .unimplemented
    default: .unknown
    }
  }

  static let index = """
    Quartet. Keys and values in etcd's v3 JSON shape. Each keyspace has its own API: configure etcd clients with the path
    /keyspaces/{keyspace}/v3 in place of /v3. With the setting etcd-keyspace, /v3 itself serves that keyspace.
      POST /keyspaces/{keyspace}/v3/kv/put
      POST /keyspaces/{keyspace}/v3/kv/range
      POST /keyspaces/{keyspace}/v3/kv/deleterange
      POST /keyspaces/{keyspace}/v3/kv/txn
      POST /keyspaces/{keyspace}/v3/kv/compaction
      POST /keyspaces/{keyspace}/v3/watch
      POST /keyspaces/{keyspace}/v3/lease/grant
      POST /keyspaces/{keyspace}/v3/lease/keepalive
      POST /keyspaces/{keyspace}/v3/lease/revoke
      POST /keyspaces/{keyspace}/v3/lease/timetolive
      POST /keyspaces/{keyspace}/v3/lease/leases
      POST /keyspaces/{keyspace}/v3/maintenance/status
      POST /keyspaces/{keyspace}/v3/cluster/member/list
      GET  /keyspaces/{keyspace}/v3/outcome/{request-id}
      GET  /keyspaces
      GET  /version
    The node:
      GET  /livez
      GET  /readyz
      GET  /readyz?writes
      GET  /readyz?sync&timeout={seconds}
      GET  /metrics

    """
}
