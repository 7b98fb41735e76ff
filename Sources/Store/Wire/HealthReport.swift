public import QuartetBase

/// What a node has measured of itself and of its peers. Each report replaces the sender's last one.
public struct HealthReport: Hashable, Sendable {
  /// The nodes that fail the sender's probes. The sender names itself if it reaches no other supplier.
  public var unreachable: [NodeID]
  /// The sender does not apply committed entries, or has just resigned because it could not replicate.
  public var isStalled: Bool
  /// The groups that the sender leads, and in which writes do not complete.
  public var blockedGroups: [GroupID]

  public init(unreachable: [NodeID] = [], isStalled: Bool = false, blockedGroups: [GroupID] = []) {
    self.unreachable = unreachable
    self.isStalled = isStalled
    self.blockedGroups = blockedGroups
  }
}

/// Unreachable nodes (names), stalled (1), blocked groups (a list, 4 each).
extension HealthReport: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.names(unreachable.map(\.name))
    writer.bool(isStalled)
    writer.count(blockedGroups.count)
    for group in blockedGroups { writer.u32(group.rawValue) }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    self.init()
    for _ in 0..<(try reader.count("unreachable nodes", limit: Bounds.nodesMax, each: 5)) {
      unreachable.append(try reader.node("unreachable node"))
    }
    isStalled = try reader.bool("stall")
    for _ in 0..<(try reader.count("blocked groups", limit: Bounds.groupsMax, each: 4)) {
      blockedGroups.append(try reader.group("blocked group"))
    }
  }
}
