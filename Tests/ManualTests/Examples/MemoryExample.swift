import QuartetClient
import QuartetTesting

func leaseExpires() async throws -> Bool {
  let wales = MemoryKeyspace("wales")
  try await wales.put("desks/7", "on duty", lease: wales.grantLease(.seconds(10)).id)
  wales.advance(by: .seconds(11))
  return try await wales.get("desks/7").value == nil
}
