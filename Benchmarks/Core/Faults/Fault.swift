public import QuartetBase

/// A partial failure that `quartet-bench faults` injects. In ``title``, A is the faulty supplier, and B and C are the
/// other two.
public enum Fault: String, Hashable, Sendable, CaseIterable {
  case vanishes
  case oneWay = "one-way"
  case flaps
  case packetLoss = "packet-loss"
  case slowDisk = "slow-disk"
  case clientPorts = "client-ports"
  case mtu
  case partialPartition = "partial-partition"
  case certificate
  case goneAndSlowDisk = "gone-and-slow-disk"
  case goneAndRestart = "gone-and-restart"

  public enum Action: Hashable, Sendable {
    /// Replaces the current packet filter.
    case filter(PacketFilter)
    case delaySyncs(FaultTopology.Supplier, by: Interval)
    case expireLeaderCertificate
    case restart(FaultTopology.Node)
  }

  public struct Step: Hashable, Sendable {
    public let action: Action
    /// The time since the fault began.
    public let offset: Interval

    init(_ action: Action, at offset: Interval = .zero) {
      self.action = action
      self.offset = offset
    }
  }

  public var title: String {
    switch self {
    case .vanishes: "A vanishes"
    case .oneWay: "A is partitioned one way"
    case .flaps: "A flaps, 2 s down and 3 s up"
    case .packetLoss: "A loses 20 % of its packets"
    case .slowDisk: "A's fsyncs take 3 s"
    case .clientPorts: "A's client ports are closed"
    case .mtu: "A drops packets over 1,400 bytes"
    case .partialPartition: "A and C cannot talk, and the callers are at C"
    case .certificate: "A's leader's certificate expires"
    case .goneAndSlowDisk: "A is gone, and B's fsyncs take 400 ms"
    case .goneAndRestart: "A is gone, and a survivor restarts"
    }
  }

  public var isSingle: Bool { self != .goneAndSlowDisk && self != .goneAndRestart }

  /// True if each write must open a new connection. A certificate is checked only in the handshake, so a reused
  /// connection would hide its expiry.
  public var needsNewConnections: Bool { self == .certificate }

  /// Returns the steps that inject this fault at `supplier`, in chronological order.
  public func steps(at supplier: FaultTopology.Supplier, lasting duration: Interval) -> [Step] {
    let vanish = Action.filter(.bothWays(at: supplier))
    switch self {
    case .vanishes:
      return [Step(vanish)]
    case .oneWay:
      return [Step(.filter(.inbound(at: supplier)))]
    case .flaps:
      let cycles = stride(from: 0, to: duration.milliseconds, by: 5_000).map(Interval.milliseconds)
      return cycles.flatMap { [Step(vanish, at: $0), Step(.filter(.open), at: $0 + .seconds(2))] }
    case .packetLoss:
      return [Step(.filter(.bothWays(at: supplier, matching: "numgen random mod 100 < 20")))]
    case .slowDisk:
      return [Step(.delaySyncs(supplier, by: .seconds(3)))]
    case .clientPorts:
      let ports = "tcp dport { \(FaultTopology.clientPort), \(FaultTopology.httpPort) }"
      return [Step(.filter(.inbound(at: supplier, matching: ports)))]
    case .mtu:
      return [Step(.filter(.bothWays(at: supplier, matching: "ip length > 1400")))]
    case .partialPartition:
      return [Step(.filter(.between(supplier, andCallersAt: supplier.previous)))]
    case .certificate:
      return [Step(.expireLeaderCertificate)]
    case .goneAndSlowDisk:
      return [Step(.delaySyncs(supplier.next, by: .milliseconds(400))), Step(vanish)]
    case .goneAndRestart:
      return [Step(vanish), Step(.restart(supplier.previous.nodes[0]), at: duration / 2)]
    }
  }
}
