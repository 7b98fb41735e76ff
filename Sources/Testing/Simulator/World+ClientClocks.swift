import QuartetBase
import QuartetRaft
import QuartetWire

/// The clocks and pauses of clients, and the ages that they tell their callers.
extension World {
  func skewClock(ofClient position: Int) {
    guard let client = clients[position].machine else { return }
    let spread = Int(plan.clocks.fastest - plan.clocks.slowest)
    client.clock = NodeClock(
      at: now, reading: .zero + client.aside.interval(.zero, .seconds(100_000)),
      rate: plan.clocks.slowest + Int64(client.aside.below(spread + 1)))
  }

  /// Pauses a client's process while a stale read is on its way, for up to twice the age that the read allows.
  func pauseSometimes(_ position: Int, during call: ClientCall) {
    guard !isHealing, let client = clients[position].machine, client.pause == nil, case .read(let read) = call.body,
      case .stale(let maxAge, _) = read.consistency, maxAge <= .seconds(1), client.aside.oneIn(16)
    else { return }
    client.pause = (now + client.aside.interval(.milliseconds(1), maxAge * 2), [])
    scheduleTick(ofClient: position)
  }

  /// Checks a stale answer as its caller gets it. ``StaleReads`` checks it by the node's clock, which a pause may stop.
  func checkAge(of reply: ClientReply, to call: ClientCall) {
    guard case .read(let read) = call.body, case .stale(let maxAge, _) = read.consistency,
      case .read(let result) = reply.body, let staleness = result.staleness,
      let clock = clients[call.client].machine?.clock
    else { return }
    if staleness.age > maxAge {
      violation = violation ?? "\(StaleReads.name): client \(call.client) allowed \(maxAge), and got \(staleness.age)"
    }
    guard !staleness.isLeast, !plan.timing.trustsClock, read.query.revision == .zero else { return }
    let basis = clock.moment(of: clock.reading(at: now) - staleness.age)
    let known = checks.facts.committed(call.group).last(before: basis)
    guard LogIndex(reply.header.revision.rawValue) < known else { return }
    let problem = "client \(call.client) got \(reply.header.revision) as \(staleness.age) old, but lacks \(known)"
    violation = violation ?? "\(StaleReads.name): \(problem)"
  }
}
