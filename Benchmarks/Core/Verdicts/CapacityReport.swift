public import QuartetJSON

/// The state and result of `quartet-bench capacity`, which raises the load in steps to find the highest rate that the
/// cluster sustains.
///
/// The search ends at the first step that fails. That rate is not retried, because an intermittent failure still
/// counts.
public struct CapacityReport: Sendable {
  /// The fraction of the offered rate that a step must serve. Below it a backlog builds up, so the step fails even if
  /// it meets the other thresholds.
  private static let servedShare: Double = 0.9

  private let options: RunOptions
  public var steps: [RunReport] = []
  public var leftovers: Leftovers = Leftovers()
  public var isInterrupted: Bool = false

  public init(_ options: RunOptions) { self.options = options }

  /// The options of the next step, or nil if the search is over.
  public var nextStep: RunOptions? {
    guard !isInterrupted, steps.allSatisfy({ $0.verdict == .passed }) else { return nil }
    let limit: Double = options.upTo ?? .infinity
    if !steps.isEmpty, level(ofStep: steps.count - 1) >= limit - 1e-9 { return nil }

    var next: RunOptions = options
    let level: Double = min(level(ofStep: steps.count), limit)
    if options.isWinter { next.scale = level } else { next.rate = level }
    guard let rate = next.offeredRate, rate <= RunOptions.rateMax else { return nil }
    // Warm up only before the first step. Later steps are measured from their start, so that the results include how
    // the cluster reacts to the rise in load.
    if !steps.isEmpty { next.warmUp = 0 }
    next.seed &+= UInt64(steps.count)
    next.requirements.append(.rate(atLeast: (rate * Self.servedShare).rounded(.down)))
    return next
  }

  /// Returns a step's load: its `--scale` for the winter-weekend workload, and its `--rate` for the others.
  private func level(ofStep number: Int) -> Double {
    let first: Double = options.rate ?? options.scale
    if let step = options.step { return first + Double(number) * step }
    return first * Double(1 << (number / 2)) * (number % 2 == 0 ? 1 : 1.5)
  }

  private var lastGood: RunReport? { steps.last { $0.verdict == .passed } }
  private var firstBad: RunReport? { steps.first { $0.verdict == .failed } }

  public var verdict: Verdict {
    if isInterrupted { return .interrupted }
    if lastGood == nil || !leftovers.losses.isEmpty { return .failed }
    return leftovers.problems.isEmpty ? .passed : .incomplete
  }

  private var conclusion: String {
    let troubles: String = (leftovers.losses + leftovers.problems).map { " But \($0)." }.joined()
    let prefix: String = isInterrupted ? "INTERRUPTED. " : verdict == .failed ? "FAILED. " : ""
    let down: [String] = steps.first?.unreachable ?? []
    let circumstances: String =
      (options.isWinter && !options.isClinical ? " with plain keys in place of calls" : "")
      + (down.isEmpty ? "" : " without \(down.joined(separator: ", "))")
    guard let lastGood else { return "\(prefix)No step met the thresholds\(circumstances).\(troubles)" }
    let isLowerBound: Bool = firstBad == nil || firstBad?.generatorLimit != nil
    let belowPeak: String =
      isLowerBound ? " This does not show that it can handle the winter peak." : " That is less than the winter peak."
    let isBelowPeak: Bool = lastGood.peakMultiple.map { $0 < 1 } == true
    let caveat: String = isBelowPeak ? belowPeak : ""
    return
      "\(prefix)The cluster carried \(isLowerBound ? "at least " : "")\(lastGood.loadSummary)\(circumstances).\(caveat)\(troubles)"
  }

  private var notes: [String] {
    var notes: [String] = []
    if let lastGood {
      notes.append(
        "thresholds met at \(lastGood.loadSummary): \(lastGood.results.map(\.description).joined(separator: "; "))")
    }
    if let firstBad {
      notes.append("thresholds missed at \(firstBad.loadSummary): \(firstBad.shortfalls.joined(separator: "; "))")
      notes += firstBad.failureLines
      if lastGood == nil {
        notes.append("to find the cluster's capacity, lower \(options.isWinter ? "--scale" : "--rate")")
      }
    } else {
      notes.append("no step failed, so the limit was not found")
    }
    return notes + processorNotes + leftovers.lines
  }

  /// The step whose use of processors is reported: the first that failed, or else the last. It is nil unless the
  /// cluster's processes run on this machine.
  private var measuredStep: RunReport? { (firstBad ?? steps.last).flatMap { $0.server.isMeasured ? $0 : nil } }

  private var processorNotes: [String] {
    guard let step = measuredStep else { return [] }
    let cores: String = counted(step.machine.cores, "core")
    return [
      "at \(step.loadSummary), the busiest node or FHIR server used \(fixed(step.server.busiestProcessCores, 2)) of a core",
      "the cluster's processes and the load generator had to share this machine's \(cores), which were "
        + "\(fixed(step.machine.totalLoad * 100, 0)) % busy. In production, each node has a machine of its own",
    ]
  }

  /// The warnings of the first failed step, or else of the last step. The other steps would only repeat them with
  /// different figures.
  private var warnings: [String] { (firstBad ?? steps.last)?.warnings ?? [] }

  private var conditions: [String] {
    guard let first = steps.first else { return [] }
    return [first.systemSummary + ", steps of \(options.seconds) s"] + first.clusterLines
  }

  public var lines: [String] {
    var table = Columns(["offered", "served a second", "p50", "p99", "max", "failed", "result"])
    for step in steps {
      let latency: Histogram = step.recorder.allLatencies
      let times: [String] = [50, 99, 100].map { latency.text(atPercentile: $0) }
      table.add(
        [step.loadSummary, grouped(step.recorder.perSecond)] + times + ["\(step.recorder.failed())", "\(step.verdict)"])
    }
    return Array(
      [conditions, [""], table.lines, [""], notes, warnings.map { "warning: \($0)" }, ["", conclusion]].joined())
  }

  public var json: JSONValue {
    let members: [JSONMember] = [
      JSONMember("verdict", .string("\(verdict)")), JSONMember("conclusion", .string(conclusion)),
      JSONMember("last_good_rate", lastGood?.options.offeredRate.map { .decimal($0) } ?? .null),
      JSONMember("peak_multiple", lastGood?.peakMultiple.map { .decimal($0) } ?? .null),
      JSONMember("first_bad_rate", firstBad?.options.offeredRate.map { .decimal($0) } ?? .null),
      JSONMember("generator_limit", firstBad?.generatorLimit.map { .string($0.rawValue) } ?? .null),
      JSONMember("busiest_process_cores", measuredStep.map { .decimal($0.server.busiestProcessCores) } ?? .null),
      JSONMember("shared_machine", .bool(measuredStep != nil)),
      JSONMember("conditions", .strings(conditions)), JSONMember("notes", .strings(notes)),
      JSONMember("warnings", .strings(warnings)),
    ]
    return .object(members + leftovers.members + [JSONMember("steps", .array(steps.map(\.json)))])
  }
}
