import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetOperating
import Synchronization

/// Warns, once, before a command binds a real cluster to the public development keys.
///
/// It watches the writes themselves, so no command can seal without it.
final class SealWarning: Sendable {
  private let invocation: Invocation
  private let isGiven = Atomic(false)

  /// Returns nil if there is nothing to warn of.
  init?(_ keys: IndexKeyFile, cluster: ClusterFile?, _ invocation: Invocation) {
    // Only `quartet dev` records its nodes' processes.
    guard keys.path == nil, cluster?.nodes.contains(where: { $0.pid != 0 }) != true else { return nil }
    self.invocation = invocation
  }

  func give(before command: CommandBody) {
    guard IndexKeys.areSealed(by: command), !isGiven.exchange(true, ordering: .relaxed) else { return }
    let message =
      "no --index-keys were given, so this command binds the cluster to the development index keys for ever. "
      + "Everybody knows them: store no real patients here, and see 'quartet help index-keys'"
    if invocation.isJSON {
      invocation.console.say(json: ["warning": "development-index-keys", "message": .string(message)])
    } else {
      invocation.console.clearProgress()
      invocation.console.say("warning: \(message)")
    }
  }
}
