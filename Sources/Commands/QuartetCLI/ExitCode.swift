/// What the tool tells the shell. Numbers are for ever; `quartet help exit-codes` documents them.
public struct ExitCode: Hashable, Sendable {
  public let number: Int32
  /// One line for the page.
  let meaning: String

  private init(_ number: Int32, _ meaning: String) {
    self.number = number
    self.meaning = meaning
  }

  public static let ok = ExitCode(0, "Done.")
  public static let no = ExitCode(
    1,
    "Negative result: the key does not exist, a transaction's compares failed, verify found a difference, or a "
      + "simulation violated an invariant.")
  public static let notApplied = ExitCode(2, "Refused: nothing was changed and nothing will be. Fix it, or retry.")
  public static let unknown = ExitCode(
    3,
    "A write was sent and its outcome is unknown. Check 'quartet kv outcome', or retry with the same --request-id.")
  public static let unavailable = ExitCode(
    4,
    "Timed out, no leader, overloaded, or too stale: nothing was changed. Try again. For 'cluster status': a keyspace "
      + "accepts no writes.")
  public static let usage = ExitCode(64, "Invalid command line.")
  public static let badData = ExitCode(65, "Invalid settings, topology, transaction or cluster file.")
  public static let unreachable = ExitCode(69, "No cluster was found, or none of its nodes is reachable.")
  public static let `internal` = ExitCode(70, "Internal error.")
  public static let storage = ExitCode(74, "A disk failure stopped a node or kept it from starting, or output could not be written.")
  public static let partly = ExitCode(75, "Partly done. Nothing is rolled back, and the message says what remains.")
  public static let interrupted = ExitCode(130, "Interrupted by Ctrl-C.")

  static let all = [
    ok, no, notApplied, unknown, unavailable, usage, badData, unreachable, `internal`, storage, partly, interrupted,
  ]
}
