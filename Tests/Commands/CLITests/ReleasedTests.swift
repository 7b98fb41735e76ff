import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetCLI

@Suite("What scripts may rely on")
struct ReleasedTests {
  @Test("Every command of the first commit that others use still takes each of its options")
  func options() throws {
    let folder = #filePath.split(separator: "/").dropLast().reduce("") { $0 + "/" + $1 }
    let text = String(decoding: try LocalFiles.contents(of: folder + "/Released.txt"), as: UTF8.self)
    let lines = text.split(separator: "\n").filter { !$0.hasPrefix("#") }
    #expect(lines.count > 70)
    var missing: [String] = []
    for line in lines {
      let words = line.split(separator: " ").map(String.init)
      var spec: CommandSpec? = CommandTree.root
      for word in words where !word.hasPrefix("--") { spec = spec?.children.first { $0.name == word } }
      guard let spec else {
        missing.append("\(line)")
        continue
      }
      for word in words where word.hasPrefix("--") {
        let name = word.hasSuffix("=") ? String(word.dropLast()) : word
        let option = spec.allOptions.first { $0.name == name }
        if option.map({ ($0.value != nil) == word.hasSuffix("=") }) != true { missing.append("\(spec.name) \(name)") }
      }
    }
    #expect(missing == [])
  }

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
