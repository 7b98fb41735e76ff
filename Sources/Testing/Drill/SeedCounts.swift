import QuartetSimulator

/// The number of times that a named fault or situation occurred in a simulation.
struct NamedCount {
  let name: String
  var count: Int
}

/// The fault and coverage counts of one simulation, for display. Those that cannot occur in its profile are omitted.
struct SeedCounts {
  var faults: [NamedCount]
  /// Counts of rare situations that the run reached, and of harmless injected events such as leadership transfers.
  var probes: [NamedCount]
}

extension SeedCounts {
  init(_ run: SimulationReport, in profile: SimulationProfile) {
    func named(_ fault: SimulationReport.FaultCount) -> NamedCount {
      NamedCount(name: fault.kind.rawValue, count: fault.count)
    }
    faults = run.faults.filter { $0.kind.isFault && $0.kind.occurs(in: profile) }.map(named)
    probes =
      run.faults.filter { !$0.kind.isFault }.map(named)
      + run.probes.filter { $0.probe.occurs(in: profile) }.map { NamedCount(name: $0.probe.rawValue, count: $0.count) }
  }
}
