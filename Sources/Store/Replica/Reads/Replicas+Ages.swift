import QuartetBase
import QuartetModel
import QuartetRaft
import QuartetWire

/// Estimates how stale a replica's state is, for stale reads when no leader answers.
extension Replicas {
  /// If the local clock is earlier than the state's timestamp, the state's age is unknown. A read is then answered only
  /// if it tolerates at least this age.
  private static let unknownAgeAllowance = Interval.seconds(24 * 3_600)
  private static let confirmEvery = Interval.seconds(10)
  /// Ages are capped at thirty years, so that they can be encoded in a reply.
  private static let ageMillisecondsMax: Int64 = 30 * 365 * 24 * 3_600_000

  /// Prepares a stale read that no leader has confirmed, using this replica's own estimate of its age. Returns nil if
  /// the state is too old or below the read's minimum revision.
  func unconfirmed(_ slot: Int, _ read: ReadTable.Pending, at now: Moment) -> ReadTable.Pending? {
    guard case .stale(let maxAge, let notBefore) = read.request.consistency, groups[slot].revision >= notBefore,
      let read = withLocalAgeEstimate(slot, read, at: now), staleness(of: read, at: now).age <= maxAge,
      !isClockBehind(read.witness) || maxAge >= Self.unknownAgeAllowance
    else { return nil }
    return read
  }

  private func withLocalAgeEstimate(_ slot: Int, _ read: ReadTable.Pending, at now: Moment) -> ReadTable.Pending? {
    var read = read
    if let basis = basis(slot, at: now) {
      (read.basis, read.witness) = (basis, .runningClock)
    } else if let date = dateOfState(slot) {
      (read.basis, read.witness) = (groups[slot].reads.agesKeptSince, .date(date))
    } else {
      return nil
    }
    return read
  }

  /// Returns the staleness to report if `read` is answered at `now`.
  func staleness(of read: ReadTable.Pending, at now: Moment) -> Staleness {
    let age = now - read.basis
    switch read.witness {
    case .leader, .client: return Staleness(age: age)
    case .runningClock: return Staleness(age: age, isLeast: !configuration.timing.trustsClock)
    case .date(let date): return Staleness(byDate: max(age, time(since: date)))
    }
  }

  /// Whether a replica that no leader has confirmed since startup counts as ready for stale reads. It does so only
  /// after the rejoin timeout. Otherwise a script that restarts the node and waits for it to be ready would continue
  /// too early.
  func servesByDate(_ slot: Int, at now: Moment) -> Bool {
    now - groups[slot].reads.agesKeptSince > configuration.timing.patience && dateOfState(slot) != nil
  }

  /// Returns a date such that the state holds everything committed before it. Returns nil if nothing was ever applied,
  /// because such a replica would report existing keys as missing.
  private func dateOfState(_ slot: Int) -> WallTime? {
    guard let written = dateOfNewestWrite(slot) else { return nil }
    // Ignore a confirmation beyond the applied index. A power loss may have rolled the state back.
    guard let confirmation = groups[slot].confirmation, confirmation.index <= groups[slot].applied else {
      return written
    }
    return confirmation.date.milliseconds > written.milliseconds ? confirmation.date : written
  }

  mutating func recordConfirmation(_ slot: Int, at now: Moment, into effects: inout [ReplicaEffect]) {
    let lastConfirmed = groups[slot].confirmedAsOf ?? groups[slot].reads.agesKeptSince
    guard availability(slot).allows(.read), let basis = basis(slot, at: now),
      basis - lastConfirmed >= Self.confirmEvery
    else { return }
    let date = WallTime(milliseconds: wallTime.milliseconds &- (now - basis).milliseconds)
    let confirmation = Confirmation(index: groups[slot].applied, date: date)
    (groups[slot].confirmation, groups[slot].confirmedAsOf) = (confirmation, basis)
    effects.append(.state(.confirm(groups[slot].group, file: groups[slot].stateFile, confirmation)))
  }

  private func dateOfNewestWrite(_ slot: Int) -> WallTime? {
    var index = groups[slot].applied
    guard index > .genesis, let genesis else { return nil }
    // Search backwards from the last applied entry for a timestamp. Only command entries have one.
    while let entry = groups[slot].raft.entries(from: index, through: index, bytesMax: .max).first {
      if entry.header.wallTime != .zero { return entry.header.wallTime }
      index = index - 1
    }
    // No entry has a timestamp, so estimate one: the time of the cluster's bootstrap plus the log time elapsed since.
    // Log time advances only while there is a leader, so the estimate errs on the early side. That is safe, because it
    // only makes the data look staler than it is.
    let born = genesis.restoration?[groups[slot].keyspace]?.logTime ?? .zero
    let lived = (groups[slot].header.logTime - born).milliseconds
    return WallTime(milliseconds: genesis.createdAt.milliseconds &+ lived)
  }

  /// Returns the time elapsed since `date`, which is negative if the local clock is earlier than `date`.
  private func time(since date: WallTime) -> Interval {
    let (difference, overflow) = wallTime.milliseconds.subtractingReportingOverflow(date.milliseconds)
    let limit = Self.ageMillisecondsMax
    return .milliseconds(overflow ? limit : min(max(difference, -limit), limit))
  }

  private func isClockBehind(_ witness: ReadTable.Witness) -> Bool {
    guard case .date(let date) = witness else { return false }
    return time(since: date).milliseconds < -ClusterClock.tolerance
  }

  /// Returns the error message for a stale read that this replica cannot answer.
  func whyTooStale(_ slot: Int, _ read: ReadTable.Pending, at now: Moment) -> String {
    if case .stale(_, let notBefore) = read.request.consistency, groups[slot].revision < notBefore {
      return "this replica has not reached revision \(notBefore), and no leader answered: ask another node"
    }
    guard let read = withLocalAgeEstimate(slot, read, at: now) else {
      return "this replica has no data yet, and no leader answered: ask another node"
    }
    if isClockBehind(read.witness) {
      return "this node's clock is earlier than its data's timestamp, and no leader answered: correct the clock, "
        + "raise the read's maximum age to 24 hours or more, or ask another node"
    }
    let staleness = staleness(of: read, at: now)
    return "this replica's data is \(staleness.isLeast ? "at least " : "")\(staleness.age.milliseconds) ms old, "
      + "and no leader answered: raise the read's maximum age, or ask another node"
  }
}
