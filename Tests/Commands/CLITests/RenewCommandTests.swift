import QuartetBase
import QuartetNetwork
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite struct RenewCommandTests {
  private let directory: TemporaryDirectory
  private var pki: String { directory.path }
  private static let due = ["wales-1/node", "one/service", "two/service", "three/service"]

  init() async throws {
    directory = try TemporaryDirectory()
    try await cert("root --cluster encounters.example --out @")
    try await cert("authority a --root @")
    try await cert("node wales-1 --nation wales --authority @/a --address 10.1.3.2 --days 35")
    for name in ["one", "two", "three"] { try await cert("service \(name) --authority @/a --days 35") }
    try await cert("service fresh --authority @/a")
    try await cert("person j.jones --authority @/a --days 35")
  }

  /// `@` stands for the directory.
  @discardableResult
  private func cert(_ line: String, ends exit: ExitCode = .ok, sourceLocation: SourceLocation = #_sourceLocation)
    async throws -> String
  {
    let result = try await run(words: ["cert"] + line.replacing("@", with: pki).split(separator: " ").map(String.init))
    #expect(result.exit == exit, "\(line): \(result.output)\(result.errors)", sourceLocation: sourceLocation)
    return result.output + result.errors
  }

  private func certificate(_ name: String) throws -> Certificate { try Certificate.all(in: "\(pki)/a/\(name).pem")[0] }

  private func daysLeft(_ name: String) throws -> Int {
    Int((try certificate(name).validity.until.milliseconds - Clock.wall().milliseconds + 3_600_000) / 86_400_000)
  }

  @Test("What is due is renewed with its key and addresses, to end on different days")
  func due() async throws {
    let (node, fresh) = (try certificate("wales-1/node"), try certificate("fresh/service"))
    try LocalFiles.remove("\(pki)/a/wales-1/node.key")
    #expect(try await cert("renew @/a --offline --plan").contains("Would renew 4 of 6"))
    #expect(try daysLeft("wales-1/node") == 35)

    #expect(try await cert("renew @/a @/a/ --offline").contains("Renewed 4."))
    let days = try Self.due.map(daysLeft)
    #expect(Set(days).count == 4 && days.allSatisfy((91...110).contains))
    #expect(try certificate("wales-1/node").keyHash == node.keyHash)
    #expect(try certificate("wales-1/node").addresses == ["10.1.3.2"] && certificate("fresh/service").pem == fresh.pem)
    try await cert("show @/a/one/service.pem")
    #expect(try await cert("renew @/a --offline").contains("Renewed none"))
  }

  @Test("People are renewed only by name")
  func people() async throws {
    #expect(try await cert("renew @/a --offline").contains("--person j.jones") && daysLeft("j.jones/person") == 35)
    try await cert("renew @/a --offline --person j.jonse", ends: .usage)
    try await cert("renew @/a --offline --person J.Jones")
    #expect(try daysLeft("j.jones/person") >= 90)
  }

  @Test("A broken file does not stop the others, and nothing of a former authority's key is signed")
  func failures() async throws {
    try LocalFiles.replace("\(pki)/a/one/service.pem", with: Array("nothing".utf8))
    try await cert("authority a --root @ --new-key")
    try await cert("service two --authority @/a --days 35")
    let text = try await cert("renew @/a --offline", ends: .partly)
    #expect(text.contains("one/service.pem") && text.contains("did not sign it"))
    #expect(try daysLeft("two/service") >= 90 && daysLeft("three/service") == 35)
  }

  @Test("An authority that ends soon is named")
  func authority() async throws {
    try await cert("authority a --root @ --days 30")
    #expect(try await cert("renew @/a --offline", ends: .partly).contains("run 'quartet cert authority' first"))
    #expect(try daysLeft("one/service") == 35)
  }

  @Test("Without a cluster to ask, nothing is renewed")
  func noCluster() async throws {
    let result = try await run(words: ["cert", "renew", "\(pki)/a", "--cluster", "\(pki)/none.json"])
    #expect(try result.exit != .ok && result.errors.contains("--offline") && daysLeft("one/service") == 35)
  }
}
