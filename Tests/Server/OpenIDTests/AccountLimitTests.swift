import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetServe

@Suite("One account cannot stop the others")
struct AccountLimitTests {
  @Test func rateLimiter() {
    let limiter = RateLimiter<String>(unitsPerSecond: 10)
    func reserve(_ key: String, atSecond second: Int64 = 0) -> Int64? {
      limiter.reserve(10, for: key, waitMax: .seconds(1), at: .zero + .seconds(second))?.milliseconds
    }
    #expect((0..<5).map { _ in reserve("a") } == [0, 0, 1_000, nil, nil])
    #expect([reserve("b"), reserve("a"), reserve("a", atSecond: 2)] == [0, nil, 0])
  }

  @Test("An account that has written too much is refused, and its colleague is not")
  func writeQuota() async throws {
    let fixture = try Fixture()
    let server = try fixture.server()
    let name = try #require(server.chain[0].name)
    let system = MemoryKeyspace("system")
    try await system.put("c/grant/a/service/serve", #"{"roles":["serve"]}"#)
    let verifier = OpenIDVerifier(fixture.settings, credentials: TLSCredentials(server, name: name))
    let callers = Authenticator(system: system, server: name.principal, openID: verifier)
    await callers.refresh()
    func write(_ bytes: Int, as subject: JSONValue) async throws {
      let now = Clock.wall().milliseconds / 1_000
      let session = try fixture.forgedSession(
        by: server, ["sub": subject, "iat": .integer(now), "exp": .integer(now + 600)])
      let pass = try callers.admit(
        HTTPRequest(method: .get, path: "/", headers: ["authorization": "Bearer \(session)"]))
      let keyspace = StoreContext(secrets: .development) { MemoryKeyspace("\($0)") }.guarded(by: pass).store(
        of: .england)
      try await keyspace.put("r/Task/1", Value([UInt8](repeating: 0, count: bytes)))
    }
    // The store refuses a value of this size, but it has used a minute of the quota by then.
    try? await write(16 << 20, as: "thief")
    let refusal = await #expect(throws: QuartetError.self) { try await write(1, as: "thief") }
    #expect(refusal?.code == .overloaded)
    try await write(1, as: "colleague")
  }
}
