import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetWire
import Synchronization

/// The part of a board that lists the service's open calls which are in none of its queues, and have none of its units.
struct OtherCalls: Sendable {
  /// The ids of the calls that the board's other lists show.
  struct Queued: Sendable {
    var ambulances: Set<String> = []
    var callbacks: Set<String> = []

    /// A callback's row does not show that the call's ambulance was stood down, so such a call is listed twice.
    func covers(_ row: OpenCallList.Row) -> Bool {
      let hasLostAmbulance: Bool = row.state == .stoodDown && row.work[0].kind == .dispatch
      return ambulances.contains(row.call.encounter.text)
        || callbacks.contains(row.call.encounter.text) && !hasLostAmbulance
    }
  }

  static let pageLength: Int = 25

  let service: Service
  /// Nil until the list has been read once.
  var rows: [OpenCallList.Row]?
  var silent: [Nation] = []
  /// Why the latest refresh failed. The rows are then those of an earlier one.
  var problem: String?
  /// The complaints of the calls in ``viewed``, by the call's id.
  var texts: CallTextCache = CallTextCache()
  /// The calls on the pages that viewers have open.
  var viewed: [String: ResourceID] = [:]

  private var pageCount: Int { max(((rows?.count ?? 0) + Self.pageLength - 1) / Self.pageLength, 1) }

  /// A page beyond the end gives the last one, because the list can shrink under a viewer.
  func rows(onPage page: Int) -> ArraySlice<OpenCallList.Row> {
    (rows ?? []).dropFirst((min(page, pageCount) - 1) * Self.pageLength).prefix(Self.pageLength)
  }

  /// - Parameter hidden: the ids of the calls that may be restricted.
  func json(page: Int, for pass: AuthenticatedCaller?, hiding hidden: Set<String>) -> JSONValue {
    let reads: [CallTextCache.Read] = OpenCallList.ranges(of: service).map {
      ("\(service.nation)", .range(RangeQuery(range: $0)))
    }
    if pass?.refusal(of: reads) != nil { return ["missing": "withheld"] }
    guard let rows else { return .object(present: ["missing": "unchecked", "problem": .text(problem)]) }
    let complaints: JSONValue = texts.complaints(for: pass, hiding: hidden)
    let stoodDown: ArraySlice<OpenCallList.Row> = rows.prefix { $0.state == .stoodDown }
    return .object(present: [
      "list": .array(self.rows(onPage: page).map { Self.json(of: $0, complaint: complaints[$0.call.encounter.text]) }),
      "page": .integer(min(page, pageCount)), "pages": .integer(pageCount), "count": .integer(rows.count),
      "stood_down": .integer(stoodDown.count),
      // Every page has the latest stand-downs, so that a viewer of any page is alerted.
      "latest_stood_down": .array(stoodDown.prefix(Self.pageLength).map { .string($0.work[0].task.text) }),
      "silent": .array(silent.map { .string("\($0)") }), "problem": .text(problem),
    ])
  }

  private static func json(of row: OpenCallList.Row, complaint: JSONValue?) -> JSONValue {
    let state: String =
      switch row.state {
      case .stoodDown: "stood-down"
      case .nothingWaiting: "nothing-waiting"
      case .unread: "unread"
      case .withService: "with-service"
      }
    let tasks: [JSONValue] = row.work.map { work in
      .object(present: [
        "task": .string(work.task.text), "kind": .string(work.kind.rawValue), "status": .string(work.status.rawValue),
        "label": .text(work.label), "service": .text(work.service?.description),
        "at": work.changed.map { .integer($0.milliseconds) },
      ])
    }
    return .object(present: [
      "encounter": .string(row.call.encounter.text), "nation": .text(row.call.encounter.home?.description),
      "state": .string(state), "status": .string(row.call.status.rawValue), "rank": row.call.rank.map { .integer($0) },
      "start": row.call.isStartKnown ? .integer(row.call.start.milliseconds) : nil, "complaint": complaint,
      "tasks": .array(tasks), "lacks_help": row.lacksHelp ? true : nil,
      "has_open_request": row.hasOpenRequest ? true : nil,
    ])
  }
}

/// Keeps a service's ``OtherCalls`` up to date in a task of its own, so that a long list never delays the queues.
final class OtherCallsReader: Sendable {
  private struct State {
    var calls: OtherCalls
    var queued: OtherCalls.Queued = OtherCalls.Queued()
  }

  /// How long a board's first snapshot waits for the list.
  private static let firstWait: Duration = .milliseconds(500)
  private static let timeout: Interval = .seconds(5)

  private let state: Mutex<State>
  /// It ends when the first refresh has, or when a snapshot has waited for that in vain.
  private let first: (stream: AsyncStream<Never>, continuation: AsyncStream<Never>.Continuation) =
    AsyncStream.makeStream()
  private let hasWaited: Atomic<Bool> = Atomic(false)

  init(of service: Service) { state = Mutex(State(calls: OtherCalls(service: service))) }

  /// Returns the list without the calls that the board shows elsewhere by now. Only the first call waits.
  func latest(besides queued: OtherCalls.Queued) async -> OtherCalls {
    if !hasWaited.exchange(true, ordering: .relaxed) {
      let limit = Task { [first] in
        try await Task.sleep(for: Self.firstWait)
        first.continuation.finish()
      }
      for await _ in first.stream {}
      limit.cancel()
    }
    var calls: OtherCalls = state.withLock { state in
      state.queued = queued
      return state.calls
    }
    calls.rows?.removeAll(where: queued.covers)
    return calls
  }

  /// - Parameters:
  ///   - waker: told when the list has changed.
  ///   - pages: returns the pages that viewers have open.
  func keepReading(
    from cluster: StoreContext, waking waker: AsyncStream<Void>.Continuation,
    pages: () -> Set<Int>
  ) async {
    var list = OpenCallList()
    var pause: Interval = .zero
    repeat {
      let begun: Moment = Clock.now()
      var (calls, queued): (OtherCalls, OtherCalls.Queued) = state.withLock { ($0.calls, $0.queued) }
      let before: [OpenCallList.Row]? = calls.rows
      do {
        try await list.refresh(of: calls.service, besides: queued.ambulances, in: cluster.within(Self.timeout))
        (calls.rows, calls.silent, calls.problem) = (list.rows.filter { !queued.covers($0) }, list.silent, nil)
      } catch {
        calls.problem = Problem(error).message
      }
      let viewed: Set<ResourceID> = Set(pages().flatMap { calls.rows(onPage: $0).map(\.call.encounter) })
      calls.viewed = viewed.reduce(into: [:]) { $0[$1.text] = $1 }
      await calls.texts.readComplaints(of: [], viewed.map { ($0, $0) }, in: calls.service.nation, from: cluster)
      state.withLock { [calls] in $0.calls = calls }
      first.continuation.finish()
      if calls.rows != before { waker.yield() }
      // A long list takes at most a quarter of the time.
      pause = max((Clock.now() - begun) * 3, .seconds(1))
    } while (try? await Task.sleep(for: .milliseconds(pause.milliseconds))) != nil
  }
}
