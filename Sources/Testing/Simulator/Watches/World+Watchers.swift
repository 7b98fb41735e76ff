import QuartetBase
import QuartetClient
import QuartetClientCore
import QuartetModel
import QuartetRaft
import QuartetWire

/// A simulated client in the `watches` profile, which watches a key range with the production `WatchCursor`.
struct SimulatedWatcher {
  var cursor: WatchCursor
  /// The longest pause between two polls.
  let pauseMax: Interval
  var asked = Moment.zero
}

extension World {
  private static let maxAge = Interval.seconds(2)

  /// Adds watchers and lock holders, each with its own client state machine.
  func addWatchersAndHolders() {
    for number in 0..<(6 + random.below(4)) {
      let (position, group) = (clients.count, clientGroups[number / 2 % min(2, clientGroups.count)])
      clients.append(SimulatedClient(position: position, group: group.group, keyspace: group.keyspace, target: 0))
      homes.append(random.below(nodes.count))
      if number % 2 == 0 {
        watchers[position] = newWatcher(after: .zero)
      } else {
        holders[position] = SimulatedHolder()
      }
      checks.finished.insert(position)
      clients[position].machine = newMachine(position, width: 1, isRoaming: false)
      tell(position, .started)
      queue.schedule(.clientActs(client: position), at: now + .milliseconds(Int64(position)))
    }
  }

  private func newWatcher(after revision: Revision) -> SimulatedWatcher {
    let key = workload.keys[random.below(workload.keys.count)]
    var query = ChangeQuery(
      range: [.all, KeyRange(only: key), KeyRange(start: key, end: nil)][random.below(3)], after: revision)
    // Use a small page limit, so that the changes of one revision can span several pages.
    (query.wantsPrevious, query.limit, query.wait) = (random.oneIn(2), random.below(4), .milliseconds(900))
    return SimulatedWatcher(cursor: WatchCursor(query), pauseMax: .milliseconds([1, 1, 100, 4_000][random.below(4)]))
  }

  func poll(_ position: Int, _ watcher: SimulatedWatcher) {
    let keyspace = clients[position].keyspace
    let question = ClientRequest.Body.changes(keyspace: keyspace, watcher.cursor.query, .linearizable)
    watchers[position]?.asked = now
    let call = Call(.ask(question, of: .leader(keyspace)), timeout: .milliseconds(1_600))
    tell(position, .call(CallID(workload.nextCall()), call))
  }

  func polled(_ position: Int, _ watcher: SimulatedWatcher, _ result: Result<ClientReply, CallFailure>) {
    var (watcher, pause) = (
      watcher, isHealing ? .milliseconds(1) : random.interval(.microseconds(100), watcher.pauseMax)
    )
    let (log, query) = (checks.facts.committed(clients[position].group), watcher.cursor.query)
    switch result {
    case .success(let reply):
      if let problem = take(reply, into: &watcher, clients[position].group) {
        violation = violation ?? "watches: \(problem)"
      }
      // Sometimes switch to a new random range, to test a watch that the leader has not seen before.
      if !isHealing, watcher.cursor.query.skip == 0, random.oneIn(8) {
        watcher = newWatcher(after: watcher.cursor.query.after)
      }
    case .failure(let failure) where failure.code == .compacted:
      let compacted = log.header(at: log.last)?.compacted ?? .zero
      if compacted <= query.after {
        violation = violation ?? "watches: revision \(query.after) was wrongly reported as compacted"
      }
      watcher = newWatcher(after: compacted)
    case .failure: pause = .milliseconds(100)
    }
    watchers[position] = watcher
    queue.schedule(.clientActs(client: position), at: now + pause)
  }

  /// Passes a reply to the watcher's cursor. Returns a description of the invariant that the reply violates, or nil.
  private func take(_ reply: ClientReply, into watcher: inout SimulatedWatcher, _ group: GroupID) -> String? {
    let (log, query) = (checks.facts.committed(group), watcher.cursor.query)
    guard case .changes(let page, let staleness) = reply.body,
      let got = try? watcher.cursor.take(page, age: page.age(staleness, afterAsking: now - watcher.asked), at: now)
    else { return "a watcher received an invalid reply" }
    guard page.through >= query.after, page.through.rawValue <= log.last.rawValue,
      checks.changes[group].matches(
        got, query.range, after: query.after, through: page.through, withPrevious: query.wantsPrevious)
    else {
      return "a watcher of \(group) received the wrong changes between revisions \(query.after) and \(page.through)"
    }
    let hasClockStood = [FaultKind.clockHalt, .machineHalt].contains { checks.faults[$0.rawIndex] > 0 }
    guard !hasClockStood, !watcher.cursor.isBehind(by: Self.maxAge, at: now) else { return nil }
    let due = log.last(before: now - Self.maxAge - clockError(over: Self.maxAge))
    return page.through.rawValue >= due.rawValue
      ? nil : "a watcher of \(group) claims to be up to date at revision \(page.through), but lacks revision \(due)"
  }

  /// Returns the largest error that a node's clock can accumulate over `length`, from simulated drift and jumps.
  func clockError(over length: Interval) -> Interval {
    length * plan.clocks.fastest / 500_000 + plan.clocks.stepMax * Int64(checks.faults[FaultKind.clockLeap.rawIndex])
  }

  /// Describes a watcher that has not caught up or a lease that has not expired. Empty if there is neither.
  var unfinishedWatching: String {
    for (position, watcher) in watchers.sorted(by: { $0.key < $1.key }) {
      let last = checks.facts.committed(clients[position].group).last
      if watcher.cursor.query.after.rawValue < last.rawValue {
        return "watcher \(position) has not reached revision \(last)"
      }
    }
    guard !watchers.isEmpty, let group = genesis.groups.first(where: { !checks.changes[$0.group].leases.isEmpty })
    else { return "" }
    return "a lease of '\(group.keyspace)' has not expired"
  }
}
