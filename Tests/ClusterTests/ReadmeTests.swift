import QuartetBase
import QuartetModel
import QuartetClient
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("README")
struct ReadmeTests {
  @Test("The example in README is the file that this suite compiles, to the letter")
  func isCompiled() throws {
    let readme = try LocalFiles.text(of: ProjectFiles.root + "/README.md")
    let example = try LocalFiles.text(of: ProjectFiles.folder() + "/ReadmeExample.swift")
    #expect(readme.contains("```swift\n" + example + "```"))
  }

  @Test("The example does what it says, once", .timeLimit(.minutes(1)))
  func runs() async throws {
    let quartet = try await Quartet.ephemeral()
    defer { quartet.stop() }
    let first = try await write(Array("one".utf8), as: "n1", request: .random(), at: [quartet.address])
    let second = try await write(Array("two".utf8), as: "n1", request: .random(), at: [quartet.address])
    #expect(first > .zero)
    #expect(first == second)
  }
}
