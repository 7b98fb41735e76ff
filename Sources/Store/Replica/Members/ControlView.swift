public import QuartetBase
public import QuartetRights

/// What the control rows mean for a node's connections.
public struct ControlView: Hashable, Sendable {
  /// Another node that this one dials.
  public struct Peer: Hashable, Sendable {
    public var node: NodeID
    /// To be tried in turn: the one of its control row, and the one of this node's settings.
    public var addresses: [String]
  }

  /// By name.
  public var peers: [Peer] = []
  public var revocations = Revocations()
  /// The keys of the control rows that `revocations` come from.
  public var revokingRows: Set<Key> = []
  public var access = AccessRules()
  /// Another store has this node's name now.
  public var isReplaced = false

  public static let replacedText = "this node is refused because its store was replaced by another: stop it"
}
