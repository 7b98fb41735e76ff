import QuartetBase
package import QuartetCLI
import QuartetSimulator

/// Runs the seeds of `quartet simulate`. Tests replace the real simulator with a stub.
package struct SimulatorEngine: Sendable {
  var defects: [PlantedDefect]
  /// The program to launch for each worker process, or nil to run everything in this process.
  var executable: String?
  /// Runs one seed. The lines of its trace go to `onLine` as they come.
  var run: @Sendable (SimulationOptions, _ onLine: @escaping (String) -> Void) throws -> SimulationReport

  package static let real = SimulatorEngine(defects: PlantedDefect.allCases, executable: "/proc/self/exe") {
    try World($0, onLine: $1).run()
  }

  package func simulate(_ invocation: Invocation) throws -> ExitCode {
    let plan = try SimulationPlan(invocation)
    if case .listDefects = plan.work {
      for defect in defects { invocation.console.line(defect.rawValue) }
      return .ok
    }
    var session = try SimulationSession(invocation, self, plan)
    switch plan.work {
    case .listDefects: return .ok
    case .one(let request): return try session.one(request)
    case .many(let source): return try session.many(source)
    case .findDefects(let path): return try session.findDefects(path)
    }
  }
}

extension SimulationOptions {
  /// The command line that replays this run with a full trace.
  var replay: String {
    let standard = SimulationOptions(seed: seed)
    var words = ["quartet", "simulate", "--seed", "\(seed)"]
    if profile != standard.profile { words += ["--profile", profile.rawValue] }
    if let defect { words += ["--defect", defect.rawValue] }
    if let kept {
      words += ["--keep", kept.isEmpty ? "none" : kept.sorted().map(\.description).joined(separator: ",")]
    }
    let without = WeatherKind.allCases.filter(calmed.contains).map(\.rawValue)
    if !without.isEmpty { words += ["--without", without.joined(separator: ",")] }
    if variant > 0 { words += ["--variant", "\(variant)"] }
    if faultyTime != standard.faultyTime { words += ["--until", "\(faultyTime.milliseconds)ms"] }
    return (words + ["--trace"]).joined(separator: " ")
  }
}

extension SimulationReport {
  /// The name that is reported in place of a violated invariant when the simulator's process crashes.
  static let crash = "crash"
}
