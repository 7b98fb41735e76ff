import QuartetBase
import QuartetBenchmarking
import QuartetClient
import QuartetNetwork
import QuartetWire

/// Injects the fault of `--kill` or `--fault-command` while the load runs.
struct FaultRunner: Sendable {
  let options: RunOptions
  let cluster: QuartetCluster
  let observer: QuartetClient
  let survey: ClusterInventory
  let servers: FHIRServers?

  /// Returns nil if the run has no fault, or was interrupted before it.
  func run(in window: Recorder.Window) async throws -> CausedFault? {
    guard options.hasFault else { return nil }
    try await Interruption.sleep(until: window.start + options.faultOffset)
    guard !Interruption.isRequested else { return nil }
    if let kind = options.kill { return await kill(kind, in: window) }
    guard let command = options.faultCommand else { return nil }

    let leaders: [String: String] = await leaders()
    async let effects: [String] = watch(until: window.end, leaders: leaders)
    var fault = CausedFault(.command(command), at: Clock.now() - window.start)
    System.say("running the fault command")
    fault.problem = try await FaultShellCommand(command).run(windowEnd: window.end)
    fault.end = Clock.now() - window.start
    fault.effects = try await effects
    return fault
  }

  private func kill(_ kind: KillKind, in window: Recorder.Window) async -> CausedFault {
    do {
      let victims: String = try await cluster.kill(kind, keyspace: QuartetCluster.keyspaces[0], observer)
      return CausedFault(.kill(victims: victims), at: Clock.now() - window.start)
    } catch {
      var fault = CausedFault(.kill(victims: "the \(kind)"), at: options.faultOffset)
      fault.problem = "nothing was killed: \(error)"
      return fault
    }
  }

  /// Monitors the cluster until `end`, and describes which servers stopped answering and which leaders changed. The
  /// fault command's exit code alone does not show that it affected this cluster.
  private func watch(until end: Moment, leaders before: [String: String]) async throws -> [String] {
    let members: [ClusterMap.Node] = survey.members.filter { !survey.unreachable.contains($0) }
    var lostServers: Set<String> = []
    var silent: Set<String> = []
    var moved: Set<String> = []
    repeat {
      try await Interruption.sleep(until: min(end, Clock.now() + .milliseconds(250)))
      let others: [String] = members.map(\.client).filter { !silent.contains($0) }
      silent.formUnion(await observer.unreachable(among: others, within: .seconds(1)))
      lostServers.formUnion(await servers?.unreachable().map(\.description) ?? [])
      moved.formUnion(await leaders().filter { before[$0.key] != nil && before[$0.key] != $0.value }.keys)
    } while Clock.now() < end && !Interruption.isRequested

    let lost: [String] = members.filter { silent.contains($0.client) }.map(\.nameWithSupplier) + lostServers.sorted()
    var effects: [String] = []
    if !lost.isEmpty { effects.append("\(lost.joined(separator: ", ")) stopped answering") }
    if !moved.isEmpty { effects.append("the leader changed in \(moved.sorted().joined(separator: ", "))") }
    if moved.isEmpty, !lost.isEmpty { effects.append("no change of leader") }
    return effects
  }

  /// Returns the leader of each keyspace that is known to have one.
  private func leaders() async -> [String: String] {
    let keyspaces: [ClusterMap.Keyspace] = (try? await observer.cluster(timeout: .seconds(1)))?.keyspaces ?? []
    return Dictionary(keyspaces.filter { !$0.leader.isEmpty }.map { ($0.name, $0.leader) }) { first, _ in first }
  }
}
