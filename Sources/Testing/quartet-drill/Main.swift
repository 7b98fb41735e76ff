import Glibc
import QuartetCLI

@main
struct Main {
  static func main() {
    guard let words = CommandLineTool.ownWords else {
      Console.standard.say("quartet-drill: a word is not UTF-8")
      exit(ExitCode.usage.number)
    }
    if words == [SimulationWorker.word] { exit(SimulationWorker.serve(SimulationEngine.simulator)) }
    let engine = Engine(startNode: DrillNode.start, simulator: SimulationEngine.simulator, hasDrills: true)
    exit(CommandLineTool.run(words, engine: engine).number)
  }
}
