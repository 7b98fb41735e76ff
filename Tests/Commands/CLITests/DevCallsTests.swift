import QuartetClient
import QuartetEncounters
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct DevCallsTests {
  @Test("Synthetic calls that fail say why", .hangLimit)
  func failure() async {
    let keyspace = MemoryKeyspace("england")
    keyspace.intercept { _ in .refused }
    let (said, saying) = AsyncStream<String>.makeStream()
    let console = Console(output: { _ in }, errors: { saying.yield(String(decoding: $0, as: UTF8.self)) })
    let calls = Task {
      await DevCalls(console: console).run(perMinute: 1, in: StoreContext(secrets: .development) { _ in keyspace })
    }
    let line = await said.first { _ in true }
    calls.cancel()
    await calls.value
    #expect(line?.hasPrefix("a synthetic call could not be completed: ") == true)
  }
}
