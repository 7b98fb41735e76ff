public import QuartetBase

extension NodeStatus {
  /// What protocol 2 adds to a node's status.
  public struct Detail: Hashable, Sendable {
    /// What an administrator should look at on this node, a plain sentence each.
    public var warnings: [String]
    /// One for each of ``NodeStatus/groups``, in the same order.
    public var groups: [GroupDetail]
    /// The highest feature level that the node's program can apply.
    public var featureLevel = Versions.featureLevel
    /// The revision of `system` as of which the node knows the control rows; zero while there are none.
    public var controlRevision = Revision.zero
    /// The nodes that belong to the cluster by these rows, or else by its settings.
    public var members: [ClusterMap.Node] = []
    /// nil from a node of protocol 2. ``NodeStatus/facts`` has them of any node.
    package var facts: Facts?
    /// Warnings beyond so many are not sent.
    static let warningsMax = 64

    public init(warnings: [String], groups: [GroupDetail]) {
      self.warnings = warnings
      self.groups = groups
    }
  }

  /// What protocol 2 adds to a replica's status.
  public struct GroupDetail: Hashable, Sendable {
    public var group: GroupID
    /// Why new data is refused now, as far as this replica knows; empty when it is taken.
    public var writeRefusal: String
    /// Requests in the keyspace's memory, of ``QuartetBase/Limits/rememberedRequestsMax`` at most.
    public var remembered: UInt64
    /// From the leader: how far a change of members is, and what it waits for. Empty when the members are as desired.
    public var change: String

    public init(group: GroupID, writeRefusal: String, remembered: UInt64, change: String = "") {
      self.change = change
      self.group = group
      self.writeRefusal = writeRefusal
      self.remembered = remembered
    }
  }

}

extension ClientReply {
  /// The same for a client of protocol 1, which knows fewer fields.
  public var forProtocol1: ClientReply {
    var reply = forProtocol2
    reply.header.time = nil
    switch reply.body {
    case .status(var status) where status.detail != nil:
      status.detail = nil
      reply.body = .status(status)
    case .read(let result) where result.staleness?.isByDate == true:
      // Such an age may be wrong by any amount, and protocol 1 cannot say so.
      let message = "the age of the state here is not certain, and no leader answered: use a newer client"
      reply.body = .failed(Failure(code: .tooStale, outcome: .notApplied, message: message))
    case .read(var result) where result.staleness?.isLeast == true:
      result.staleness?.isLeast = false
      reply.body = .read(result)
    default: break
    }
    return reply
  }
}

/// Warnings (a list of texts), groups (a list), feature level (2), revision of the control rows (8), members (a list).
extension NodeStatus.Detail: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.count(min(warnings.count, Self.warningsMax))
    for warning in warnings.prefix(Self.warningsMax) { writer.prose(warning) }
    writer.list(groups)
    writer.u16(featureLevel)
    writer.u64(controlRevision.rawValue)
    writer.list(members)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    warnings = []
    for _ in 0..<(try reader.count("status' warnings", limit: Self.warningsMax, each: 4)) {
      warnings.append(try reader.prose("status' warning"))
    }
    groups = try reader.list("status' details of groups", limit: Bounds.groupsMax, each: 20)
    featureLevel = try reader.u16("status' feature level")
    controlRevision = try reader.revision("status' revision of control rows")
    members = try reader.list("status' members", limit: Bounds.nodesMax, each: ClusterMap.Node.byteCountMin)
  }
}

/// Group (4), refusal, remembered requests (8), change of members.
extension NodeStatus.GroupDetail: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.u32(group.rawValue)
    writer.prose(writeRefusal)
    writer.u64(remembered)
    writer.prose(change)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    group = try reader.group("detail's group")
    writeRefusal = try reader.prose("detail's refusal of writes")
    remembered = try reader.counter("detail's remembered requests")
    change = try reader.prose("detail's change of members")
  }
}
