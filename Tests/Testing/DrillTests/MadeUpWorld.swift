import QuartetBase
import QuartetCLI
import QuartetSimulator
import QuartetTestSupport
import Synchronization

@testable import QuartetDrill

/// Stands in for the simulator. Every third seed breaks a rule, if it has fault 7 and lasts 15 s. Only the defect
/// `forgetsVotes` is ever found.
@Sendable func madeUpWorld(_ options: SimulationOptions, onLine: @escaping (String) -> Void) -> SimulationReport {
  if options.tracing { for line in ["first", "second"] { onLine(line) } }
  let faults = [2, 7].filter { options.kept?.contains($0) ?? true }
  let isProne = options.defect == nil ? options.seed % 3 == 0 : options.defect == .forgetsVotes && options.seed % 5 == 4
  let breaks = isProne && faults.contains(7) && options.faultyTime >= .seconds(15)
  return SimulationReport(
    seed: options.seed, violation: breaks ? "a rule: it broke" : nil,
    virtualTime: .seconds(50 + Int64(options.seed) * 5), events: 100, acknowledgedWrites: 498 + Int(options.seed),
    answeredReads: 7, unknownOutcomes: 1,
    faults: [(FaultKind.crash, 2), (.pause, 1), (.partition, faults.count), (.reboot, 0), (.bitRot, 0)].map {
      .init(kind: $0, count: $1)
    },
    probes: [.init(probe: .hintUsed, count: options.seed == 2 ? 1 : 0)],
    injections: faults.map {
      .init(number: $0, at: .milliseconds(Int64($0) * 100), kinds: [], text: "fault of a kind")
    },
    fingerprint: Digest(of: [UInt8(options.seed)]))
}

func run(_ words: String...) async throws -> (exit: ExitCode, output: String) { try await run(words: words) }

/// Runs a command line with the made-up world.
func run(words: [String]) async throws -> (exit: ExitCode, output: String) {
  struct NoNode: Error {}
  return try await onThread {
    let output = Mutex<[UInt8]>([])
    let simulator = SimulatorEngine(
      defects: [.forgetsVotes, .acknowledgesBeforeDurable], executable: nil, run: madeUpWorld)
    let exit = CommandLineTool.run(
      words, engine: Engine(startNode: { _ in throw NoNode() }, simulate: simulator.simulate),
      console: Console(output: { bytes in output.withLock { $0 += bytes } }, errors: { _ in }))
    return (exit, String(decoding: output.withLock { $0 }, as: UTF8.self))
  }
}
