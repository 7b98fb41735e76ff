import QuartetJSON
import QuartetNetwork
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("The other servers of a board")
struct OtherServerTests {
  @Test("An address is written as a browser writes its origin")
  func spellings() {
    #expect(FailoverServer("B=HTTPS://Board.Example.org:443/")?.origin == "https://board.example.org")
    #expect(FailoverServer("B=https://board.example.org:8443")?.supplier == "b")
    #expect(FailoverServer("http://127.0.0.1:7413")?.isLoopback == true)
    #expect(FailoverServer("http://127.0.0.1.example.org")?.isLoopback == false)
  }

  @Test(
    "An address that could widen the page's policy is refused",
    arguments: [
      "board.example.org", "https://*.example.org", "https://a.example; script-src *", "https://a.example/board",
      "https://user@a.example", "https://a.example:0", "https://a.example:70000", "ftp://a.example", "",
      "https://...", "http://127.999.0.1", "http://127.1",
    ])
  func refused(text: String) { #expect(FailoverServer(text) == nil) }

  @Test("Only the pages of the named servers may call a server")
  func origins() async throws {
    let store = try await Quartet.ephemeral()
    defer { store.stop() }
    var settings = FHIRServer.Settings(address: .loopback(port: 0))
    let (named, foreign) = ("http://127.0.0.1:7413", "http://127.0.0.1:7414")
    settings.otherServers = [try #require(FailoverServer(named))]
    let server = FHIRServer(settings, client: store.client, status: { [:] }, log: { _ in })
    let caller = FHIRCaller(address: "\(try server.start())")
    defer { server.stop() }
    for (method, path) in [("OPTIONS", "Patient"), ("GET", "/board/queues"), ("GET", "Patient/none")] {
      let welcome = try await caller.send(method, path, nil, "origin: \(named)")
      #expect(welcome.status != 403 && welcome.headers["access-control-allow-origin"] == named)
      let refusal = try await caller.send(method, path, nil, "origin: \(foreign)")
      #expect(refusal.verdict == "403 foreign-origin" && refusal.headers["access-control-allow-origin"] == nil)
    }
    let policy = try await caller.send("GET", "/board").headers["content-security-policy"]
    #expect(policy?.contains("connect-src 'self' \(named);") == true)
  }
}
