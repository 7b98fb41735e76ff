import QuartetBase
import Glibc
import QuartetSimulator
import QuartetSystem
import QuartetTestSupport
import Testing

@Suite struct DeterminismTests {
  private static let seed: UInt64 = 7
  private static let variable = "QUARTET_FINGERPRINT_FILE"

  private static func options(
    _ seed: UInt64, _ profile: SimulationProfile = .core, tracing: Bool = false
  ) -> SimulationOptions {
    SimulationOptions(seed: seed, profile: profile, faultyTime: .seconds(15), tracing: tracing)
  }

  @Test("a seed repeats itself, line by line", arguments: [1, 2, 7, 11] as [UInt64], [.core, .encounters] as [SimulationProfile])
  func repeats(seed: UInt64, profile: SimulationProfile) throws {
    let first = try World(Self.options(seed, profile, tracing: true)).run()
    let second = try World(Self.options(seed, profile, tracing: true)).run()
    let differing = zip(first.trace, second.trace).first { $0 != $1 }
    #expect(differing == nil)
    #expect(first == second)
    #expect(first.trace.count > 100)
  }

  @Test("looking on changes nothing")
  func tracing() throws {
    let seen = try World(Self.options(Self.seed, tracing: true)).run()
    let unseen = try World(Self.options(Self.seed)).run()
    #expect(seen.fingerprint == unseen.fingerprint)
  }

  @Test("other seeds give other worlds")
  func differs() throws {
    let prints = try (1...8).map { try World(Self.options($0)).run().fingerprint }
    #expect(Set(prints).count == prints.count)
  }

  /// Dictionaries and sets have another order in every process; whoever iterates one is found out here.
  @Test("a seed repeats itself in another process, to the last byte of its trace")
  func processes() throws {
    var trace = SHA256()
    var prints: [Digest] = []
    for profile in [SimulationProfile.core, .encounters] {
      let world = try World(Self.options(Self.seed, profile, tracing: true)) { trace.update(Array("\($0)\n".utf8)) }
      prints.append(world.run().fingerprint)
    }
    let own = "\(prints) \(trace.finish())"
    if let path = getenv(Self.variable) {
      // This is the other process.
      return try LocalFiles.replace(String(cString: path), with: Array(own.utf8))
    }
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let name = directory.path + "/fingerprint"
    #expect(try run(with: "\(Self.variable)=\(name)") == .exited(0))
    let other = try LocalFiles.text(of: name)
    #expect(other == own)
  }

  /// Runs this test in a process of its own; returns how it ended.
  private func run(with setting: String) throws -> ChildProcess.End {
    // The runner's own arguments say which test library and which bundle; the filter is put last.
    let given = CommandLine.arguments.dropFirst()
    var words: [String] = []
    var isSkipping = false
    for word in given {
      if isSkipping {
        isSkipping = false
        continue
      }
      if ["--filter", "--skip", "--xunit-output", "--event-stream-output-path"].contains(word) {
        isSkipping = true
        continue
      }
      words.append(word)
    }
    words += ["--filter", "DeterminismTests.processes"]
    return ChildProcess.wait(
      try ChildProcess.spawn(
        "/proc/self/exe", words, output: .null, errors: .descriptor(2),
        environment: [setting] + ChildProcess.ownEnvironment))
  }
}
