package import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// How a context reads one nation.
enum ReadPolicy: Sendable {
  /// Reads are linearizable, and fail without a quorum.
  case strict
  /// The nation appears empty. The caller names it in a partial answer.
  case omitted
  /// One node answers from its own state. Later reads stay with the node and revision that `log` has seen, because
  /// another node may lag, and lack a resource that the first one's index refers to.
  case stale(maxAge: Interval, node: String?, log: GapLog)
}

extension StoreContext {
  typealias Answer = StaleReply<ReadResult.Value>

  func policy(of nation: Nation) -> ReadPolicy { policies?[nation.place] ?? .strict }

  func isStrict(in nation: Nation) -> Bool { if case .strict = policy(of: nation) { true } else { false } }

  /// Returns a read-only copy in which the `silent` nations appear empty.
  /// - Parameter lastKnown: the nations that are served by stale reads instead.
  package func without(_ silent: [Nation], lastKnown: [Nation] = []) -> StoreContext {
    var copy = readingStale(lastKnown)
    for nation in silent where !lastKnown.contains(nation) { copy.policies?[nation.place] = .omitted }
    return copy
  }

  /// Returns a read-only copy that reads these nations from one node's state. A pinned context keeps its policy,
  /// because its answer must be complete and consistent.
  /// - Parameter node: the only node that may answer.
  package func readingStale(_ nations: [Nation], maxAge: Interval = AbsenceWatch.staleAgeMax, from node: String? = nil)
    -> StoreContext
  {
    var copy = self
    copy.policies = policies ?? Nation.allCases.map { _ in .strict }
    for nation in nations where snapshot == nil {
      if case .stale(let earlier, let node, let log) = policy(of: nation) {
        copy.policies?[nation.place] = .stale(maxAge: min(earlier, maxAge), node: node, log: log)
      } else {
        copy.policies?[nation.place] = .stale(maxAge: maxAge, node: node, log: GapLog(within: gaps))
      }
    }
    return copy
  }

  /// Sends one read. Every read of a context passes here, so none can fail without being logged.
  /// - Parameters:
  ///   - bound: set if the caller asks for a stale read.
  ///   - isWatched: whether the last known copy may answer if the nation is partitioned.
  func send(
    _ query: ReadRequest.Query, to nation: Nation, within bound: StaleBound?, isWatched: Bool, _ options: ReadOptions
  ) async throws(QuartetError) -> Answer {
    try requirePermission(for: query, in: nation)
    var options = options
    let isAbroad = label.map { $0.home != nation } == true && bound == nil
    if isAbroad { options.timeout = min(options.timeout ?? CheckLabel.patience, CheckLabel.patience) }
    do throws(QuartetError) {
      guard let snapshot else {
        return try await answer(query, nation, bound, isWatched: isWatched || isAbroad, options)
      }
      while true {
        let pin = snapshot.pin(of: nation)
        let reply = try await answer(query.pinned(at: pin), nation, nil, isWatched: true, options)
        // A concurrent read may have pinned another revision meanwhile. This one is then repeated at that revision.
        if snapshot.note(query, of: nation, reply.origin) || pin != nil { return reply }
      }
    } catch {
      gaps?.note(error, of: nation)
      throw error
    }
  }

  func requirePermission(for query: ReadRequest.Query, in nation: Nation) throws(QuartetError) {
    do { try permissions?.require(query, in: rawStore(of: nation).name) } catch {
      gaps?.note(refusal: error)
      throw error
    }
  }

  private func answer(
    _ query: ReadRequest.Query, _ nation: Nation, _ bound: StaleBound?, isWatched: Bool, _ options: ReadOptions
  ) async throws(QuartetError) -> Answer {
    let keyspace = rawStore(of: nation)
    if case .stale(let maxAge, let node, let log) = policy(of: nation) {
      let earlier = log.latest(of: nation)
      let notBefore = max(bound?.notBefore ?? .zero, earlier?.revision ?? .zero)
      let reply = try await keyspace.readStale(
        query, within: StaleBound(maxAge: min(bound?.maxAge ?? maxAge, maxAge), notBefore: notBefore),
        options: ReadOptions(timeout: options.timeout, node: node ?? earlier?.node ?? options.node))
      log.note(reply, of: nation)
      return reply
    }
    if let bound { return try await keyspace.readStale(query, within: bound, options: options) }
    if let known = cache?.answer(query, of: nation) { return known }
    if cache?.hasTimedOut(nation, within: options.timeout) == true, contacts.finding(of: keyspace.name) != .away {
      throw QuartetError(
        code: .deadlineExceeded, outcome: .notApplied, message: "keyspace '\(keyspace.name)' did not answer in time")
    }
    let (reply, isAway): (Answer, Bool)
    do throws(QuartetError) {
      let watch = AbsenceWatch(keyspace, contacts, options)
      (reply, isAway) =
        isWatched && watchesAbsence
        ? try await watch.read(query, isAway: gaps?.isAway(nation) == true)
        : (try await watch.fresh(query).get(), false)
    } catch {
      if error.code == .deadlineExceeded, let timeout = options.timeout { cache?.noteTimeout(of: nation, timeout) }
      throw error
    }
    guard isAway else {
      cache?.keep(reply, to: query, of: nation)
      return reply
    }
    gaps?.noteAbsence(of: nation)
    guard snapshot != nil else { return reply }
    throw QuartetError(code: .unavailable, outcome: .notApplied, message: "keyspace '\(keyspace.name)' does not answer")
  }

  /// Sends one write.
  func send(_ command: CommandBody, to nation: Nation, _ options: WriteOptions) async throws(QuartetError)
    -> Reply<CommandResult>
  {
    let keyspace = rawStore(of: nation)
    var admitted = options
    do { admitted = try await permissions?.admit(command, in: keyspace.name, options: options) ?? options } catch {
      if error.code == .unauthorised { gaps?.note(refusal: error) }
      throw error
    }
    return try await keyspace.write(command, options: admitted)
  }
}
