import QuartetHTTP

/// The status codes of gRPC, by number: what etcd's clients look at.
enum GRPCCode: Int, Hashable, Sendable, CaseIterable {
  case cancelled = 1
  case unknown = 2
  case invalidArgument = 3
  case deadlineExceeded = 4
  case notFound = 5
  case alreadyExists = 6
  case permissionDenied = 7
  case resourceExhausted = 8
  case failedPrecondition = 9
  case aborted = 10
  case outOfRange = 11
  case unimplemented = 12
  case `internal` = 13
  case unavailable = 14
  case dataLoss = 15
  case unauthenticated = 16

  /// Whether a refusal holds for every copy of the request. Where it does not, an earlier copy may have been applied.
  var isFinal: Bool {
    switch self {
    case .invalidArgument, .notFound, .alreadyExists, .failedPrecondition, .aborted, .outOfRange, .unimplemented: true
    case .cancelled, .unknown, .deadlineExceeded, .permissionDenied, .resourceExhausted, .internal, .unavailable,
      .dataLoss, .unauthenticated:
      false
    }
  }

  /// The HTTP status that grpc-gateway (version 2) gives for it.
  var status: HTTPStatus {
    switch self {
    case .cancelled: HTTPStatus(499)
    case .invalidArgument, .failedPrecondition, .outOfRange: .badRequest
    case .deadlineExceeded: .gatewayTimeout
    case .notFound: .notFound
    case .alreadyExists, .aborted: .conflict
    case .permissionDenied: .forbidden
    case .resourceExhausted: .tooManyRequests
    case .unimplemented: .notImplemented
    case .unavailable: .serviceUnavailable
    case .unauthenticated: .unauthorized
    case .unknown, .internal, .dataLoss: .internalServerError
    }
  }
}
