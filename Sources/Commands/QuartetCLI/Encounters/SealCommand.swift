import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet encounters seal`
enum SealCommand {
  static let command = DeskCommand(
    "seal", "Bind a new cluster to your index keys",
    discussion: """
      Run it before the first patient is stored. From then on a command or service with other keys, or with none, is \
      refused. It cannot be undone. Running it again changes nothing. See 'quartet help index-keys'.
      """,
    options: DeskWords.reading,
    examples: [.init("quartet encounters seal --index-keys index-keys.json", "Once, after 'quartet cluster init'.")],
    work: { try await run($0) })

  private static func run(_ desk: EncounterDesk) async throws -> ExitCode {
    guard desk.indexKeys.path != nil else {
      throw CommandFailure.usage("--index-keys FILE is needed; see 'quartet help index-keys'")
    }
    let sealed = try await desk.store.sealIndexKeys(timeout: try desk.invocation.timeout())
    if desk.invocation.isJSON {
      desk.console.json(["newly_sealed": .array(sealed.map { .string("\($0)") })])
    } else {
      desk.console.line("All four nations \(sealed.isEmpty ? "were already" : "are now") bound to these index keys.")
    }
    return .ok
  }
}
