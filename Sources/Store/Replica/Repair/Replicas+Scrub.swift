import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// Looking for damage before anybody asks for what is damaged.
extension Replicas {
  /// Readers that have so much to do are left alone for now.
  private static let readsMax = 2
  /// But not for longer than so many pauses.
  private static let patience: Int64 = 10

  /// The keyspaces whose scrub has found a mismatch, and has not located it yet.
  package var suspectKeyspaces: [String] { groups.filter { $0.scrub.pass?.isLocatingMismatch == true }.map(\.keyspace) }

  mutating func scrub(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    guard let pause = configuration.scrubPause, availability(slot).allows(.read),
      groups[slot].scrub.isDue(at: now), !groups.contains(where: { $0.scrub.job != nil })
    else { return }
    let running = groups.reduce(jobs.count) { $0 + $1.reads.running.count }
    guard running <= Self.readsMax || now - groups[slot].scrub.nextAt >= pause * Self.patience else { return }
    let job = nextJob
    nextJob += 1
    let (revision, start) = groups[slot].scrub.begin(job, groups[slot].header, at: now)
    var query = DigestQuery(from: start, at: revision)
    if !ScrubCursor(start).isTableScan { query.limit = Scrub.rowsPerSlice }
    effects.append(.read(ReadJob(id: job, group: groups[slot].group, work: .digest(query))))
  }

  mutating func scrubbed(
    _ slot: Int, _ result: ReadDone.Result, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    let pause = configuration.scrubPause ?? .seconds(1)
    switch result {
    case .digest(let digest):
      if let damage = digest.damage { return foundDamage(slot, damage, at: now, into: &effects) }
      let slice = (digest.setHash, digest.rows, digest.next)
      if case .damaged(let what) = groups[slot].scrub.took(slice, pause: pause, at: now) {
        foundDamage(slot, what, at: now, into: &effects)
      }
    case .failed(.compacted): groups[slot].scrub.overtaken(by: groups[slot].header)
    case .failed(.storage(.corrupt(let what))): foundDamage(slot, "\(what)", at: now, into: &effects)
    case .failed: groups[slot].scrub.postponed(pause, at: now)
    case .value, .changes, .remembered, .completed, .unfinished: preconditionFailure("a scrub gave a value")
    }
  }

  /// Whoever came upon it: the background pass, an administrator's verification, a client's read.
  mutating func foundDamage(
    _ slot: Int, _ what: String, at now: Moment, into effects: inout [ReplicaEffect]
  ) {
    leaveService(slot, "its state file is corrupt: \(what)", isLogWhole: true, at: now, into: &effects)
  }
}

extension Scrub {
  /// Live rows of one slice by key: a few tens of milliseconds of a reader's time.
  static let rowsPerSlice = 2_000
}

extension DigestResult {
  /// The damage that the slice met; nil for none.
  var damage: String? {
    if !error.isEmpty { return error }
    guard let first = damaged.first else { return nil }
    return damaged.count == 1 ? "one row (\(first))" : "\(damaged.count) rows (the first is \(first))"
  }
}
