import QuartetBase
import QuartetBenchmarking

extension RunOptions {
  init(_ words: [String], of command: BenchCommand = .run) throws {
    guard case .perform(_, let parsed) = try BenchCommand.parse([command.rawValue] + words) else {
      throw CancellationError()
    }
    try self.init(command, parsed)
  }
}

extension FaultOptions {
  init(_ words: [String]) throws {
    guard case .perform(_, let parsed) = try BenchCommand.parse(["faults"] + words) else { throw CancellationError() }
    try self.init(parsed)
  }
}

extension RunReport {
  /// Makes a report of one second of puts, at the options' rate or else 100 a second. Each put spends `waiting`
  /// milliseconds in the load generator, and `served` in the cluster.
  init(_ options: RunOptions, waiting: Int64 = 0, served: Int64 = 10, failing: Int = 0, count: Int? = nil) {
    var recorder = Recorder(Recorder.Window(start: .zero, end: .zero + .seconds(1)))
    for number in 0..<(count ?? Int(options.offeredRate ?? 100)) {
      let begun = Moment.zero + .milliseconds(waiting)
      recorder.record(
        .put, intended: .zero, begun: begun, end: begun + .milliseconds(served),
        failure: number < failing ? "overloaded" : nil, payload: 1)
    }
    self.init(options: options, connections: 4, recorder: recorder)
  }
}
