import Foundation
import QuartetClient

/// Runs the service against the nodes that its arguments name, until SIGTERM. Without arguments, it tests itself.
@main
struct Main {
  static func main() async throws {
    let nodes = Array(CommandLine.arguments.dropFirst())
    guard !nodes.isEmpty else { return try await testInMemory() }

    let latencies = Latencies()
    let service = Task { try await serve(nodes: nodes, options: options(recordingIn: latencies)) }
    signal(SIGTERM, SIG_IGN)
    let termination = DispatchSource.makeSignalSource(signal: SIGTERM)
    termination.setEventHandler { @Sendable in service.cancel() }
    termination.resume()
    defer { termination.cancel() }
    try await service.value
    for (kind, counts) in latencies.counts.withLock({ $0 }) { log("latencies of \(kind): \(counts)") }
  }
}

func log(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }

/// Serves until the task is cancelled. After a restore it starts over, with a new client and an empty cache.
func serve(nodes: [String], options: QuartetClient.Options) async throws {
  while !Task.isCancelled {
    let quartet = try QuartetClient(nodes: nodes, options: options)
    var failure: (any Error)?
    do {
      try await work(with: quartet)
    } catch let error as QuartetError where error.code == .clusterReplaced {
      log("starting over: \(error.localizedDescription)")
    } catch {
      if !Task.isCancelled { failure = error }
    }
    await quartet.shutdown()
    if let failure { throw failure }
  }
}

private func work(with quartet: QuartetClient) async throws {
  try await quartet.waitUntilReady()
  let wales = quartet.keyspace(.wales)
  let starts = try await wales.update("report/starts", as: Int.self) { ($0 ?? 0) + 1 }.value
  log("ready, start number \(starts)")
  try await Rota(wales).run()
}
