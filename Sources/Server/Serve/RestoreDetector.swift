import QuartetBase
import QuartetClient
import QuartetLogging
import Synchronization

/// Detects that the cluster id has changed, as it does in a restore. The server then needs a restart.
///
/// The client library never switches to another cluster, because the restore may have undone what it has cached.
final class RestoreDetector: Sendable {
  static let message: String =
    "this server needs a restart: the cluster id has changed, as it does in a restore"

  private let client: QuartetClient
  private let hasChanged: Atomic<Bool> = Atomic(false)

  init(_ client: QuartetClient) { self.client = client }

  var problem: Problem? { hasChanged.load(ordering: .relaxed) ? .unavailable(Self.message) : nil }

  func keepWatching(log: @Sendable (LogLine) -> Void) async {
    while !Task.isCancelled {
      do throws(QuartetError) {
        _ = try await client.cluster(timeout: .seconds(1))
        if hasChanged.exchange(false, ordering: .relaxed) {
          log(LogLine(.info, "the original cluster is reachable again, so no restart is needed"))
        }
      } catch {
        if error.code == .clusterReplaced, !hasChanged.exchange(true, ordering: .relaxed) {
          log(LogLine(.error, Self.message))
        }
      }
      try? await Task.sleep(for: .seconds(1))
    }
  }
}
