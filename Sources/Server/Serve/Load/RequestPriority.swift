import QuartetEncounters
import QuartetHTTP

/// A request's priority under overload, in ascending order.
enum RequestPriority: Comparable, Sendable {
  case read
  /// Reads of queues, calls and allergies.
  case urgentRead
  /// Plain writes and batches. Each read within a batch is also scheduled separately as a read.
  case write
  case operation

  private static let partsOfCall: Set<String> = [R4.Encounter.type, R4.ServiceRequest.type, R4.Location.type]

  init(_ request: HTTPRequest, at route: ServeRoute) {
    switch route {
    case .fhir: self.init(request, below: (request.pathSegments ?? []).dropFirst(2).filter { !$0.isEmpty })
    case .liveness, .readiness, .metrics: self = .operation
    case .boardFile, .boardServers, .boardCluster, .boardQueues, .boardCall, .boardEvents, .feed: self = .urgentRead
    case .boardSession: self = .write
    case .redirect, .boardReport, .unknown: self = .read
    }
  }

  /// - Parameter path: what follows `/fhir/R4`.
  init(_ request: HTTPRequest, below path: [String]) {
    let route: FHIRRoute = FHIRRoute(path)
    guard
      request.method == .get || request.method == .head
        || [.searchByForm, .match, .everything, .safety].contains(route)
    else {
      self = route == .operation ? .operation : .write
      return
    }
    let type: String = (route == .compartment ? path.last : path.first) ?? ""
    let isUrgent: Bool =
      switch route {
      case .history, .version: false
      case .safety: true
      case _ where type == R4.Task.type || type == R4.AllergyIntolerance.type: true
      case .resource, .everything: Self.partsOfCall.contains(type)
      default: type == R4.Encounter.type && request.queryItems?.contains { $0.name == "open-at" } == true
      }
    self = isUrgent ? .urgentRead : .read
  }

  var isRead: Bool { self <= .urgentRead }

  /// The task priority for the request. Each priority has its own threads, so an operation does not wait for a thread
  /// behind a long search.
  var priority: TaskPriority {
    switch self {
    case .read, .write: .low
    case .urgentRead: .medium
    case .operation: .high
    }
  }
}
