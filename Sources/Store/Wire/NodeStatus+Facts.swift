package import QuartetBase
import QuartetModel

extension NodeStatus {
  /// What protocol 3 adds to a node's status, so that programs need not read its sentences.
  package struct Facts: Hashable, Sendable {
    package var isDiskFull = false
    /// How long the free space lasts. It is nil if the node cannot tell, or if it lasts for more than a year.
    package var diskFullIn: Interval?
    /// The node is blank, and a member of an existing cluster has refused it.
    package var isRefusedByCluster = false
    /// The node has TLS, and no grant limits what a certificate may do.
    package var lacksGrants = false
    /// The requests that were refused for lack of rights since the start.
    package var refusals: UInt64 = 0
    /// The control rows about nodes, goals, the level, suppliers and drills, as the node knows them.
    package var rows = ControlCopy()
    package var replicas: [ReplicaFacts] = []
    package var tlsFailures: [TLSFailure] = []
    /// It is nil if the node writes no backups.
    package var backup: BackupStatus?
    /// The restored states that a blank node has found in its data directory, ascending by name.
    package var restored: [Restoration.Start] = []
    /// Who uses how much. It is nil from a node of protocol 3.
    package var callers: [CallerUse]?
    /// Only callers of protocol 5 that may see credentials get it, and only from a node with TLS.
    package var certificates: CertificateReport?

    package init() {}
  }

  package struct ReplicaFacts: Hashable, Sendable {
    package var group: GroupID
    package var serves: Bool
    /// It knows that it lost acknowledged entries. Such a replica never does without voters that are silent.
    package var hasLostEntries: Bool
    /// The index of the newest configuration that it knows to be committed. Zero if the node does not tell.
    package var configurationIndex: UInt64
    /// At a leader, the followers that have answered in its term.
    package var heard: [String]

    package init(group: GroupID, serves: Bool, hasLostEntries: Bool, configurationIndex: UInt64, heard: [String]) {
      self.group = group
      self.serves = serves
      self.hasLostEntries = hasLostEntries
      self.configurationIndex = configurationIndex
      self.heard = heard
    }
  }

  /// TLS failed when this node last dialled a peer. ``Peer/refusal`` has the words.
  package struct TLSFailure: Hashable, Sendable {
    package enum Cause: UInt8, Hashable, Sendable, CaseIterable {
      case other
      /// The peer's own key is revoked.
      case revokedKey
      /// The authority of the peer's supplier is revoked.
      case revokedAuthority
    }

    package var node: String
    package var cause: Cause

    package init(node: String, cause: Cause) {
      self.node = node
      self.cause = cause
    }
  }
}

extension ClientReply {
  /// The same reply for a client of protocol 2, which knows no facts and no stamps.
  package var forProtocol2: ClientReply {
    var reply = forProtocol3
    switch reply.body {
    case .status(var status):
      status.detail?.facts = nil
      reply.body = .status(status)
    case .read(var result):
      switch result.value {
      case .history(let items, let more):
        result.value = .history(
          items.map { HistoryItem(item: $0.item.withoutLease, isDeletion: $0.isDeletion) }, more: more)
      case .range(let found): result.value = .range(found.withoutLeases)
      case .outcome(.applied(let revision, let succeeded, let logTime, let bytes)):
        result.value = .outcome(
          .applied(
            revision: revision, succeeded: succeeded, logTime: logTime, result: CommandResult.withoutLeases(bytes)))
      case .outcome(.notRemembered): break
      }
      reply.body = .read(result)
    case .applied(let bytes, let logTime):
      reply.body = .applied(result: CommandResult.withoutLeases(bytes), logTime: logTime)
    case .failed(var failure):
      failure.isUndone = false
      reply.body = .failed(failure)
    default: break
    }
    return reply
  }
}

/// Disk full (1), refused by a cluster (1), control rows, replicas (a list), failures of TLS (a list), lacks
/// grants (1), refusals (8), has a forecast (1), time until the disk is full (8, if it has), writes
/// backups (1), their status (if it does), restored states (a list).
extension NodeStatus.Facts: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.bool(isDiskFull)
    writer.bool(isRefusedByCluster)
    rows.write(to: &writer)
    writer.list(replicas)
    writer.list(tlsFailures)
    writer.bool(lacksGrants)
    writer.u64(refusals)
    writer.bool(diskFullIn != nil)
    if let diskFullIn { writer.interval(diskFullIn) }
    writer.bool(backup != nil)
    backup?.write(to: &writer)
    writer.list(restored)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    isDiskFull = try reader.bool("facts' full disk")
    isRefusedByCluster = try reader.bool("facts' refusal by a cluster")
    rows = try ControlCopy(from: &reader)
    replicas = try reader.list("facts' replicas", limit: Bounds.groupsMax, each: 18)
    tlsFailures = try reader.list("facts' failures of TLS", limit: Bounds.nodesMax, each: 5)
    lacksGrants = try reader.bool("facts' lack of grants")
    refusals = try reader.counter("facts' refusals")
    if try reader.bool("facts' forecast") { diskFullIn = try reader.interval("facts' time until the disk is full") }
    if try reader.bool("facts' backups") { backup = try BackupStatus(from: &reader) }
    restored = try reader.list("facts' restored states", limit: Bounds.groupsMax, each: 52)
  }
}

/// Group (4), serves (1), lost entries (1), index of the configuration (8), followers that were heard (names).
extension NodeStatus.ReplicaFacts: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.u32(group.rawValue)
    writer.bool(serves)
    writer.bool(hasLostEntries)
    writer.u64(configurationIndex)
    writer.names(heard)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    group = try reader.group("facts' group")
    serves = try reader.bool("facts' service")
    hasLostEntries = try reader.bool("facts' lost entries")
    configurationIndex = try reader.counter("facts' index of the configuration")
    heard = try reader.names("facts' followers", limit: Limits.membersMax)
  }
}

/// Node, cause (1).
extension NodeStatus.TLSFailure: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(node)
    writer.u8(cause.rawValue)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    node = try reader.name("TLS failure's node")
    guard let cause = Cause(rawValue: try reader.u8("TLS failure's cause")) else {
      throw .invalid(field: "TLS failure's cause")
    }
    self.cause = cause
  }
}
