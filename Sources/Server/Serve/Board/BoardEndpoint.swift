import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetNetwork
import QuartetRights
import Synchronization

/// Serves the dispatch board's data.
///
/// One task per service reads its queues and streams them to all its viewers as server-sent events. Each event holds
/// the complete view, so a stream never needs resuming, and a slow viewer simply skips to the newest.
final class BoardEndpoint: Sendable {
  private struct Viewer {
    let service: Service
    let caller: Principal?
    /// The page of the service's other open calls that the viewer is shown.
    let page: Int
    let views: AsyncStream<BoardSnapshot>.Continuation
  }

  private struct State {
    var viewers: [Identifier: Viewer] = [:]
    var readers: [Service: Task<Void, Never>] = [:]
    var newest: [Service: BoardSnapshot] = [:]
  }

  private static let viewersMax: Int = 1_000
  private static let viewersOfCallerMax: Int = 4
  private static let servicesMax: Int = 64

  private let cluster: StoreContext
  private let troubles: NationHealthCheck
  private let status: @Sendable () async -> JSONValue
  private let isolatedSuppliers: @Sendable () -> [String]
  private let state = Mutex(State())

  init(
    cluster: StoreContext, troubles: NationHealthCheck,
    status: @escaping @Sendable () async -> JSONValue,
    isolatedSuppliers: @escaping @Sendable () -> [String]
  ) {
    self.isolatedSuppliers = isolatedSuppliers
    self.cluster = cluster
    self.troubles = troubles
    self.status = status
  }

  var viewerCount: Int { state.withLock { $0.viewers.count } }

  func close() { for viewer in state.withLock({ $0.viewers.values }) { viewer.views.finish() } }

  func status(_ call: RequestContext) async throws -> JSONValue {
    if let refusal = call.pass?.refusal(of: .seeStatus, in: "") { throw refusal }
    var json: JSONValue = await status()
    json.setMember("isolated", to: .array(isolatedSuppliers().map { .string($0) }))
    return json
  }

  static func details(_ call: RequestContext) async throws -> JSONValue {
    guard
      let (name, id) = try call.query().first(where: { ["task", "encounter"].contains($0.name) })
        .flatMap({ given in ResourceID(given.value).map { (given.name, $0) } })
    else { throw Problem.badRequest("'task' must be the id of a task, or 'encounter' that of a call") }
    let type: String = name == "task" ? R4.Task.type : R4.Encounter.type
    let nation = try call.query().first { $0.name == "nation" }.flatMap { Nation($0.value) }
    do { return try await CallDetailsBuilder(call).json(of: id, type: type, near: nation) } catch {
      guard Problem(error).status == .serviceUnavailable else { throw error }
    }
    // No quorum answered, so fall back to a stale read. Dispatchers then work by radio and telephone, and still need
    // the call's details.
    var known: LastKnown<JSONValue> = try await call.cluster.lastKnown(maxAge: AbsenceWatch.staleAgeMax) { copies in
      var stale: RequestContext = call
      stale.cluster = copies
      return try await CallDetailsBuilder(stale).json(of: id, type: type, near: nation)
    }
    known.staleValue.setMember("age_ms", to: .integer(known.age.milliseconds))
    known.staleValue.setMember("age_is_least", to: .bool(known.isAgeLeast))
    return known.staleValue
  }

  static func queues(_ call: RequestContext) async -> JSONValue {
    // Query all nations concurrently, so that unreachable ones delay the response by only one second in total.
    let searches = Nation.allCases.map { nation in
      Task {
        try await call.cluster.guarded(by: call.pass).observed().store.within(.seconds(1)).queues(in: nation)
      }
    }
    var (queues, silent, refused): ([JSONValue], [JSONValue], [JSONValue]) = ([], [], [])
    for (nation, search) in zip(Nation.allCases, searches) {
      do {
        queues += try await search.value.map {
          [
            "service": .string("\(nation)/\($0.service)"), "kind": .string($0.kind.rawValue),
            "waiting": .integer($0.waiting),
          ]
        }
      } catch  where (error as? EncounterError)?.code == .unauthorised {
        refused.append(.string("\(nation)"))
      } catch {
        silent.append(.string("\(nation)"))
      }
    }
    let mayDispense: Bool = Nation.allCases.contains { call.pass?.writes(R4.MedicationDispense.type, in: $0) != false }
    return [
      "queues": .array(queues), "silent": .array(silent), "refused": .array(refused),
      "may_dispense": .bool(mayDispense),
    ]
  }

  /// Answers `Task/$feed`, from the same stream of views that the service's boards receive.
  func feed(_ call: RequestContext, admit: @escaping @Sendable () throws -> AuthenticatedCaller?) async throws
    -> HTTPResponse
  {
    let start = try await TaskFeed(call)
    return try stream(of: start.service, for: call.pass?.caller.principal) { views, stream in
      var feed = start
      do {
        for await view in views {
          guard await stream.send(try await feed.event(for: view, as: try admit())) else { return }
        }
      } catch {
        let response = Problem(error).response
        call.oversight?.noteRefusal(in: response, to: call.request, of: call.pass?.name)
        _ = await stream.send(TaskFeed.event("end", response.body))
      }
    }
  }

