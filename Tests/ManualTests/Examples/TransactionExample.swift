import QuartetClient

/// Moves a dispatcher between two stations, or changes nothing.
func moveDispatcher(from one: String, to other: String, in wales: Keyspace) async throws {
  try await wales.transact { draft in
    guard let left = try await draft.get(one, as: Int.self), left > 0 else { return }
    try draft.put(one, json: left - 1)
    try draft.put(other, json: (try await draft.get(other, as: Int.self) ?? 0) + 1)
  }
  try await wales.update("moves", as: Int.self) { ($0 ?? 0) + 1 }  // the same for one key
}
