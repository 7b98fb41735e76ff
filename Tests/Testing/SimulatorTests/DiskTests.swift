import QuartetBase
import QuartetSimulator
import QuartetTestSupport
import Testing

/// The production stores over simulated disks. Worlds with SQLite in them come one after the other in a process, each
/// in the thread that runs it, so they have one of their own.
@Suite struct DiskTests {
  static func run(_ options: [SimulationOptions]) async throws -> [SimulationReport] {
    try await onThread { try options.map { try World($0).run() } }
  }

  @Test("no disk breaks a promise")
  func smoke() async throws {
    let reports = try await Self.run(Seeds.smoke(.disk, first: Seeds.diskSmokeCount))
    for report in reports {
      guard let violation = report.violation else { continue }
      Issue.record("seed \(report.seed): \(violation)\nreplay: \(Seeds.replay(report.seed)) --profile disk")
    }
    guard !ChosenSeeds.exist else { return }
    // What few seeds are sure to meet; the long run meets all.
    let sure: Set<FaultKind> = [
      .killed, .writeInterrupted, .unsyncedLost, .tornWrite, .reorderedWrites, .bitRot, .helix, .hungDisk, .failedSync,
    ]
    for (place, kind) in FaultKind.allCases.enumerated() where Seeds.isLong ? kind.occurs(in: .disk) : sure.contains(kind) {
      #expect(reports.contains { $0.faults[place].count > 0 }, "no \(kind.rawValue) took effect")
    }
  }

  @Test("a seed repeats itself on disks, line by line")
  func repeats() async throws {
    let options = SimulationOptions(seed: 2, profile: .disk, faultyTime: .seconds(10), tracing: true)
    let reports = try await Self.run([options, options])
    #expect(reports[0].trace.count > 100)
    #expect(reports[0] == reports[1])
  }
}
