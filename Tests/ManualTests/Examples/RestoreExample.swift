import QuartetClient

/// Runs `work`. After a restore it starts over with a new client.
func serve(nodes: [String], work: (QuartetClient) async throws -> Void) async throws {
  while true {
    let quartet = try QuartetClient(nodes: nodes)
    var failure: (any Error)?
    do { try await work(quartet) } catch { failure = error }
    await quartet.shutdown()
    guard let failure else { return }
    guard (failure as? QuartetError)?.code == .clusterReplaced else { throw failure }
  }
}
