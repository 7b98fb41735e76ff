import QuartetBase
import QuartetClientCore
import QuartetNetwork
import QuartetWire

extension QuartetClient {
  /// Waits until every keyspace has a leader. Calls do not need this, because each waits for its own keyspace.
  ///
  /// - Parameter timeout: nil waits until the task is cancelled.
  /// - Throws: `deadlineExceeded` with what is missing, or an error that waiting cannot fix, such as `unauthorised`.
  @_disfavoredOverload
  public func waitUntilReady(timeout: Duration? = nil) async throws(QuartetError) {
    let end: Moment? = timeout.map { Clock.now() + Interval($0) }
    var cause: String = "no node has answered"
    repeat {
      do throws(QuartetError) {
        let map = try await cluster(timeout: end.map { $0 - Clock.now() })
        let present: State = await state
        if present.isReady { return }
        let missing: [String] = map.keyspaces.map(\.name).filter { present.leaders[$0] == nil }
        cause =
          missing.isEmpty
          ? "the cluster is not bootstrapped" : "no leader of \(missing.joined(separator: ", ")) is known"
        try? await Task.sleep(for: .milliseconds(100))
      } catch {
        guard error.isRetryable else { throw error }
        if await state.nodes.isEmpty { cause = error.message }
      }
    } while end.map({ Clock.now() < $0 }) != false
    throw QuartetError(code: .deadlineExceeded, outcome: .notApplied, message: "the cluster is not ready: \(cause)")
  }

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
