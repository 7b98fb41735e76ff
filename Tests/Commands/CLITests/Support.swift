import QuartetBase
import QuartetNetwork
import QuartetTestSupport
import Synchronization
import Testing

@testable import QuartetCLI

/// What a command printed.
final class Recorder: Sendable {
  private let printed = Mutex<(output: [UInt8], errors: [UInt8])>(([], []))

  var console: Console {
    Console(
      output: { bytes in self.printed.withLock { $0.output += bytes } },
      errors: { bytes in self.printed.withLock { $0.errors += bytes } })
  }

  var output: String { String(decoding: printed.withLock { $0.output }, as: UTF8.self) }
  var errors: String { String(decoding: printed.withLock { $0.errors }, as: UTF8.self) }
}

/// A program part that is not there.
struct NotHere: Error {}

extension Engine {
  /// Without `simulate`, that command would replace the process of the tests with another program.
  static let withoutNode = Engine(startNode: { _ in throw NotHere() }, simulate: { _ in throw NotHere() })
}

/// Runs the tool on a thread of its own, as its own main thread is one: it waits there for its tasks.
func run(_ words: String...) async throws -> (exit: ExitCode, output: String, errors: String) {
  try await run(words: words)
}

func run(words: [String]) async throws -> (exit: ExitCode, output: String, errors: String) {
  let recorder = Recorder()
  let exit = try await withCheckedThrowingContinuation { (waiter: CheckedContinuation<ExitCode, any Error>) in
    do {
      _ = try WorkerThread(name: "tool") {
        waiter.resume(returning: CommandLineTool.run(words, engine: .withoutNode, console: recorder.console))
      }
    } catch {
      waiter.resume(throwing: error)
    }
  }
  return (exit, recorder.output, recorder.errors)
}

/// Compares with a file beside the tests; with REWRITE=1 it writes the file instead.
func expectGolden(_ text: String, _ name: String, sourceLocation: SourceLocation = #_sourceLocation) throws {
  let golden = try ProjectFiles.golden(ProjectFiles.folder() + "/Golden/" + name, rewritingWith: text)
  #expect(text == golden, "run with REWRITE=1 if the change is meant", sourceLocation: sourceLocation)
}
