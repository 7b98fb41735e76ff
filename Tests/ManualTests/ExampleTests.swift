import QuartetClient
import QuartetEncounters
import QuartetTestSupport
import QuartetTesting
import Testing

@Suite("The manual's examples", .hangLimit)
struct ExampleTests {
  @Test(
    "A page shows the file that is compiled here",
    arguments: [
      ("Client", "Client/QuartetClient/README.md"), ("Transaction", "Client/QuartetClient/README.md"),
      ("Watch", "Client/QuartetClient/README.md"),
      ("Client", "Client/QuartetClient/QuartetClient.docc/QuartetClient.md"),
      ("Encounters", "Health/Encounters/QuartetEncounters.docc/QuartetEncounters.md"),
    ])
  func isCompiled(example: String, page: String) throws {
    let source = try Page("Tests/ManualTests/Examples/\(example)Example.swift").text
    #expect(try Page("Sources/\(page)").text.contains("```swift\n" + source + "```"))
  }

  @Test("They run on a real node")
  func runs() async throws {
    let node = try await Quartet.ephemeral()
    defer { node.stop() }
    #expect(try await firstSteps(nodes: [node.address], station: "Bangor")?.dispatchers == 4)
    #expect(try await firstCall(nodes: [node.address]).count == 1)

    let wales = node.keyspace("wales")
    async let counts = [increment("count", in: wales), increment("count", in: wales)]
    async let other = increment("count", in: wales)
    #expect(try await (counts + [other]).sorted() == [1, 2, 3])

    let (rows, sink) = AsyncStream.makeStream(of: KeyValue.self)
    let follower = Task { try await follow("count", in: wales) { sink.yield($0) } }
    defer { follower.cancel() }
    var shown = rows.makeAsyncIterator()
    #expect(try await shown.next()?.string == "3")
    try await wales.delete("count")
    #expect(try #require(await shown.next()).value == nil)
  }
}
