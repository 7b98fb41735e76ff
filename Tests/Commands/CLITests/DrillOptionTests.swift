import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite("Options that only quartet-drill has")
struct DrillOptionTests {
  @Test("What asks for a drill ends a node's start with the name of the program that has drills")
  func drills() async throws {
    let directory = try TemporaryDirectory()
    let settings = """
      name = "england-1"
      nation = "england"
      supplier = "A"
      data = "\(directory.path)/data"

      """
    let drills = [
      ("", ["--power-loss-vfs"]), ("", ["--fault-file", "f"]), ("[storage]\npower-loss-vfs = true\n", []),
    ]
    for (more, words) in drills {
      let path = directory.path + "/node.conf"
      try LocalFiles.replace(path, with: Array((settings + more).utf8))
      let result = try await run(words: ["node", "--config", path] + words)
      #expect(result.errors.contains("quartet-drill"), "\(result.errors)")
    }
    let dev = try await run("dev", "--power-loss-vfs", "--data", directory.path)
    #expect(dev.errors.contains("quartet-drill"))
  }
}
