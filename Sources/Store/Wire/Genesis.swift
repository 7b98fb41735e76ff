public import QuartetBase
public import QuartetRaft

/// What founds a cluster: written once, kept by every node for ever.
public struct Genesis: Hashable, Sendable {
  public var formatVersion: UInt16
  public var cluster: Identifier
  public var epoch: UInt32
  public var createdAt: WallTime
  public var featureLevel: UInt16
  /// The founders' addresses, by node name ascending.
  public var nodes: [ClusterMap.Node]
  /// Each group with its name and its configuration at index 1, ascending by group.
  public var groups: [Group]
  /// It is nil if the cluster began empty.
  package var restoration: Restoration? {
    didSet { formatVersion = restoration == nil ? Self.version : Self.restoredVersion }
  }
  /// The era in which the cluster begins. It is derived, so that older commands can read and make this record.
  package var era: UInt32 { featureLevel >= Versions.levelOfEras ? 1 : 0 }
  public struct Group: Hashable, Sendable {
    public var keyspace: String
    public var group: GroupID
    public var configuration: Configuration
    public init(keyspace: String, group: GroupID, configuration: Configuration) {
      self.keyspace = keyspace
      self.group = group
      self.configuration = configuration
    }
  }
  public init(
    formatVersion: UInt16 = 1, cluster: Identifier, epoch: UInt32, createdAt: WallTime, featureLevel: UInt16,
    nodes: [ClusterMap.Node], groups: [Group]
  ) {
    self.formatVersion = formatVersion
    self.cluster = cluster
    self.epoch = epoch
    self.createdAt = createdAt
    self.featureLevel = featureLevel
    self.nodes = nodes
    self.groups = groups
  }
}
