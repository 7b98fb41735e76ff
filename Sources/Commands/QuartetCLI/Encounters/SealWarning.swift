import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetOperating
import QuartetWire
import Synchronization

/// Warns, once, before a command binds a cluster without TLS to the publicly known development keys.
///
/// The first operation in a keyspace stores a fingerprint of its index keys (the seal), and other keys are refused from
/// then on. That write itself triggers the warning, so no command can bypass it.
final class SealWarning: RequestPermissions {
  private let invocation: Invocation
  private let isGiven = Atomic(false)

  /// Returns nil if no warning is needed: keys were named, or the cluster is a development cluster.
  init?(_ keys: IndexKeyFile, cluster: ClusterFile?, _ invocation: Invocation) {
    // Process ids in the cluster file identify a development cluster, since only `quartet dev` records them.
    guard !keys.isNamed, cluster?.nodes.contains(where: { $0.pid != 0 }) != true else { return nil }
    self.invocation = invocation
  }

  var principal: Principal? { nil }

  func require(_ query: ReadRequest.Query, in keyspace: String) {}

  func admit(_ command: CommandBody, in keyspace: String, options: WriteOptions) -> WriteOptions {
    guard IndexKeys.areSealed(by: command), !isGiven.exchange(true, ordering: .relaxed) else { return options }
    let message =
      "no --index-keys were given, so this command binds the cluster to the development index keys for ever. "
      + "Those keys are public: store no real patients here, and see 'quartet help index-keys'"
    invocation.console.warn(message, code: "development-index-keys")
    return options
  }
}
