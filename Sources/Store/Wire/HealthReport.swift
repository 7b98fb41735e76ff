public import QuartetBase

/// What a node has measured of itself and of its peers. Each report replaces the sender's last one.
public struct HealthReport: Hashable, Sendable {
  /// The nodes that fail the sender's probes. The sender names itself if it reaches no other supplier.
  public var unreachable: [NodeID]
  /// Whether the sender is unfit to lead: it has stopped applying committed entries, has just resigned because it could
  /// not replicate, or cannot accept new clients for a reason other than its connection limit.
  public var isStalled: Bool
  /// The groups that the sender leads, and in which writes do not complete.
  public var blockedGroups: [GroupID]
  /// The sender is working through a queue of TLS handshakes.
  public var isBusy: Bool
  /// The sender serves its clients, but is at its connection limit.
  public var isFull: Bool

  public init(
    unreachable: [NodeID] = [], isStalled: Bool = false, blockedGroups: [GroupID] = [], isBusy: Bool = false,
    isFull: Bool = false
  ) {
    self.unreachable = unreachable
    self.isStalled = isStalled
    self.blockedGroups = blockedGroups
    self.isBusy = isBusy
    self.isFull = isFull
  }
}

/// Wire format: the names of unreachable nodes, one byte of flags (1 stalled, 2 busy, 4 full), and a list of blocked
/// groups (4 bytes each).
extension HealthReport: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.names(unreachable.map(\.name))
    writer.u8((isStalled ? 1 : 0) | (isBusy ? 2 : 0) | (isFull ? 4 : 0))
    writer.count(blockedGroups.count)
    for group in blockedGroups { writer.u32(group.rawValue) }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    self.init()
    for _ in 0..<(try reader.count("unreachable nodes", limit: Bounds.nodesMax, each: 5)) {
      unreachable.append(try reader.node("unreachable node"))
    }
    let flags = try reader.u8("health flags")
    guard flags < 8 else { throw .invalid(field: "health flags") }
    isStalled = flags & 1 != 0
    isBusy = flags & 2 != 0
    isFull = flags & 4 != 0
    for _ in 0..<(try reader.count("blocked groups", limit: Bounds.groupsMax, each: 4)) {
      blockedGroups.append(try reader.group("blocked group"))
    }
  }
}
