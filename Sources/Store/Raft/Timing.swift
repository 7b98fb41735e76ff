public import QuartetBase

/// A group's timers. UK round trips are 3 to 15 ms; the defaults leave twenty of them in the shortest time-out.
public struct Timing: Hashable, Sendable {
  public var heartbeat: Interval
  /// A leader that has had nothing to write for a while sends its heartbeats so far apart.
  package var quietHeartbeat: Interval
  /// An election time-out is drawn from these bounds afresh each round (trap 34).
  public var electionMin: Interval
  public var electionMax: Interval
  /// What clocks of two nodes may differ in rate over one ``electionMin``; a lease is shorter by it.
  public var drift: Interval
  /// How long a transfer may take before the leader serves again.
  public var transfer: Interval
  /// After how long a replica that has started does without voters that are silent.
  public var patience: Interval
  /// Whether a leader trusts its clock to tell that it still leads. Otherwise a majority confirms it for every linearizable
  /// read.
  public var trustsClock: Bool

  public init(
    heartbeat: Interval = .milliseconds(50), electionMin: Interval = .milliseconds(300),
    electionMax: Interval = .milliseconds(600), drift: Interval = .milliseconds(30),
    transfer: Interval = .milliseconds(300), patience: Interval = .seconds(10), trustsClock: Bool = true
  ) {
    precondition(heartbeat > .zero && electionMin >= heartbeat * 2, "heartbeat \(heartbeat), election \(electionMin)")
    precondition(electionMax > electionMin && drift < electionMin, "election \(electionMin) to \(electionMax)")
    self.heartbeat = heartbeat
    quietHeartbeat = heartbeat
    self.electionMin = electionMin
    self.electionMax = electionMax
    self.drift = drift
    self.transfer = transfer
    self.patience = patience
    self.trustsClock = trustsClock
  }

  /// Heartbeats are most of what an idle node does. Three of them still fit into the shortest time-out.
  package mutating func slowDownWhenQuiet() { quietHeartbeat = max(heartbeat, min(heartbeat * 2, electionMin / 3)) }

  /// How long after the sending of a confirmed round no other leader can exist.
  public var lease: Interval { trustsClock ? electionMin - drift : .zero }
}
