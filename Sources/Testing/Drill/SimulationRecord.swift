import QuartetBase
import Glibc
import QuartetCLI
import QuartetJSON
import QuartetSimulator
import QuartetSystem

/// Runs in a file, each written as it ends: what was interrupted goes on where it was.
///
/// The first line says whose runs they are; runs of two programs prove nothing together. Each other line is a run, with the
/// time that all had taken by then.
final class SimulationRecord {
  /// A night's runs are a few tens of megabytes.
  private static let bytesMax = 4 << 30

  private let path: String
  private let descriptor: Int32
  /// Of earlier, in the order in which they ended.
  let runs: [SimulationReport]
  /// Real time that these took.
  let elapsed: Interval

  /// - Parameter executable: the program that runs the seeds; nil: it is not a file.
  init(_ path: String, profile: SimulationProfile, defect: PlantedDefect?, executable: String?) throws {
    self.path = path
    let program = try executable.map { Digest(of: try LocalFiles.contents(of: $0, limit: Self.bytesMax)).short }
    let owner = JSONValue.object(present: [
      "program": program.map { .string($0) }, "profile": .string(profile.rawValue),
      "defect": defect.map { .string($0.rawValue) },
    ]).serialized(.compact)

    var bytes: [UInt8] = []
    do { bytes = try LocalFiles.contents(of: path, limit: Self.bytesMax) } catch {
      guard error.isMissing else { throw error }
    }
    // A line that was being written when the power went is run again.
    let whole = bytes.lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
    let lines = bytes[..<whole].split(separator: 0x0A)
    guard lines.isEmpty ? bytes.isEmpty : Array(lines[0]) == owner else {
      throw CommandFailure.usage("'\(path)' was not recorded with this program, profile and defect: name another file")
    }
    let found = lines.dropFirst().compactMap { try? JSONValue(parsing: Array($0)) }
    runs = found.compactMap(SimulationLine.run)
    elapsed = .milliseconds(found.last?["elapsed_ms"]?.int64 ?? 0)

    descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw FileProblem("write", path) }
    guard ftruncate(descriptor, off_t(whole)) == 0, lseek(descriptor, 0, SEEK_END) == whole else {
      throw FileProblem("write", path)
    }
    if lines.isEmpty { try add(owner) }
  }

  deinit { close(descriptor) }

  func add(_ run: SimulationReport, after elapsed: Interval) throws(FileProblem) {
    var run = run
    // Whoever looks into a fault repeats its seed.
    if run.violation == nil { run.injections = [] }
    guard case .object(let members) = SimulationLine.json(run) else { return }
    let time = JSONMember("elapsed_ms", .integer(elapsed.milliseconds))
    try add(JSONValue.object(members + [time]).serialized(.compact))
  }

  private func add(_ line: [UInt8]) throws(FileProblem) {
    let failure = LocalFiles.writeAll(line + [0x0A], to: descriptor)
    guard failure == 0 else { throw FileProblem("write", path, code: failure) }
  }
}
