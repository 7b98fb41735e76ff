public import QuartetBase
public import QuartetRights

/// The part of the cluster metadata that governs a node's connections: which peers to dial, and which callers to
/// accept.
public struct ControlView: Hashable, Sendable {
  /// Another node that this one dials.
  public struct Peer: Hashable, Sendable {
    public var node: NodeID
    /// The addresses to try, in order: the one in the cluster metadata, then the one in this node's settings.
    public var addresses: [String]
  }

  /// The peers to dial, sorted by name.
  public var peers: [Peer] = []
  public var revocations = Revocations()
  /// The keys of the metadata rows that `revocations` was built from.
  public var revokingRows: Set<Key> = []
  public var access = AccessRules()
  /// Whether this node's name has been reassigned to another data directory.
  public var isReplaced = false

  public static let replacedText = "this node is refused because its data directory was replaced: stop the node"
}
