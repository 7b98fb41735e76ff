import QuartetEncounters
import QuartetHTTP

/// The server's top-level routes. A test covers the access rules of every case.
enum ServeRoute: CaseIterable, Sendable {
  case liveness, readiness, metrics, redirect
  case boardFile, boardServers, boardCluster, boardQueues, boardCall, boardEvents, boardSession, boardReport
  case feed, fhir, unknown

  init(_ request: HTTPRequest) {
    var path = request.pathSegments ?? ["?"]
    // Ignore a trailing slash, except in `/board/` and `/cluster/`. Those two are redirected instead, because the slash
    // would break the relative URLs in their HTML.
    if path.last == "", path != ["board", ""], path != ["cluster", ""] { path.removeLast() }
    let (isGet, isRead) = (request.method == .get, request.method == .get || request.method == .head)
    self =
      switch path {
      case ["livez"]: .liveness
      case ["readyz"]: .readiness
      case ["metrics"]: .metrics
      case [] where isRead, ["board", ""], ["cluster", ""]: .redirect
      case ["board", "servers"] where isRead: .boardServers
      case ["board", "cluster"] where isGet: .boardCluster
      case ["board", "queues"] where isGet: .boardQueues
      case ["board", "call"] where isGet: .boardCall
      case ["board", "report"] where isGet: .boardReport
      case ["board", "events"] where isGet: .boardEvents
      case ["board", "session"] where request.method == .post: .boardSession
      case ["cluster"] where isRead: .boardFile
      case _ where path.first == "board" && isRead: .boardFile
      case ["fhir", "R4", R4.Task.type, "$feed"] where isGet: .feed
      default: path.starts(with: ["fhir", "R4"]) ? .fhir : .unknown
      }
  }
}

/// The forms of a path below `/fhir/R4`. ``SearchDefinition`` and ``FHIROperation`` have tables of their own.
enum FHIRRoute: CaseIterable, Sendable {
  case base, type, searchByForm, match, operation, resource, everything, safety, compartment, history, version, unknown

  init(_ path: [String]) {
    let hasParts = [R4.Patient.type, R4.Encounter.type].contains(path.first)
    self =
      switch (path.count, path.last ?? "") {
      case (0, _): .base
      case (1, _): .type
      case (2, "_search"): .searchByForm
      case (2, "$match") where path[0] == R4.Patient.type: .match
      case (3, "$everything") where hasParts: .everything
      case (3, "$\(SafetySummaryEndpoint.name)") where SafetySummaryEndpoint.types.contains(path[0]): .safety
      case (2...3, let name) where name.hasPrefix("$"): .operation
      case (2, _): .resource
      case (3, "_history"): .history
      case (3, let type) where hasParts && CapabilityStatementBuilder.types.contains(type): .compartment
      case (4, _) where path[2] == "_history": .version
      default: .unknown
      }
  }

  /// Whether the route reads any query parameters, besides those that format the response.
  var takesQuery: Bool { ![.base, .operation, .resource, .safety, .version].contains(self) }
}
