import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetImport
import QuartetJSON
import QuartetNetwork
import QuartetRights
import Synchronization

typealias QueryItem = (name: String, value: String)

/// One HTTP request from an authenticated caller, with the context needed to answer it.
struct RequestContext: Sendable {
  let request: HTTPRequest
  var pass: AuthenticatedCaller?
  /// The absolute address of `/fhir/R4`.
  let base: String
  var cluster: StoreContext
  var timeout: Interval
  var oversight: AccessRecorder?
  var queues: QueueCache?
  var scheduler: ReadScheduler?
  /// The `X-Request-ID` of the batch, if this request is one of its entries.
  var batchID: String?

  /// How long to wait for a nation before treating it as unreachable, if the caller accepts a partial or stale result.
  private static let patience: Interval = .seconds(1)

  // MARK: Input

  /// Returns the query without the parameters that only format the response, such as `_pretty`.
  func query() throws(Problem) -> [QueryItem] {
    try request.decodedQuery().filter { !ResponseFormat.parameters.contains($0.name) }
  }

  func requireNoQuery() throws(Problem) {
    // Lenient handling never covers a write's condition.
    let isWrite: Bool = request.method != .get && request.method != .head
    if let item = try query().first(where: {
      !$0.value.isEmpty && (!request.isLenient || isWrite && $0.name == "identifier")
    }) {
      throw .notServed("the parameter \(Problem.naming(item.name)) is not supported here: leave it out")
    }
  }

  // MARK: Reading

  /// Runs a paged read. With `_partial=true`, it leaves out the nations that are unreachable.
  func reading(_ page: PagingParameters, _ read: (FHIRReader) async throws -> FHIRReader.ReadResponse) async throws
    -> HTTPResponse
  {
    let silent =
      page.seeksSilent ? try await cluster.silentNations(within: min(timeout / 2, Self.patience)) : page.silent
    do { return try await reading(pins: page.pins, without: silent, page: page, read) } catch {
      if (error as? EncounterError)?.code == .wrongIndexKeys, !page.pins.isEmpty {
        throw Problem(.gone, "compacted", "the data key has changed since the first page: begin the search again")
      }
      var problem = Problem(error)
      if problem.status == .notFound, let nation = silent.first {
        throw Problem.unavailable(
          "'\(nation)' does not answer, and the resource was not found in the other nations: retry later")
      }
      if problem.status == .serviceUnavailable, !page.seeksSilent {
        problem.message += ". If other nations answer, search again with '_partial=true' to skip the unreachable one"
      }
      throw problem
    }
  }

  /// Runs a read at a single revision of each nation's keyspace. If no quorum answers and the request has
  /// `X-Max-Age-Ms`, it falls back to a stale read from one node.
  func reading(
    pins: [String: Revision] = [:], without silent: [Nation] = [], page: PagingParameters? = nil,
    _ read: (FHIRReader) async throws -> FHIRReader.ReadResponse
  ) async throws -> HTTPResponse {
    func unmasked(_ cluster: StoreContext, within timeout: Interval) async throws -> (
      answer: FHIRReader.ReadResponse, withheld: [String: RestrictionStatus], reader: FHIRReader
    ) {
      // The restriction check shares the cache, because it reads many of the same rows.
      let store = cluster.within(timeout).caching()
      let (notes, snapshot) = (ResponseNotes(), ReadSnapshot(pins: pins))
      for text in page?.warnings ?? [] {
        notes.facts.withLock { $0.issues.append(.warning("not-supported", code: "ignored", text)) }
      }
      let (guarded, gaps) = store.without(silent).guarded(by: pass).pinned(to: snapshot).observed()
      let reader = FHIRReader(
        call: self, unpinned: store, store: guarded, gaps: gaps, snapshot: snapshot, notes: notes, base: base,
        timeout: timeout, silent: silent)
      let answer = try await gaps.requiringNone { try await read(reader) }
      var disclosure = notes.facts.withLock { $0.disclosure }
      if !pins.isEmpty { disclosure.isOfPast = true }
      return (
        answer, try await disclosure.withheld(from: self, in: store, isSearch: answer.json.isSearchResult), reader
      )
    }
    func fresh(within timeout: Interval) async throws -> HTTPResponse {
      let (answer, withheld, reader) = try await unmasked(cluster, within: timeout)
      if let page, reader.notes.facts.withLock({ $0.disclosure.list?.isQueue == true }) {
        return try await self.answer(queue: answer, page, reader, withheld: withheld)
      }
      return FHIRReader.ReadResponse(json: answer.json.masking(withheld), headers: answer.headers).response
    }
    guard let header = request.headers["x-max-age-ms"] else {
      do { return try await fresh(within: timeout) } catch {
        var problem = Problem(error)
        guard problem.status == .serviceUnavailable else { throw error }
        problem.diagnostics = "With the header 'X-Max-Age-Ms', a FHIR read falls back to the last known state."
        throw problem
      }
    }
    guard let maxAge = UInt32(header) else {
      throw Problem.badRequest("'X-Max-Age-Ms' must be a number of milliseconds")
    }
    do { return try await fresh(within: Self.patience) } catch {
      guard Problem(error).status == .serviceUnavailable else { throw error }
    }
    var known = try await cluster.lastKnown(maxAge: .milliseconds(Int64(maxAge))) {
      let (answer, withheld, _) = try await unmasked($0, within: timeout)
      return FHIRReader.ReadResponse(json: answer.json.masking(withheld), headers: answer.headers)
    }
    let age = "\(known.isAgeLeast ? "at least" : "at most") \(known.age.milliseconds) ms"
    known.staleValue.json.tag("stale", "No quorum answered, so this is one node's last known data, \(age) old.")
    var response = known.staleValue.response
    response.headers.set("x-stale-age-ms", "\(known.age.milliseconds)")
    response.headers.set("x-stale-age-is-least", "\(known.isAgeLeast)")
    return response
  }

