import Synchronization
import Testing

@testable import QuartetCLI

@Suite struct JournalTests {
  private func messages(_ body: (Console) -> Void) -> [String] {
    let written = Mutex<[UInt8]>([])
    withoutActuallyEscaping({ @Sendable (bytes: [UInt8]) in written.withLock { $0 += bytes } }) { errors in
      body(Console(isJournal: true, output: { _ in }, errors: errors))
    }
    return String(decoding: written.withLock { $0 }, as: UTF8.self).split(separator: "\n").map(String.init)
  }

  @Test(
    "Every line of an error that prevents a start has its priority",
    arguments: [["node"], ["node", "--oops"], ["serve", "--oops", "--json"], ["node", "--config", "/absent"]])
  func failedStart(_ words: [String]) {
    let lines = messages {
      _ = CommandLineTool.run(words, engine: Engine(startNode: { _ in throw CancellationError() }), console: $0)
    }
    #expect(!lines.isEmpty && lines.allSatisfy { $0.hasPrefix("<3>") }, "\(lines)")
  }

  @Test("A warning has its priority")
  func warning() { #expect(messages { $0.warn("late") } == ["<4>warning: late"]) }
}
