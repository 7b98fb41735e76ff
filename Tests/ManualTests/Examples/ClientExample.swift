import QuartetClient

struct Rota: Codable {
  var dispatchers: Int
}

func firstSteps(nodes: [String], station: String) async throws -> Rota? {
  let quartet = try QuartetClient(nodes: nodes)  // such as ["127.0.0.1:7400", "127.0.0.1:7420", "127.0.0.1:7440"]
  defer { quartet.close() }
  let wales = quartet.keyspace(.wales)

  try await wales.put("on-call", station)
  print(try await wales.get("on-call").string ?? "nobody")

  try await wales.put("rota/\(station)", json: Rota(dispatchers: 4))
  return try await wales.get("rota/\(station)", as: Rota.self).value
}
