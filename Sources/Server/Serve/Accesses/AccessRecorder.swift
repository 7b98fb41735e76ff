import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import Synchronization

/// Records reads and refusals in the access log.
final class AccessRecorder: Sendable {
  /// The access log. It is written with the server's own permissions, because a reader may have no permission to write.
  let log: AccessLog<Keyspace>
  private let openings: Atomic<Int> = Atomic(0)
  private let refusals: Mutex<(since: ContinuousClock.Instant, count: Int)> = Mutex((.now, 0))
  private let server: Principal?
  private let report: @Sendable (String) -> Void

  private static let refusalsPerMinuteMax: Int = 120
  /// How long a break-glass read waits for its restriction check, and again for its access log entry to be stored.
  static let patience: Interval = .seconds(1)

  init(
    _ cluster: StoreContext, journal: AccessJournal? = nil, server: Principal? = nil,
    report: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    self.server = server
    self.report = report
    log = AccessLog(cluster, journal: journal)
  }

  /// The number of times that a restricted record was opened with a break-glass reason.
  var breakGlassCount: Int { openings.load(ordering: .relaxed) }

  /// Queues the accesses for the log. If any is a break-glass access, waits up to `patience` for it to be stored.
  func record(_ accesses: [Access]) async {
    let opened = accesses.filter { note($0) && $0.breakGlass != nil }
    guard !opened.isEmpty else { return }
    openings.add(opened.count, ordering: .relaxed)
    // Entries that are not stored within the timeout stay queued, and are written later.
    do { try await log.flush(Array(Set(opened.map(\.subject.nation))), timeout: Self.patience) } catch {}
  }

  /// Logs a refused request. The same caller, user, cause and target are logged at most once in ten minutes.
  func noteRefusal(
    of caller: CallerName?, user: String? = nil, _ cause: String, for target: String? = nil,
    to subject: Access.Subject = .everybody(.england)
  ) {
    let name: String = caller?.principal.description ?? "unidentified"
    let agent: Agent = caller?.agent() ?? Agent(user: name, role: "", organisation: "", software: name)
    var access = Access(to: subject, by: agent, shown: "refused: \(cause)")
    access.isRefused = true
    let count: Int? = refusals.withLock { refusals in
      if .now - refusals.since > .seconds(60) { refusals = (.now, 0) }
      // Omit the user, target and session once half of this minute's log entries are used, so that a caller's refusals
      // look alike and are deduplicated. Otherwise one caller could vary those fields to use up the limit, and keep
      // other callers' refusals out of the log.
      if refusals.count < Self.refusalsPerMinuteMax / 2 {
        if let user { access.agent.user = caller?.agent(statingUser: user).user ?? user }
        if let target { access.shown += ", \(target)" }
      } else {
        access.agent.session = nil
      }
      guard refusals.count < Self.refusalsPerMinuteMax, note(access) else { return nil }
      refusals.count += 1
      return refusals.count
    }
    if count != nil { report("refused \(name): \(access.shown.trimmingPrefix("refused: "))") }
    if count == Self.refusalsPerMinuteMax { report("further refusals in this minute are not logged") }
  }

  func noteRefusal(in response: HTTPResponse, to request: HTTPRequest?, of caller: @autoclosure () -> CallerName?) {
    if response.status == .unauthorized { noteRefusal(of: caller(), "no valid certificate or token (401)") }
    guard response.status == .forbidden else { return }
    // Log only the method and resource type, because the rest of the request may identify a patient.
    let target = request.flatMap { request in
      request.pathSegments?.last(where: CapabilityStatementBuilder.types.contains).map { "\(request.method) \($0)" }
    }
    let user: String? = request?.headers["x-actor"]?.shortened(to: TextLimit.code)
    noteRefusal(of: caller(), user: user, "not permitted (403)", for: target)
  }

  private func note(_ access: Access) -> Bool {
    var access = access
    access.certificate = server?.description
    return log.note(access)
  }
}

extension RequestContext {
  /// The caller's reason for accessing restricted records. Nil if it gave none.
  var breakGlass: String? { text(ofHeader: "x-break-glass") }

  func access(to subject: Access.Subject, shown: String) throws(Problem) -> Access {
    Access(to: subject, by: try agent(), shown: shown, purpose: text(ofHeader: "x-purpose") ?? "")
  }

  /// Returns a header's percent-decoded value, or nil if it is missing or blank. Browsers can send non-ASCII text in a
  /// header only if it is percent-encoded.
  private func text(ofHeader name: String) -> String? {
    guard let text = request.headers[name] else { return nil }
    let decoded = HTTPRequest(method: .get, path: "/", query: "text=" + text.replacing("+", with: "%2B")).queryItems
    let words = (decoded?.count == 1 ? decoded?[0].value : nil) ?? text
    return words.allSatisfy(\.isWhitespace) ? nil : words
  }
}
