import CQuartetLinux
import Glibc
import QuartetBase
import QuartetJSON
import QuartetRights
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetEncounters
@testable import QuartetServe

@Suite("What a server keeps to itself")
struct SecretTests {
  private let region = Region()

  @Test("A refusal is the same whether or not another caller has read the rows")
  func rowCache() async throws {
    let task = try await region.waitingTask()
    let rules = AccessRules(grants: ["a/token/desk": ["dispatch"], "a/token/audit": ["auditor"]])
    let server = region.freshStore
    // Fetch the cluster time first. A server does so once a minute, on behalf of whichever caller comes next.
    _ = try await server.clusterTime(of: .england)
    func refusal(of name: String) async throws -> EncounterError? {
      let pass = AuthenticatedCaller(caller: Caller(try #require(Principal(name))), rules: rules)
      let store = server.context.guarded(by: pass)
      return await #expect(throws: EncounterError.self) {
        try await store.perform(
          UpgradePriority(of: task, to: Priority(.england, "C1")!, reason: "x"), as: region.request)
      }
    }
    let before = try await refusal(of: "a/token/stranger")
    // The auditor reads the task, and is refused when it writes.
    _ = try await refusal(of: "a/token/audit")
    #expect(try await refusal(of: "a/token/stranger") == before)
  }

  @Test("A process that has read index keys leaves no core dump")
  func coreDump() async throws {
    let names = Nation.allCases.map(\.description) + ["demographics"]
    let keys = names.enumerated().map { JSONMember($1, .string(String(repeating: "0\($0)", count: 32))) }
    let directory = try TemporaryDirectory()
    let path = "\(directory.path)/keys.json"
    try LocalFiles.replace(path, with: JSONValue.object(keys).serialized())
    try #require(prctl5(PR_SET_DUMPABLE, 1, 0, 0, 0) == 0)
    _ = try await region.command("dispatch", "queues", "--index-keys", path)
    #expect(prctl5(PR_GET_DUMPABLE, 0, 0, 0, 0) == 0)
    #expect(!ChildProcess.ownEnvironment.isEmpty, "its children still get its environment")
  }
}
