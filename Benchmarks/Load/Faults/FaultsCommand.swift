import Glibc
import QuartetBenchmarking
import QuartetSystem

/// Implements `quartet-bench faults`. It checks for root and the required tools, and then runs each selected
/// combination of fault, supplier and system.
struct FaultsCommand {
  private static let setUpRetries = 3

  private let options: FaultOptions
  private let quartet: String
  private let directory: String

  init(_ options: FaultOptions) throws {
    guard geteuid() == 0 else { throw Problem("'faults' creates network namespaces, so it must run as root") }
    try Self.requireTools(for: options)
    self.options = options
    quartet = try LocalFiles.absolute(options.quartet ?? System.ownDirectory + "/quartet")
    if options.systems.contains(where: \.isQuartet), !Self.isProgram(quartet) {
      throw Problem("cannot find the executable \(quartet): build quartet, or give --quartet PROGRAM")
    }
    if let logs = options.logs { try LocalFiles.makeDirectory(logs) }
    directory = "\(try Run.dataRoot(at: options.data).path)/faults-\(getpid())"
    Children.all.beforeEnd(["rm", "-rf", "--", directory])
    if options.systems.contains(where: \.isQuartet) { BuildCheck.inspect(quartet) }
  }

  func run() async throws -> FaultReport {
    var report = FaultReport(options)
    let cases = options.cases
    for (number, subject) in zip(1..., cases) {
      let label = "run \(number) of \(cases.count), \(subject)"
      do {
        let run = try await measure(subject, number: number)
        report.runs.append(run)
        Reporter.keep(report)
        System.say("\(label): \(run.summary)")
      } catch {
        // Abort if the first run fails, since the rest would probably fail too. After a later failure, continue, so
        // that the results so far are kept.
        if report.runs.isEmpty || Children.all.isEnding { throw Problem("\(label): \(error)") }
        report.failures.append("\(label): \(error)")
        System.say("\(label): not measured: \(error)")
      }
    }
    return report
  }

  private func measure(_ subject: FaultCase, number: Int) async throws -> FaultReport.Run {
    for attempt in 0..<Self.setUpRetries {
      do {
        return try await measureOnce(subject, number: number, slack: 1 << attempt)
      } catch let error as FaultRun.MissedLeaderError {
        System.say("retrying run \(number): \(error)")
      }
    }
    return try await measureOnce(subject, number: number, slack: 1 << Self.setUpRetries)
  }

  private func measureOnce(_ subject: FaultCase, number: Int, slack: Int64) async throws -> FaultReport.Run {
    defer { removeTree(directory) }
    let name = "\(number)-\(subject.fault.rawValue)-\(subject.supplier.rawValue)-\(subject.system.rawValue)"
    let files = try FaultRunDirectories(data: directory, logs: options.logs.map { "\($0)/\(name)" })
    let run = FaultRun(subject: subject, options: options, quartet: quartet, files: files, slack: slack)
    return try await onItsOwnThread { try run.measure() }
  }

  private static func requireTools(for options: FaultOptions) throws {
    var tools: [(name: String, package: String)] = [("ip", "iproute2"), ("nft", "nftables"), ("nsenter", "util-linux")]
    if options.faults.contains(.slowDisk) || options.faults.contains(.goneAndSlowDisk) {
      tools.append(("strace", "strace"))
    }
    if !options.systems.allSatisfy(\.isQuartet) { tools.append(("etcd", "etcd-server")) }
    let searchPath = getenv("PATH").map { String(cString: $0).split(separator: ":") } ?? []
    let missing = tools.filter { tool in !searchPath.contains { isProgram("\($0)/\(tool.name)") } }
    guard missing.isEmpty else {
      let names = missing.map(\.name).joined(separator: ", ")
      let packages = missing.map(\.package).joined(separator: " ")
      throw Problem("'faults' needs \(names) on the PATH: apt install \(packages)")
    }
  }

  private static func isProgram(_ path: String) -> Bool { access(path, X_OK) == 0 && !LocalFiles.isDirectory(path) }
}
