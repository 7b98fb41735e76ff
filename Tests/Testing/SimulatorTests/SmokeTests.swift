import QuartetBase
import QuartetSimulator
import QuartetTestSupport
import Testing

@Suite struct SmokeTests {
  @Test("no seed, and none that ever found something, breaks a promise")
  func smoke() async throws {
    let reports = try await Seeds.run(Seeds.smoke(.core, first: Seeds.smokeCount))
    for report in reports {
      guard let violation = report.violation else { continue }
      Issue.record("seed \(report.seed): \(violation)\nreplay: \(Seeds.replay(report.seed))")
    }
    tell(reports)
    guard !ChosenSeeds.exist else { return }
    expectEveryFault(reports)
    // A world in which hardly anything is written proves hardly anything.
    let idle = reports.filter { $0.acknowledgedWrites < 3 }
    #expect(idle.count * 100 <= reports.count, "idle: \(idle.map(\.seed))")
  }

  @Test("services at work on encounters keep every rule of the domain, whatever goes wrong below them")
  func encounters() async throws {
    let reports = try await Seeds.run(Seeds.smoke(.encounters, first: max(1, Seeds.smokeCount / 8)))
    for report in reports {
      guard let violation = report.violation else { continue }
      Issue.record("seed \(report.seed): \(violation)\nreplay: \(Seeds.replay(report.seed)) --profile encounters")
    }
    tell(reports)
    guard !ChosenSeeds.exist else { return }
    #expect(reports.allSatisfy { $0.acknowledgedWrites >= 20 })
  }

  @Test("nodes are replaced, removed and added while leaders die and changes are changed, and nothing is lost")
  func members() async throws {
    let reports = try await Seeds.run(Seeds.smoke(.members, first: max(1, Seeds.smokeCount / 4)))
    for report in reports {
      guard let violation = report.violation else { continue }
      Issue.record("seed \(report.seed): \(violation)\nreplay: \(Seeds.replay(report.seed)) --profile members")
    }
    guard !ChosenSeeds.exist else { return }
    let kinds: [FaultKind] = [
      .memberReplaced, .memberRemoved, .changeChanged, .changeInterrupted, .oldDiskStarted, .homeRulesChanged,
      .ruledNationCut,
    ]
    for kind in kinds {
      #expect(reports.contains { $0.faults.contains { $0.kind == kind && $0.count > 0 } }, "no \(kind) took effect")
    }
    let probes: [Probe] = [
      .splitBrain, .rivalPartitionedAgain, .rivalWithLongerCompactedLog, .eraOmitted, .servedBesideHungDisks,
      .killedAfterStamp, .killedAfterStampCommitted, .killedInEraCampaign, .killedBeforeEraCommitted,
    ]
    for probe in probes {
      #expect(reports.contains { $0.probes.contains { $0.probe == probe && $0.count > 0 } }, "\(probe) was never met")
    }
  }

  @Test("watchers get each change once, leases last their time, and fences hold, whatever goes wrong")
  func watches() async throws {
    for report in try await Seeds.run(Seeds.smoke(.watches, first: max(1, Seeds.smokeCount / 3))) {
      guard let violation = report.violation else { continue }
      Issue.record("seed \(report.seed): \(violation)\nreplay: \(Seeds.replay(report.seed)) --profile watches")
    }
  }

  private func expectEveryFault(_ reports: [SimulationReport]) {
    for (place, kind) in FaultKind.allCases.enumerated() where kind.occurs(in: .core) {
      let count = reports.reduce(0) { $0 + $1.faults[place].count }
      #expect(count > 0, "no \(kind.rawValue) took effect in \(reports.count) seeds")
    }
  }

  private func tell(_ reports: [SimulationReport]) {
    let writes = reports.map(\.acknowledgedWrites).sorted()
    let virtual = reports.reduce(0.0) { $0 + $1.virtualTime.seconds }
    let faults = FaultKind.allCases.enumerated().map { place, kind in
      "\(kind.rawValue) \(reports.reduce(0) { $0 + $1.faults[place].count })"
    }
    print(
      """
      \(reports.count) seeds, \(Int(virtual)) s of virtual time; acknowledged writes a seed: least \(writes[0]), \
      a tenth below \(writes[writes.count / 10]), half below \(writes[writes.count / 2]), most \(writes[writes.count - 1]); \
      reads \(reports.reduce(0) { $0 + $1.answeredReads }), unknown outcomes \(reports.reduce(0) { $0 + $1.unknownOutcomes })
      faults: \(faults.joined(separator: ", "))
      """)
  }
}
