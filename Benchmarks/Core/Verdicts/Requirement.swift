import QuartetBase
public import QuartetJSON

/// One threshold of `--require`, such as `writes.p99<250ms`. It fails if its figure was not measured.
public struct Requirement: Hashable, Sendable {
  private enum MeasuredQuantity: Hashable {
    case percentile(Double)
    case gap
    case rate
    case failedCount
    case failedPercent
  }

  private enum Relation: String {
    case below = "<"
    case atMost = "<="
    case equal = "="
    case atLeast = ">="
    case above = ">"

    func holds(_ value: Double, _ limit: Double) -> Bool {
      switch self {
      case .below: value < limit
      case .atMost: value <= limit
      case .equal: value == limit
      case .atLeast: value >= limit
      case .above: value > limit
      }
    }
  }

  public struct Result: Hashable, Sendable, CustomStringConvertible {
    public let requirement: String
    public let measured: String
    public let holds: Bool

    public var description: String { "\(requirement) (measured: \(measured))" }

    public var json: JSONValue {
      ["requirement": .string(requirement), "measured": .string(measured), "holds": .bool(holds)]
    }
  }

  private let text: String
  private let kinds: [OperationKind]
  private let figure: MeasuredQuantity
  private let relation: Relation
  /// The value that the figure is compared with. For latencies and gaps it is in nanoseconds.
  private let limit: Double

  static func rate(atLeast limit: Double) -> Requirement {
    Requirement(
      text: "rate>=\(fixed(limit, 0))", kinds: OperationKind.allCases, figure: .rate, relation: .atLeast, limit: limit)
  }

  /// Adds the threshold `failed=0` for each kind of operation that has no threshold on failures. Latencies cover
  /// successes only, so without it a cluster could pass while refusing half of its load.
  static func completing(_ given: [Requirement]) -> [Requirement] {
    let limited: [OperationKind] = given.filter { [.failedCount, .failedPercent].contains($0.figure) }.flatMap(\.kinds)
    let others: [OperationKind] = OperationKind.allCases.filter { !limited.contains($0) }
    if others.isEmpty { return given }
    let text: String = limited.isEmpty ? "failed=0" : "failed=0 for other operations"
    return given + [Requirement(text: text, kinds: others, figure: .failedCount, relation: .equal, limit: 0)]
  }

  // MARK: Reading

  public static func list(_ text: String) throws(UsageError) -> [Requirement] {
    var list: [Requirement] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      list.append(try read(part.filter { !$0.isWhitespace }.lowercased()))
    }
    return list
  }

  private static func read(_ text: String) throws(UsageError) -> Requirement {
    let option: String = "--require '\(text)'"
    var name: Substring = text.prefix { !"<=>".contains($0) }
    let sign: Substring = text.dropFirst(name.count).prefix { "<=>".contains($0) }
    let value = String(text.dropFirst(name.count + sign.count))
    guard let relation = Relation(rawValue: sign == "==" ? "=" : String(sign)) else {
      throw UsageError("\(option) is not a comparison such as 'p99<250ms'. Put it in quotes for the shell")
    }
    let scope: Substring = name.prefix { $0 != "." }
    let scoped: [OperationKind]? = kinds(called: String(scope))
    if scoped != nil { name = name.dropFirst(scope.count + 1) }
    guard let figure = figure(called: name, isPercent: value.hasSuffix("%")), figure != .gap || scoped == nil else {
      throw UsageError("\(option) names an unknown figure: use p50, p99, max, gap, rate, failed, writes.p99 and so on")
    }
    return Requirement(
      text: text, kinds: scoped ?? OperationKind.allCases, figure: figure, relation: relation,
      limit: try limit(value, of: figure, option))
  }

  private static func kinds(called name: String) -> [OperationKind]? {
    switch name {
    case "reads": OperationKind.allCases.filter(\.isRead)
    case "writes": OperationKind.allCases.filter { !$0.isRead }
    default: OperationKind(name: name).map { [$0] }
    }
  }

  private static func figure(called name: Substring, isPercent: Bool) -> MeasuredQuantity? {
    switch name {
    case "max": return .percentile(100)
    case "gap": return .gap
    case "rate": return .rate
    case "failed": return isPercent ? .failedPercent : .failedCount
    default:
      guard name.first == "p", let percent = Double(name.dropFirst()), (0...100).contains(percent) else { return nil }
      return .percentile(percent)
    }
  }

  private static func limit(_ value: String, of figure: MeasuredQuantity, _ option: String) throws(UsageError) -> Double
  {
    switch figure {
    case .percentile, .gap:
      return Double(try OptionValueParser.interval(option, value).nanoseconds)
    case .rate, .failedCount, .failedPercent:
      let unit: String = figure == .rate ? "/s" : "%"
      guard let number = OptionValueParser.decimal(String(value.dropLast(value.hasSuffix(unit) ? unit.count : 0))),
        number >= 0
      else { throw UsageError("\(option) needs a number as its limit") }
      return number
    }
  }

  // MARK: Judging

  var isAboutLatency: Bool { if case .percentile = figure { true } else { false } }
  var isAboutRate: Bool { figure == .rate }

  /// Checks the threshold against a run's measurements. If `latency` is given, it replaces the recorded latencies.
  func result(of recorder: Recorder, latency: [OperationKind: Histogram]? = nil) -> Result {
    guard let (value, shown) = measure(recorder, latency: latency ?? recorder.latency) else {
      return Result(requirement: text, measured: "unknown, as no such operation succeeded", holds: false)
    }
    return Result(requirement: text, measured: shown, holds: relation.holds(value, limit))
  }

  private func measure(_ recorder: Recorder, latency: [OperationKind: Histogram]) -> (Double, String)? {
    let successes: Histogram = kinds.compactMap { latency[$0] }.reduce(into: Histogram()) { $0.add($1) }
    let failed = Double(recorder.failed(among: kinds))
    switch figure {
    case .percentile(let percent):
      guard successes.count > 0 else { return nil }
      return (Double(successes.percentile(percent)), duration(successes.percentile(percent)))
    case .gap:
      let gap: Int64 = recorder.longestGap.length.nanoseconds
      return (Double(gap), duration(gap))
    case .rate:
      let rate: Double = Double(kinds.reduce(0) { $0 + (recorder.completed[$1] ?? 0) }) / recorder.window.length.seconds
      return (rate, "\(fixed(rate, 1))/s")
    case .failedCount:
      return (failed, grouped(failed))
    case .failedPercent:
      guard failed > 0 || successes.count > 0 else { return nil }
      let percent: Double = 100 * failed / (failed + Double(successes.count))
      return (percent, "\(fixed(percent, 3)) %")
    }
  }
}
