/// How a command ended. The raw value is its exit code.
public enum Verdict: Int32, Sendable {
  case passed = 0
  case failed = 1
  /// Something that was asked for could not be done, such as the fault or the clean-up.
  case incomplete = 69
  case interrupted = 130
}

/// A bottleneck in the load generator, which means that a run's figures may not reflect the cluster's capacity.
public enum GeneratorLimit: String, Sendable {
  case processor
  case clients
  case machine

  var explanation: String {
    switch self {
    case .processor:
      "the load generator was the bottleneck: it ran out of processor time. Use a faster machine, or several"
    case .clients:
      "the load generator was the bottleneck: operations waited for a free client, and were fast enough once sent. "
        + "Raise --clients"
    case .machine:
      "the load generator may have been the bottleneck: other processes used up its machine's CPU. "
        + "Run it on a machine of its own"
    }
  }
}

extension RunReport {
  private var requirements: [Requirement] { Requirement.completing(options.requirements) }

  public var results: [Requirement.Result] { requirements.map { $0.result(of: recorder) } }

  /// The reasons why the run failed, if any.
  var shortfalls: [String] {
    var reasons: [String] = results.filter { !$0.holds }.map(\.description)
    if recorder.total == 0 { reasons.append("no operation succeeded") }
    if check?.findings.isEmpty == false { reasons.append("the history check found a consistency violation") }
    return reasons + leftovers.losses
  }

  private var problems: [String] { [fault?.problem].compactMap(\.self) + leftovers.problems }

  public var verdict: Verdict {
    if isInterrupted { return .interrupted }
    if !shortfalls.isEmpty { return .failed }
    return problems.isEmpty ? .passed : .incomplete
  }

  /// Caveats that are appended to the conclusion of a passed run, for readers who skip the rest of the report.
  private var caveats: [String] {
    var caveats: [String] = faultDoubts
    if !options.requirements.contains(where: \.isAboutLatency) {
      caveats.append(
        "no latency threshold was set, and the slowest operation took \(recorder.allLatencies.text(atPercentile: 100))")
    }
    let missed: [String] = options.isWinter ? passLines.filter { $0.passed == false }.map(\.line) : []
    return missed.isEmpty
      ? caveats : caveats + ["the run missed the workload's goals: \(missed.joined(separator: "; "))"]
  }

  var faultDoubts: [String] { fault?.doubts(windowLength: recorder.window.length) ?? [] }

  var conclusion: String {
    let reasons: String = (shortfalls + problems).joined(separator: "; ")
    return switch verdict {
    case .passed:
      "Passed: " + results.map(\.description).joined(separator: "; ") + caveats.map { ". But \($0)" }.joined()
    case .failed: "FAILED: \(reasons)"
    case .incomplete: "INCOMPLETE: \(reasons)"
    case .interrupted: "INTERRUPTED: these are the figures so far" + (reasons.isEmpty ? "" : ". Not met: \(reasons)")
    }
  }

  /// Whether waiting in the load generator makes up a large part of the slowest operations' latency.
  var hasStartedLate: Bool {
    options.offeredRate != nil
      && recorder.lateness.percentile(99) > max(2_000_000, recorder.allLatencies.percentile(99) / 4)
  }

  /// The load generator's bottleneck, if it may explain a missed threshold. Nil if all thresholds were met.
  public var generatorLimit: GeneratorLimit? {
    guard !results.allSatisfy(\.holds) else { return nil }
    if machine.generatorLoad >= 0.85 { return .processor }
    if fault != nil { return nil }

    // Operations wait for a free client either because `--clients` is too low or because the cluster is slow. Blame
    // `--clients` only if the cluster passes two tests. First, its slowest response was much shorter than the wait for
    // a client, which rules out a stall. Second, it meets the thresholds once that wait is excluded.
    let isClusterFast: Bool =
      recorder.serviceTime.values.allSatisfy { $0.max < min(1_000_000_000, recorder.lateness.percentile(99) / 2) }
      && requirements.allSatisfy { $0.isAboutRate || $0.result(of: recorder, latency: recorder.serviceTime).holds }
    if hasStartedLate, isClusterFast { return .clients }
    return machine.totalLoad >= 0.85 ? .machine : nil
  }
}
