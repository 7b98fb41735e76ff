import QuartetSimulator

/// How often something happened.
struct NamedCount {
  let name: String
  var count: Int
}

/// The counts of one run as people are shown them. What its profile can never meet is left out.
struct SeedCounts {
  var faults: [NamedCount]
  /// The rare situations, and what is planned like a fault and does no harm.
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
