import QuartetClientCore

extension QuartetClient {
  /// What a client can reach at present. See ``QuartetClient/state``.
  ///
  /// ```swift
  /// let canServeWales = await quartet.state.leaders["wales"] != nil
  /// ```
  public struct State: Hashable, Sendable {
    /// Whether every keyspace has a leader. It does not show whether the client's roles allow a call.
    public let isReady: Bool
    /// The names of the connected nodes that answer, sorted. A new client connects to further nodes over some seconds.
    public let nodes: [String]
    /// The name of each keyspace's leader. A keyspace is missing if none of `nodes` knows its leader.
    public let leaders: [String: String]
    /// Whether calls fail with ``QuartetError/Code/clusterReplaced``.
    public let isClusterReplaced: Bool

    init(_ view: ClientView) {
      isReady = !view.keyspaces.isEmpty && view.keyspaces.allSatisfy { view.leaders[$0] != nil }
      nodes = view.responsiveNodes
      leaders = view.leaders
      isClusterReplaced = view.isClusterReplaced
    }
  }
}
