import QuartetBase
import QuartetNetwork
import QuartetTopology
import Testing

@testable import QuartetNode

@Suite("What a node warns of")
struct NodeWarningsTests {
  @Test("The memory of requests is warned of from half full on")
  func memory() {
    #expect(NodeWarnings.memory(of: "england", remembered: 499, max: 1_000) == nil)
    #expect(NodeWarnings.memory(of: "england", remembered: 500, max: 1_000)?.contains("'england' is 50 % full") == true)
    #expect(NodeWarnings.memory(of: "england", remembered: 2_499_999) == nil)
    #expect(NodeWarnings.memory(of: "england", remembered: 2_500_000) != nil)
  }

  @Test(
    "A certificate that lacks the node's HTTP address is warned of",
    arguments: [
      (["10.0.0.1"], "10.0.0.2:1", true), (["10.0.0.1"], "a.test:1", true), (["b.test"], "a.test:1", true),
      (["*.test"], "a.b.test:1", true), (["10.0.0.1"], "10.0.0.1:1", false), (["a.test"], "A.Test.:1", false),
      (["*.test"], "a.test:1", false), (["fd00::1"], "[FD00:0::1]:1", false), (["a.test"], "10.0.0.1:1", false),
      (["10.0.0.1"], "0.0.0.0:1", false), ([], "a.test:1", false),
    ] as [([String], String, Bool)])
  func certificate(certified: [String], http: String, warns: Bool) throws {
    #expect((Certificate.addressWarning(having: certified, lacks: try #require(HostAndPort(http))) != nil) == warns)
  }

  @Test("A node that hears nothing from most peers does not advise restarting them")
  func silentPeers() {
    #expect(NodeWarnings.silent(["a"], of: 2).map { $0.hasSuffix("restart it") } == [true])
    #expect(NodeWarnings.silent(["a", "b"], of: 4).map { $0.hasSuffix("restart it") } == [true, true])
    #expect(NodeWarnings.silent(["a", "b"], of: 2).map { $0.hasSuffix("peer port") } == [true, true])
  }

  @Test("Settings without TLS that list an address beyond loopback are warned of")
  func missingTLS() throws {
    func warning(_ host: String) throws -> String? {
      let own = "name = 'a'\nnation = 'wales'\nsupplier = 'A'\n"
      let table = "[[node]]\n\(own)client = '\(host):1'\npeer = '\(host):2'\nhttp = '\(host):3'"
      return NodeWarnings.missingTLS(try NodeConfiguration(parsing: "\(own)data = 'd'\n\(table)"))
    }
    #expect(try warning("192.0.2.1")?.contains("no [tls] table") == true)
    #expect(try warning("127.0.0.2") == nil)
  }

  @Test("Plaintext is warned of where others than this machine can reach it")
  func plaintext() throws {
    for text in ["127.0.0.1:7402", "127.8.0.9:7402", "[::1]:7402", "[::ffff:127.0.0.1]:7402"] {
      #expect(NodeWarnings.plaintext(try Address(parsing: text)) == nil, "\(text)")
    }
    for text in ["0.0.0.0:7402", "[::]:7402", "192.0.2.1:7402", "[::ffff:192.0.2.1]:7402"] {
      #expect(NodeWarnings.plaintext(try Address(parsing: text))?.contains(text) == true, "\(text)")
    }
  }
}
