import QuartetClient

func takeDesk(in wales: Keyspace) async throws {
  let lease = try await wales.grantLease(.seconds(10))
  try await wales.put("desks/7", "on duty", lease: lease.id)  // deleted unless the lease is renewed in time
  try await lease.renew()
  try await lease.revoke()
}
