import QuartetJSON

extension OpenAPI {
  /// A header that many routes share. The document describes it once, in `components`.
  struct SharedHeader: Sendable {
    let name: String
    let description: String
    let schema: JSONValue

    init(_ name: String, type: String = "string", _ description: String) {
      self.name = name
      self.description = description
      schema = ["type": .string(type)]
    }
  }

  /// The kind of a route, which determines the shared headers that it has.
  enum RouteKind: CaseIterable {
    case metadata, read, feed, write
    /// An operation. It requires `X-Request-ID`, so its route declares that header instead of using the shared,
    /// optional one.
    case operation
    /// A Bundle that may contain both reads and writes.
    case batch

    var requestHeaders: [SharedHeader] {
      switch self {
      case .metadata: []
      case .read: SharedHeader.audit + [.maxAge]
      case .feed, .operation: SharedHeader.audit
      case .write: [.requestID] + SharedHeader.audit
      case .batch: [.requestID] + SharedHeader.audit + [.maxAge]
      }
    }

    var responseHeaders: [SharedHeader] {
      switch self {
      case .metadata, .feed: []
      case .read: SharedHeader.staleness
      case .write, .operation, .batch: SharedHeader.ofWrite
      }
    }
  }

  static var sharedParameters: JSONValue {
    var all: JSONValue = [:]
    for header in RouteKind.allCases.flatMap(\.requestHeaders) {
      all.setMember(header.name, to: parameter(header.name, in: "header", header.description, schema: header.schema))
    }
    return all
  }

  static var sharedResponseHeaders: JSONValue {
    let ofSomeRoutes: [SharedHeader] = [.retryAfter, .entityTag, .location, .withheld]
    var all: JSONValue = [:]
    for header in RouteKind.allCases.flatMap(\.responseHeaders) + ofSomeRoutes {
      all.setMember(header.name, to: ["description": .string(header.description), "schema": header.schema])
    }
    return all
  }
}

extension OpenAPI.SharedHeader {
  // MARK: Requests

  static let requestID: Self = Self(
    "X-Request-ID",
    """
    The idempotency key, which never expires. A write is applied only once per key, across all servers. Use a UUID \
    for each write: a random one, or a UUIDv5 of your case and step. Never use a counter that can restart.
    """)
  static let maxAge: Self = Self(
    "X-Max-Age-Ms", type: "integer", "Accepts a stale read up to this age, if no quorum answers within a second.")
  static let audit: [Self] = [
    Self("X-Actor", "The user on whose behalf the request is made, for the audit trail. At most 255 bytes."),
    Self("X-Actor-Role", "The user's role. At most 255 bytes."),
    Self("X-Organisation", "The user's organisation. At most 255 bytes."),
    Self("X-Purpose", "Why the data is read, for the access log. It may be percent-encoded."),
    Self("X-Break-Glass", "The user's reason to access a restricted record, after 403 `restricted`. It is logged."),
    Self("X-Correlation-ID", "A UUID that links related requests. It is echoed."),
  ]

  // MARK: Responses

  static let retryAfter: Self = Self("Retry-After", type: "integer", "Seconds to wait before asking this server again.")
  static let entityTag: Self = Self(
    "ETag", "The resource's version, such as W/\"3\", or an opaque weak tag for a queue search. Valid at any server.")
  static let location: Self = Self("Location", "The URL of the stored version.")
  static let withheld: Self = Self("X-Withheld", "The types that are omitted because you may not read them.")
  static let staleness: [Self] = [
    Self("X-Stale-Age-Ms", type: "integer", "The age of a stale read. Tell the user that the data may be out of date."),
    Self("X-Stale-Age-Is-Least", type: "boolean", "True if `X-Stale-Age-Ms` is a lower bound."),
  ]
  static let ofWrite: [Self] = [
    Self("X-Request-ID", "The request's id."),
    Self(
      "X-Repeat", type: "boolean",
      "True if this request was already applied. The original result is returned, but the warnings may differ."),
    Self("X-Warning", "A warning's code. The header is repeated for each code."),
    Self("X-Warning-Level", "`CODE: LEVEL`, repeated for each code. The level is danger, action or information."),
    Self("X-Warning-Text", "`CODE: TEXT`, repeated for the first eight warnings. Show them to the user."),
    Self("X-Cluster-Time", "The cluster's time."),
    Self("X-Stated-Time", "The time that the request stated, if it differs from cluster time by over a minute."),
  ]
}
