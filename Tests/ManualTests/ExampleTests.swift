import QuartetClient
import QuartetEncounters
import QuartetModel
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("The manual's examples", .hangLimit)
struct ExampleTests {
  @Test(
    "A page shows the file that is compiled here",
    arguments: [
      ("Client", "Client/QuartetClient/README.md"),
      ("Client", "Client/QuartetClient/QuartetClient.docc/QuartetClient.md"),
      ("Encounters", "Health/Encounters/QuartetEncounters.docc/QuartetEncounters.md"),
    ])
  func isCompiled(example: String, page: String) throws {
    let source = try Page("Tests/ManualTests/Examples/\(example)Example.swift").text
    #expect(try Page("Sources/\(page)").text.contains("```swift\n" + source + "```"))
  }

  @Test(
    "Each block of Swift is part of a file that is compiled",
    arguments: ["README.md", "Sources/Client/QuartetClient/README.md"])
  func isExcerpt(page: String) throws {
    func unindented(_ text: some StringProtocol) -> String {
      text.split(separator: "\n").map { String($0.drop { $0 == " " }) }.joined(separator: "\n")
    }
    let folders = ["Tests/ManualTests/Examples", "Tests/Services/rota/Sources/rota"]
    let sources = try folders.flatMap { folder in
      try LocalFiles.names(in: "\(ProjectFiles.root)/\(folder)").map { unindented(try Page("\(folder)/\($0)").text) }
    }
    let blocks = try Page(page).text.split(separator: "```swift\n").dropFirst().map {
      unindented($0.split(separator: "```")[0])
    }
    // Lines of a manifest begin with a dot.
    let unknown = blocks.filter { block in !block.hasPrefix(".") && !sources.contains { $0.contains(block) } }
    #expect(!blocks.isEmpty && unknown == [])
  }

  @Test("Each block of the client's page is a whole file, but for its import")
  func isWhole() throws {
    func body(_ text: some StringProtocol) -> [Substring] {
      String(text).split(separator: "\n").filter { $0 != "import QuartetClient" }
    }
    let folder = "Tests/ManualTests/Examples"
    let files = try LocalFiles.names(in: "\(ProjectFiles.root)/\(folder)").map {
      body(try Page("\(folder)/\($0)").text)
    }
    let blocks = try Page("Sources/Client/QuartetClient/README.md").text.split(separator: "```swift\n").dropFirst(2)
    #expect(blocks.count > 5 && blocks.map { body($0.split(separator: "```")[0]) }.filter { !files.contains($0) } == [])
  }

  @Test("The client's page names all reserved prefixes")
  func reservedPrefixes() throws {
    let text = try Page("Sources/Client/QuartetClient/README.md").text
    #expect(ReservedPrefixes.all.filter { !text.contains("`\($0)`") } == [])
  }

  @Test("They run on a real node")
  func runs() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    #expect(try await firstSteps(nodes: [node.address], station: "Bangor")?.dispatchers == 4)
    #expect(try await firstCall(nodes: [node.address]).count == 1)

    #expect(try await [countCall(nodes: [node.address]), countCall(nodes: [node.address])] == [1, 2])

    let wales = node.keyspace("wales")
    try await takeDesk(in: wales)
    #expect(try await wales.get("desks/7").value == nil)
    for _ in 0..<2 { try await takeFromStock(for: 17, in: wales) }
    try await moveDispatcher(from: "stock", to: "spare", in: wales)
    try await publishTotal(5, in: wales)
    #expect(try await wales.get(["stock", "spare", "report/total"]).value.map { try $0?.string } == ["98", "1", "5"])
    #expect(try await leaseExpires())
  }
}