  // MARK: Writing

  /// Runs a write. If it fails as unavailable after the caller was denied a permission, the response reports that
  /// denial instead.
  func writing(needsID: Bool, _ write: (FHIRWriter) async throws -> HTTPResponse) async throws -> HTTPResponse {
    let given = try requestID()
    guard given != nil || !needsID else {
      throw Problem.badRequest(
        "'X-Request-ID' is required: send a new UUID for each request, and the same one when you retry it")
    }
    let id = given ?? .random()
    guard let now = Instant(milliseconds: Clock.wall().milliseconds) else {
      throw Problem.unavailable("this server's clock is not set: use another server")
    }
    let correlation = request.headers["x-correlation-id"].flatMap { Identifier($0) } ?? id
    var order = Request(
      id, by: try agent(), at: now, correlation: correlation, deadline: timeout,
      expecting: try EntityTags("if-match", of: request)?.single)
    order.isNew = given == nil
    order.refusal = refusalOfRequestID
    order.ignoresMemberOrder = true
    let (store, gaps) = cluster.guarded(by: pass).observed()
    var response: HTTPResponse
    do {
      response = try await write(FHIRWriter(call: self, store: store, request: order))
    } catch {
      var problem = Problem(error)
      if problem.status == .serviceUnavailable, var refusal = gaps.forbidden {
        refusal.outcome = problem.outcome
        problem = refusal
      }
      response = problem.response(to: request)
    }
    if given == nil || request.headers["x-request-id"].flatMap({ Identifier($0) }) != nil {
      response.headers.set("x-request-id", "\(id)")
    }
    return response
  }

  func agent() throws(Problem) -> Agent {
    let named = ["x-actor", "x-actor-role", "x-organisation"].map { request.headers[$0] }
    guard named.compactMap(\.self).allSatisfy({ $0.utf8.count <= 255 }) else {
      throw .badRequest("'X-Actor', 'X-Actor-Role' and 'X-Organisation' must each be at most 255 bytes")
    }
    let anonymous: String = ResourceSender.unauthenticated
    var agent: Agent =
      pass?.name?.agent(statingUser: named[0])
      ?? Agent(user: named[0] ?? anonymous, role: "", organisation: "", software: anonymous)
    agent.role = named[1] ?? ""
    agent.organisation = named[2] ?? ""
    return agent
  }
}

/// Parses services, units and references from their text forms, such as `england/RX6`.
enum ReferenceParser {
  static func service(_ text: String) -> Service? {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    return parts.count == 2 ? Nation(parts[0]).flatMap { Service($0, parts[1]) } : nil
  }

  static func unit(_ text: String) -> Unit? {
    guard let cut = text.lastIndex(of: "/"), let service = service(String(text[..<cut])) else { return nil }
    return Unit(String(text[cut...].dropFirst()), of: service)
  }

  /// Parses `ID`, `TYPE/ID` or an absolute URL of this server. An id that Quartet generated is accepted with any
  /// server's URL.
  static func reference(_ text: String, to type: String, base: String) -> ResourceID? {
    switch ParsedFHIRReference(text) {
    case .relative(type, let id): ResourceID(id)
    case .absolute(let server, type, let id): ResourceID(id).flatMap { $0.isMadeHere || server == base ? $0 : nil }
    default: ResourceID(text)
    }
  }
}
