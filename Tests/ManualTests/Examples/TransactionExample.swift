import QuartetClient

/// Adds one to a counter, and tries again if another writer was first.
func increment(_ key: String, in keyspace: Keyspace) async throws -> Int {
  while true {
    let row = try await keyspace.get(key).value
    let next = (try row?.json(as: Int.self) ?? 0) + 1
    let unchanged = Compare(key: key, relation: .equal, target: .modRevision(row?.modRevision ?? .zero))
    let swap = Transaction(compares: [unchanged], success: [try .put(key: key, json: next)])
    if try await keyspace.transaction(swap).value.succeeded { return next }
  }
}
