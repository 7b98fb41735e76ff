public import QuartetTopology

/// What the executable hands in: the parts of the program that this library does not depend on, so that its tests need
/// neither a node nor the simulator.
public struct Engine: Sendable {
  /// Starts a node; throws what keeps it from starting.
  public var startNode: @Sendable (NodeConfiguration) throws -> RunningNode
  /// Carries out `quartet simulate`. Nil if ``DrillProgram`` must take over.
  public var simulate: (@Sendable (Invocation) throws -> ExitCode)?
  /// Nil in programs that do without data directories.
  public var aside: AsideEngine?
  /// Whether its nodes can be told to lose power and to have failing disks.
  public var hasDrills: Bool

  public init(
    startNode: @escaping @Sendable (NodeConfiguration) throws -> RunningNode,
    simulate: (@Sendable (Invocation) throws -> ExitCode)? = nil, aside: AsideEngine? = nil, hasDrills: Bool = false
  ) {
    self.startNode = startNode
    self.simulate = simulate
    self.aside = aside
    self.hasDrills = hasDrills
  }

  /// Refuses what only ``DrillProgram`` can do.
  func allowDrill(_ what: String?) throws(CommandFailure) {
    guard let what, !hasDrills else { return }
    throw .usage("\(what) is only for fault drills: run '\(DrillProgram.name)' with the same arguments")
  }
}

/// A node of this process.
public struct RunningNode: Sendable {
  /// Asks for a graceful stop and returns at once.
  public var stop: @Sendable () -> Void
  /// Waits until it has stopped; says why when that was not asked for.
  public var wait: @Sendable () -> String?
  /// Takes the log level from the settings that the argument reads.
  public var reloadLogLevel: @Sendable (() throws -> NodeConfiguration) -> Void

  public init(
    stop: @escaping @Sendable () -> Void, wait: @escaping @Sendable () -> String?,
    reloadLogLevel: @escaping @Sendable (() throws -> NodeConfiguration) -> Void = { _ in }
  ) {
    self.reloadLogLevel = reloadLogLevel
    self.stop = stop
    self.wait = wait
  }
}
