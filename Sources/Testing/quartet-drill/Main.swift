import Glibc
import QuartetCLI
import QuartetDrill
import QuartetSystem

@main
struct Main {
  static func main() {
    StandardDescriptors.reserve()
    guard let words = CommandLineTool.ownWords else {
      Console.standard.say("quartet-drill: a command-line argument is not valid UTF-8")
      exit(ExitCode.usage.number)
    }
    if words == [SimulationWorker.word] { exit(SimulationWorker.serve(.real)) }
    let engine = Engine(startNode: DrillNode.start, simulate: SimulatorEngine.real.simulate, hasDrills: true)
    exit(CommandLineTool.run(words, engine: engine).number)
  }
}
