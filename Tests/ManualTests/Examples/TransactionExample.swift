import QuartetClient

/// Gives a desk to a dispatcher, unless either is taken.
func seat(_ dispatcher: String, at desk: String, in keyspace: Keyspace) async throws -> Bool {
  let (deskKey, dispatcherKey) = ("desks/\(desk)", "dispatchers/\(dispatcher)")
  let seating = Transaction(
    compares: [deskKey, dispatcherKey].map { Compare(key: $0, relation: .equal, target: .version(0)) },
    success: [.put(key: deskKey, value: dispatcher), .put(key: dispatcherKey, value: desk)])
  return try await keyspace.transaction(seating).value.succeeded
}
