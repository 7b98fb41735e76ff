import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetModel
import QuartetNetwork
import QuartetTesting
import Testing

@testable import QuartetServe

@Suite("A node's certificate at a FHIR server")
struct NodeCertificateTests {
  private func request(by path: String) throws -> HTTPRequest {
    var request = HTTPRequest(method: .get, path: "/")
    request.identity = TLSIdentity(
      name: try #require(TLSName(uri: "spiffe://a.encounters.example/\(path)")), keyHash: .zero, authorityHashes: [],
      expires: WallTime(milliseconds: .max), isAdministrator: false)
    return request
  }

  @Test("It is refused without grants, and with a grant to its whole supplier", arguments: [false, true])
  func refused(hasGrant: Bool) async throws {
    let system = MemoryKeyspace("system")
    if hasGrant { try await system.put("c/grant/a/", #"{"roles":["records"]}"#) }
    let callers = Authenticator(system: system, server: try #require(Principal("a/service/serve")))
    await callers.refresh()

    let node = try request(by: "node/england/england-1")
    let refusal = #expect(throws: Problem.self) { try callers.admit(node) }
    #expect(refusal?.status == .forbidden)
    try callers.requireAuthentication(of: node)
    _ = try callers.admit(try request(by: "service/desk"))
  }
}
