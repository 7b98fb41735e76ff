import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON
import QuartetNetwork
import QuartetRights

/// Answers a Bundle of the type batch. Each entry is a request of its own, and they run in their order.
struct BatchBundleHandler: Sendable {
  let call: RequestContext

  /// No further entries are started once the responses total this size, or the batch has run for twice the request
  /// timeout.
  private static let answerBytesMax: Int = 8 << 20
  private static let inheritedHeaders: [String] = [
    "prefer", "x-actor", "x-actor-role", "x-organisation", "x-correlation-id", "x-max-age-ms", "x-purpose",
    "x-break-glass",
  ]
  static let conditions: [(member: String, header: String)] = [
    ("ifMatch", "if-match"), ("ifNoneMatch", "if-none-match"), ("ifNoneExist", "if-none-exist"),
  ]

  func answer(_ entries: [JSONValue]) async throws -> HTTPResponse {
    let name = try call.requestID()
    let end = Clock.now() + call.timeout + call.timeout
    var bytes: Int = 0
    var answers: [JSONValue] = []
    var failedPuts: FailedPuts = FailedPuts(in: call)
    for (place, entry) in entries.enumerated() {
      let response: HTTPResponse
      var asked: HTTPRequest?
      let resource: JSONValue = entry["resource"] ?? [:]
      do throws(Problem) {
        let request = try request(of: entry, named: name.map { "batch \($0) \(place)" })
        asked = request
        if failedPuts.areNamed(by: request, sending: resource) {
          response = FailedPuts.refusal.response(to: request)
        } else if ![.get, .head].contains(request.method), entry["request"]?["ifModifiedSince"] != nil {
          throw Problem.notServed("'ifModifiedSince' is not supported in an entry that writes: leave it out")
        } else if bytes < Self.answerBytesMax, Clock.now() < end {
          response = await answer(request)
        } else {
          response = Problem.unavailable(
            "this entry was skipped, because the batch reached its time or response size limit: send the entry again"
          ).response(
            to: request)
        }
      } catch {
        response = error.response
      }
      call.oversight?.noteRefusal(in: response, to: asked, of: call.pass?.name)
      bytes += response.body.count
      answers.append(Self.entry(of: response))
      if let asked { await failedPuts.note(asked, sending: resource, answer: answers[place], status: response.status) }
    }
    return .fhir(.ok, .object(present: ["resourceType": "Bundle", "type": "batch-response", "entry": .list(answers)]))
  }

  private func request(of entry: JSONValue, named name: String?) throws(Problem) -> HTTPRequest {
    guard let method = entry["request"]?["method"]?.string, let url = entry["request"]?["url"]?.string else {
      throw .invalid("Bundle.entry.request", "an entry of a batch needs 'request.method' and 'request.url'")
    }
    let relative = url.trimmingPrefix(call.base).trimmingPrefix("/")
    let parts = relative.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    var request = HTTPRequest(
      method: HTTPMethod(method), path: "/" + parts[0], query: parts.dropFirst().first,
      headers: ["content-type": "application/fhir+json"], body: entry["resource"]?.serialized() ?? [])
    for header in Self.inheritedHeaders { request.headers.copy(header, from: call.request.headers) }
    for (member, header) in Self.conditions {
      if let value = entry["request"]?[member]?.string { request.headers.set(header, value) }
    }
    if let name { request.headers.set("x-request-id", name) }
    return request
  }

  private func answer(_ request: HTTPRequest) async -> HTTPResponse {
    do {
      guard let path = request.pathSegments?.filter({ !$0.isEmpty }), !path.isEmpty else {
        throw Problem.badRequest("'request.url' must be a path relative to the base URL, such as Patient/ID")
      }
      let presentation = try ResponseFormat(request)
      let own = RequestContext(
        request: request, pass: call.pass, base: call.base, cluster: call.cluster, timeout: call.timeout,
        oversight: call.oversight, batchID: call.request.headers["x-request-id"])
      var response: HTTPResponse
      if let scheduler = call.scheduler, case let urgency = RequestPriority(request, below: path), urgency.isRead {
        let lane = ReadQueueID(of: request, urgency, by: call.pass?.caller.principal)
        response = try await scheduler.run(in: lane) { try await own.answer(path) }
      } else {
        response = try await own.answer(path)
      }
      presentation.apply(to: &response)
      return response
    } catch {
      return Problem(error).response(to: request)
    }
  }

  private static func entry(of response: HTTPResponse) -> JSONValue {
    var resource = try? JSONValue(parsing: response.body, limits: ResponseFormat.answerLimits)
    var outcome: JSONValue?
    let warnings = response.headers.values(of: "x-warning-text").map { $0.split(separator: ": ", maxSplits: 1) }
    if resource?["resourceType"] == "OperationOutcome" {
      outcome = resource.take()
    } else if !warnings.isEmpty {
      let issues = warnings.map { JSONValue.warning("business-rule", code: String($0[0]), String($0[$0.count - 1])) }
      outcome = ["resourceType": "OperationOutcome", "issue": .array(issues)]
    }
    let facts = JSONValue.object(present: [
      "status": .string("\(response.status)"), "location": .text(response.headers["location"]),
      "etag": .text(response.headers["etag"]), "outcome": outcome,
    ])
    return .object(present: ["resource": resource, "response": facts])
  }
}
