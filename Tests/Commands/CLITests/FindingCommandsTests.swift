import QuartetBase
import Testing

@testable import QuartetCLI

@Suite("Finding a command")
struct FindingCommandsTests {
  private func exists(_ command: String) -> Bool {
    if command.hasPrefix("-") { return CommandTree.root.optionsOfTree.contains { $0.name == command } }
    let words = command.split(separator: " ").filter { !$0.hasPrefix("--") }
    return CommandTree.root.descendant(at: words.map(String.init)) != nil
  }

  @Test("Every command of the first page stands under exactly one heading")
  func headings() {
    let listed = HelpHeading.all.flatMap(\.commands)
    #expect(listed.filter { !exists($0) } == [])
    #expect(listed.filter { !$0.contains(" ") }.sorted() == CommandTree.root.children.map(\.name).sorted())
  }

  @Test("A synonym is no command itself, and leads to commands that exist")
  func synonyms() {
    #expect(CommandSearch.synonyms.keys.filter { !$0.hasPrefix("-") && exists($0) } == [])
    #expect(CommandSearch.synonyms.values.joined().filter { !exists($0) } == [])
  }

  @Test("An option whose job another command does is refused with that command's name")
  func replacedOptions() async throws {
    for (line, commands) in CommandSearch.commandsForOptions {
      let result = try await run(words: line.split(separator: " ").map(String.init))
      #expect(result.exit == .usage && commands.allSatisfy { exists($0) && result.errors.contains("'quartet \($0)'") })
    }
  }

  @Test("A help page lists the options of drills only in the program that accepts them", arguments: [true, false])
  func drillOptions(hasDrills: Bool) {
    let page = HelpPage(path: ["dev"], spec: DevCommands.spec, hasDrills: hasDrills)
    #expect(page.text.contains("--power-loss-vfs") == hasDrills)
  }

  @Test(
    "A refusal names what to type instead",
    arguments: [("encounter dispatch ID --priority 1", "C3, HCP3, IFT3, C4"), ("cluster stop", "cluster upgrade")])
  func explanations(line: String, text: String) async throws {
    #expect(try await run(words: line.split(separator: " ").map(String.init)).errors.contains(text))
  }

  @Test(
    "A command that is sought in the wrong group is named, also by 'quartet help'",
    arguments: [
      ("dispatch send", "did you mean 'quartet encounter allocate' or 'quartet encounter dispatch'?"),
      ("encounter check", "did you mean 'quartet encounters check'?"),
      ("encounters open", "did you mean 'quartet encounter open'?"),
      ("backup restore", "did you mean 'quartet restore'? 'quartet backup' has create, list, verify, prune"),
      ("isolate", "did you mean 'quartet cluster isolate'?"),
      ("node replace", "did you mean 'quartet cluster replace'?"),
      ("CLUSTER", "did you mean 'cluster'?"),
      ("cert remove", "did you mean 'quartet cert revoke'?"),
      ("fhir delete", "'; there are import, export"),
      ("kv del a", "did you mean 'delete'?"),
      ("member list", "did you mean 'quartet cluster status'?"),
      ("member remove x", "did you mean 'quartet cluster remove'?"),
      ("snapshot save file", "did you mean 'quartet backup create'?"),
      ("kv set", "did you mean 'quartet kv put'?"),
    ])
  func wrongGroup(line: String, hint: String) async throws {
    let words = line.split(separator: " ").map(String.init)
    for words in [words, ["help"] + words] {
      let result = try await run(words: words)
      #expect(result.exit == .usage)
      #expect(result.errors.contains(hint))
    }
  }

  @Test("A name that many groups have gets the list of the group's own commands")
  func commonName() async throws {
    #expect(try await run("fhir", "list").errors.contains("; there are import, export"))
  }

  @Test("A surplus word that names no command is not repeated, because it may be a patient's data")
  func surplusWord() async throws {
    let result = try await run("version", "Smith")
    #expect(result.exit == .usage)
    #expect(!result.errors.contains("Smith"))
  }

  @Test("An option without its command is not offered as its own correction")
  func optionAlone() async throws {
    #expect(try await run("--man").errors.contains("that option belongs to 'quartet help'"))
  }

  @Test("--version is the command version, which says if the program is not fully optimised")
  func version() async throws {
    let text = try await run("--version").output
    #expect(text.hasPrefix("quartet \(Versions.program), "))
    #expect(text.contains("not fully optimised") == !Build.isOptimised)
    #expect(try await run("--version", "--json").output == run("version", "--json").output)
  }

  @Test("A mistyped topic of help is named")
  func topic() async throws {
    #expect(try await run("help", "exit-code").errors.contains("did you mean 'exit-codes'?"))
  }
}
