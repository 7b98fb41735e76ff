import QuartetBase
package import QuartetCLI
import QuartetSimulator

/// What `quartet simulate` runs its seeds with. Tests put a made-up world in the place of the simulator.
package struct SimulatorEngine: Sendable {
  var defects: [PlantedDefect]
  /// This program, which is started again for each job. Nil if everything runs in this process.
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
  /// The command that repeats this run and tells everything that happens.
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
  /// Stands for a rule where the process ended instead.
  static let crash = "crash"
}
