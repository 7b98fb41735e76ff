import QuartetClient

func countCall(nodes: [String]) async throws -> Int {
  let quartet = try QuartetClient(nodes: nodes)  // such as ["127.0.0.1:7400", "127.0.0.1:7420", "127.0.0.1:7440"]
  let wales = quartet.keyspace(.wales)
  try await wales.put("on-call/bangor", "desk 7")
  for try await row in try await wales.allRows(prefix: "on-call/") { print(row.key, try row.string ?? "") }
  let calls = try await wales.update("calls", as: Int.self) { ($0 ?? 0) + 1 }.value
  await quartet.shutdown()
  return calls
}
