import Glibc
import QuartetCLI
import QuartetJSON
import QuartetSimulator

/// The other end of a ``SimulatorProcess``.
package enum SimulationWorker {
  /// What the program is started with instead of a command.
  package static let word = "simulation-worker"

  /// Answers requests until nobody asks any more.
  package static func serve(_ simulator: SimulatorEngine) -> Int32 {
    while let line = readLine() {
      guard let json = try? JSONValue(parsing: line), let request = SimulationLine.request(json) else { return 65 }
      let run: SimulationReport
      do {
        run = try simulator.run(request) { _ in }
      } catch {
        run = SimulationReport(seed: request.seed, violation: "start: \(error)")
      }
      Console.standard.jsonLine(SimulationLine.json(run))
    }
    return 0
  }
}
