import QuartetHTTP

/// A request that awaits its response, with what its target says about how to schedule and count it.
///
/// This is a class, so that the closures that carry it through the server's queues do not copy the request.
final class IncomingRequest: Sendable {
  let request: HTTPRequest
  let responder: HTTPResponder
  /// Nil unless the request searches a dispatch or callback queue.
  let poll: CachedQueue.CacheKey?
  let route: ServeRoute
  let urgency: RequestPriority

  init(_ request: HTTPRequest, _ responder: HTTPResponder) {
    self.request = request
    self.responder = responder
    poll = CachedQueue.CacheKey(request)
    // Most requests are polls, whose path need not be parsed.
    route = poll == nil ? ServeRoute(request) : .fhir
    urgency = poll == nil ? RequestPriority(request, at: route) : .urgentRead
  }
}
