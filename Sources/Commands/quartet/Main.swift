import Glibc
import QuartetCLI
import QuartetNode
import QuartetSystem

@main
struct Main {
  static func main() {
    StandardDescriptors.reserve()
    Allocator.respectAddressLimit()
    guard let words = CommandLineTool.ownWords else {
      Console.standard.fail("quartet: an argument is not UTF-8: give such keys with --hex-keys, and values with --file\n")
      exit(ExitCode.usage.number)
    }
    exit(CommandLineTool.run(words, engine: Engine(startNode: NodeEngine.start, aside: AsideAccess.engine)).number)
  }
}