  /// Streams a service's board as server-sent events.
  /// - Parameter admit: authenticates the caller again before each event.
  func events(_ call: RequestContext, admit: @escaping @Sendable () throws -> AuthenticatedCaller?) throws
    -> HTTPResponse
  {
    guard
      let service = try call.query().first(where: { $0.name == "service" }).flatMap({
        ReferenceParser.service($0.value)
      })
    else { throw Problem.badRequest("'service' must be NATION/ODS, such as england/RX6") }
    guard let page = Int(try call.query().first { $0.name == "page" }?.value ?? "1"), page > 0 else {
      throw Problem.badRequest("'page' must be a number from 1")
    }
    let access = try call.access(to: .everybody(service.nation), shown: "the board of \(service)")
    return try stream(of: service, page: page, for: call.pass?.caller.principal) { [self] views, stream in
      do {
        for await view in views {
          let event = try view.event(for: try admit(), page: page, isolated: isolatedSuppliers())
          await call.oversight?.record([access])
          guard await stream.send(event) else { return }
        }
      } catch {
        let problem = Problem(error)
        call.oversight?.noteRefusal(in: problem.response, to: call.request, of: call.pass?.name)
        _ = await stream.send(
          BoardSnapshot.event(["end": .string(problem.message), "status": .integer(problem.status.code)]))
      }
    }
  }

  private func stream(
    of service: Service, page: Int = 1, for caller: Principal?,
    _ send: @escaping @Sendable (AsyncStream<BoardSnapshot>, HTTPStream) async -> Void
  ) throws -> HTTPResponse {
    let (views, sink) = AsyncStream<BoardSnapshot>.makeStream(bufferingPolicy: .bufferingNewest(1))
    let id = Identifier.random()
    try join(Viewer(service: service, caller: caller, page: page, views: sink), as: id)
    let stream = HTTPStream()
    stream.run { [self] in
      defer { leave(id) }
      await send(views, stream)
    }
    let headers: HTTPHeaders = ["content-type": "text/event-stream", "x-caller": caller?.description ?? "desk"]
    var response = HTTPResponse(.ok, headers: headers)
    response.stream = stream
    return response
  }

  private func join(_ viewer: Viewer, as id: Identifier) throws(Problem) {
    try state.withLock { state throws(Problem) in
      let service = viewer.service
      guard state.viewers.count < Self.viewersMax,
        state.readers[service] != nil || state.readers.count < Self.servicesMax
      else { throw .overloaded("this server has too many boards open: use another server") }
      if let caller = viewer.caller,
        state.viewers.values.count(where: { $0.caller == caller }) >= Self.viewersOfCallerMax
      {
        throw .overloaded("\(caller) has \(Self.viewersOfCallerMax) boards or feeds open: close one")
      }
      state.viewers[id] = viewer
      if let view = state.newest[service] { viewer.views.yield(view) }
      if state.readers[service] == nil { state.readers[service] = Task { await self.follow(service) } }
    }
  }

  private func leave(_ id: Identifier) {
    state.withLock { state in
      guard let service = state.viewers.removeValue(forKey: id)?.service,
        !state.viewers.values.contains(where: { $0.service == service })
      else { return nil as Task<Void, Never>? }
      state.newest[service] = nil
      return state.readers.removeValue(forKey: service)
    }?.cancel()
  }

  /// Refreshes the service's view and sends it to the viewers. This happens every second and whenever a queue changes,
  /// but at most four times a second.
  private func follow(_ service: Service) async {
    let (wakings, waker) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    await withDiscardingTaskGroup { group in
      group.addTask {
        repeat { waker.yield() } while (try? await Task.sleep(for: .seconds(1))) != nil
      }
      for feed in R4.Task.Kind.allCases.map({ QueueFeed<Keyspace>($0, of: service, in: cluster) }) {
        group.addTask {
          repeat {
            // Ignore errors: without the feed the board still refreshes each second, and those reads report the cause.
            do { for try await update in feed where update.hasChanges { waker.yield() } } catch {}
          } while (try? await Task.sleep(for: .seconds(2))) != nil
        }
      }
      let unrestricted = CallRestrictionCache(in: service.nation)
      group.addTask { await unrestricted.keepChecking(in: self.cluster) }
      let others = OtherCallsReader(of: service)
      group.addTask {
        await others.keepReading(from: self.cluster, waking: waker) {
          self.state.withLock { Set($0.viewers.values.filter { $0.service == service }.map(\.page)) }
        }
      }
      var view = BoardSnapshot()
      for await _ in wakings {
        let begun = Clock.now()
        await view.refresh(service, from: cluster)
        view.others = await others.latest(besides: view.queuedCalls)
        view.guarded = await unrestricted.tasks(among: view.calls, in: cluster)
        await view.addTrouble(of: service.nation, from: troubles)
        state.withLock { [view] state in
          guard !Task.isCancelled else { return }
          state.newest[service] = view
          for viewer in state.viewers.values where viewer.service == service { viewer.views.yield(view) }
        }
        try? await Task.sleep(for: .milliseconds(max(250 - (Clock.now() - begun).milliseconds, 50)))
      }
    }
  }
}
