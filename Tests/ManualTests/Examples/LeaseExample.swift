import QuartetClient

func takeDesk(in wales: Keyspace) async throws {
  let lease = try await wales.grantLease(.seconds(10))
  try await wales.put("desks/7", "on duty", lease: lease.id)  // deleted unless the lease is renewed in time
  try await lease.renew()
  try await lease.revoke()
}

func publishTotal(_ total: Int, in wales: some ChangeSource) async throws {
  try await wales.holdingLock("report/lock", timeToLive: .seconds(3), timeout: .seconds(30)) { lock in
    _ = try await wales.put("report/total", json: total, fence: lock.fence)
  }
}
