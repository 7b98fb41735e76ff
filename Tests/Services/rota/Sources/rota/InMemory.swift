import QuartetClient
import QuartetTesting

/// Runs the service's own code without a node.
func testInMemory() async throws {
  let wales = MemoryKeyspace("wales")
  let reports = try await wales.startWatch("report/total")
  let service = Task { try await Rota(wales).run() }
  defer { service.cancel() }

  try await wales.put("stations/bangor", json: 4)
  try await wales.put("stations/cwmbran", json: 7)
  for try await update in reports {
    if try update.changes.last?.item.json(as: Report.self)?.dispatchers == 11 { break }
  }
  log("rota: the report in memory has all stations")
}
