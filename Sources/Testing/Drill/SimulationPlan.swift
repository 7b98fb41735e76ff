import Glibc
import QuartetBase
import QuartetCLI
import QuartetNetwork
import QuartetSimulator

/// The parsed command line of `quartet simulate`.
struct SimulationPlan {
  enum SimulationMode {
    case one(SimulationOptions)
    case many(Seeds)
    case findDefects(path: String)
    case listDefects
  }

  /// A batch of seeds that are all run with the same options.
  struct Seeds {
    enum Source {
      case range(ClosedRange<UInt64>)
      /// Random seeds, until the deadline.
      case fresh(until: Moment)
    }
    var source: Source
    var profile: SimulationProfile
    var defect: PlantedDefect?
    /// The path of the file that records the finished runs (`--record`), if any.
    var record: String?
  }

  var work: SimulationMode
  var jobs: Int
  var minimises: Bool

  init(_ invocation: Invocation) throws(CommandFailure) {
    let processors = max(sysconf(Int32(_SC_NPROCESSORS_ONLN)), 1)
    jobs = try invocation.integer("--jobs", in: 1...256 as ClosedRange<Int>) ?? processors
    minimises = invocation.has("--minimise")
    let word = try invocation.choice("--profile", of: SimulationProfile.allCases.map(\.rawValue), default: "core")
    let profile = SimulationProfile(rawValue: word) ?? .core
    if invocation.text("--defect") == "list" {
      work = .listDefects
      return
    }
    var defect: PlantedDefect?
    if let name = invocation.text("--defect") {
      defect = PlantedDefect(rawValue: name)
      guard defect != nil else {
        throw .usage("there is no defect '\(name)'; run 'quartet simulate --defect list' for the valid names")
      }
    }
    let seed = try invocation.integer("--seed", in: 0...UInt64.max)
    let minutes = try invocation.integer("--minutes", in: 1...100_000 as ClosedRange<Int64>)
    let seeds = invocation.text("--seeds")
    let path = invocation.text("--find-defects")
    guard [seed != nil, minutes != nil, seeds != nil, path != nil].count(where: { $0 }) <= 1 else {
      throw .usage("--seed, --seeds, --minutes and --find-defects cannot be combined")
    }
    for option in ["--trace", "--keep", "--without", "--until", "--variant"] where invocation.has(option) && seed == nil
    {
      throw .usage("\(option) needs --seed")
    }
    let record = invocation.text("--record")
    guard record == nil || (seed == nil && path == nil) else { throw .usage("--record needs --seeds or --minutes") }
    if let seed {
      var options = SimulationOptions(
        seed: seed, profile: profile, defect: defect, tracing: invocation.has("--trace"),
        kept: try Self.kept(invocation), calmed: try Self.calmed(invocation),
        variant: try invocation.integer("--variant", in: 0...UInt64(UInt32.max)) ?? 0)
      if let until = try invocation.interval("--until") { options.faultyTime = until }
      work = .one(options)
    } else if let path {
      work = .findDefects(path: path)
    } else {
      let source: Seeds.Source =
        if let minutes { .fresh(until: Clock.now() + .seconds(60 * minutes)) } else {
          .range(try Self.range(seeds ?? "1..20"))
        }
      work = .many(Seeds(source: source, profile: profile, defect: defect, record: record))
    }
  }

  private static func range(_ text: String) throws(CommandFailure) -> ClosedRange<UInt64> {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 3, parts[1].isEmpty, let first = UInt64(parts[0]), let last = UInt64(parts[2]), first <= last
    else {
      throw .usage("--seeds takes two whole numbers, the lower first, such as 1..100")
    }
    return first...last
  }

  private static func kept(_ invocation: Invocation) throws(CommandFailure) -> Set<Int>? {
    guard let text = invocation.text("--keep") else { return nil }
    if text == "none" { return [] }
    var kept: Set<Int> = []
    for word in text.split(separator: ",") {
      guard let number = Int(word), number >= 0 else {
        throw .usage("--keep takes a list of fault numbers, such as 3,17,21, or 'none'")
      }
      kept.insert(number)
    }
    return kept
  }

  private static func calmed(_ invocation: Invocation) throws(CommandFailure) -> Set<WeatherKind> {
    let words = (invocation.text("--without") ?? "").split(separator: ",")
    let kinds = words.compactMap { WeatherKind(rawValue: String($0)) }
    guard kinds.count == words.count else {
      throw .usage(
        "--without takes a comma-separated list of \(WeatherKind.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    return Set(kinds)
  }
}

extension SimulationPlan.Seeds {
  func request(_ seed: UInt64) -> SimulationOptions { SimulationOptions(seed: seed, profile: profile, defect: defect) }

  /// The number of seeds, or nil if the batch runs until a deadline.
  var count: UInt64? { if case .range(let range) = source { range.upperBound - range.lowerBound + 1 } else { nil } }
}
