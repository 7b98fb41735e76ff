import QuartetBase
import Glibc
import Testing

@testable import QuartetServerSupport

extension ClusterScenarios {
  /// The simulator as people start it: what a seed gives depends on nothing but the seed.
  @Suite("quartet simulate", .serialized)
  struct Simulate {
    /// What a run printed, and how it ended.
    private func run(_ words: String...) async throws -> (code: Int32, output: String) {
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let process = try start(words, in: directory)
      defer { process.destroy() }
      let code = try await process.end()
      return (code, LabFiles.text(of: directory + "/output"))
    }

    private func start(_ words: [String], in directory: String) throws -> LabProcess {
      let program = try #require(Lab.binary)
      return try LabProcess([program, "simulate"] + words, output: directory + "/output", errors: directory + "/errors")
    }

    @Test("Two processes tell the same seed in the same bytes")
    func trace() async throws {
      let first = try await run("--seed", "7", "--until", "8s", "--trace")
      let second = try await run("--seed", "7", "--until", "8s", "--trace")
      let told = { (output: String) in output.split(separator: "\n").filter { $0.hasPrefix("[") } }
      #expect(told(first.output).count > 1_000)
      #expect(told(first.output) == told(second.output))
      #expect(first.code == 0)
    }

    @Test("Many processes find what one finds")
    func jobs() async throws {
      let seeds = Lab.isLong ? "1..8" : "1..3"
      async let alone = run("--seeds", seeds, "--defect", "forgetsVotes", "--json", "--jobs", "1")
      async let together = run("--seeds", seeds, "--defect", "forgetsVotes", "--json", "--jobs", "3")
      let (one, three) = try await (alone, together)
      // How long it took is the one thing that differs.
      let lines = { (output: String) in output.split(separator: "\n").filter { !$0.contains("elapsed_ms") } }
      #expect(one.code == 1 && three.code == 1)
      #expect(lines(one.output) == lines(three.output))
      #expect(one.output.contains("\"rule\": \"term and vote\""))
    }

    @Test("A seed that ends its process is a finding, and the others go on")
    func killed() async throws {
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let seeds = Lab.isLong ? 6 : 3
      let process = try start(["--seeds", "1..\(seeds)", "--jobs", "2"], in: directory)
      defer { process.destroy() }
      let children = "/proc/\(process.pid)/task/\(process.pid)/children"
      let victim = try await eventually("a child", every: .milliseconds(1)) {
        LabFiles.text(of: children).split(separator: " ").first.flatMap { Int32($0) }
      }
      kill(victim, SIGKILL)
      #expect(try await process.end() == 1)
      let output = LabFiles.text(of: directory + "/output")
      #expect(output.contains(": crash: the program was killed by signal 9 (SIGKILL)"))
      #expect(output.contains("\(seeds) seeds, "))
      #expect(output.contains("1 of \(seeds) seeds broke a rule: "))
    }

    @Test("Interrupted, it tells what it has found until then and leaves no process behind")
    func interrupted() async throws {
      let directory = try LabFiles.temporaryDirectory()
      defer { try? LabFiles.remove(directory) }
      let process = try start(["--seeds", "1..100000", "--jobs", "2"], in: directory)
      defer { process.destroy() }
      let children = try await eventually("two children") { () -> [Int32]? in
        let found = LabFiles.text(of: "/proc/\(process.pid)/task/\(process.pid)/children").split(separator: " ")
        return found.count == 2 ? found.compactMap { Int32($0) } : nil
      }
      process.signal(SIGINT)
      #expect(try await process.end() == 130)
      #expect(LabFiles.text(of: directory + "/output").contains("every rule held"))
      for child in children { #expect(kill(child, 0) != 0) }
    }
  }
}
