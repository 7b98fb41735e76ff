public import QuartetBase
public import QuartetCLI

/// The command line of `quartet-bench faults`.
public struct FaultOptions: Hashable, Sendable {
  public var faults = Fault.allCases
  public var systems: [FaultSystem] = FaultSystem.allCases
  public var suppliers = FaultTopology.Supplier.allCases
  public var runs = 1
  public var duration = Interval.seconds(6)
  /// How long one write may wait before the run is reported as "no writes". The default exceeds the ten seconds for
  /// which a restarted Quartet node waits for missing voters.
  public var patience = Interval.seconds(15)
  public var quartet: String?
  public var data: String?
  public var logs: String?

  static let specs: [OptionSpec] = [
    .init("--faults", "NAME,…", "The faults to run. Default all."),
    .init("--systems", "NAME,…", "The systems to measure. Default all."),
    .init(
      "--suppliers", "A,B,C",
      "The suppliers at which to inject each fault. Default all. "
        + "Faults that combine two failures are always injected at A."
    ),
    .init("--runs", "N", "Runs for each fault, supplier and system. Default 1."),
    .init("--seconds", "TIME", "How long each fault lasts. It is extended while a write is still waiting. Default 6s."),
    .init("--patience", "TIME", "How long a write may wait before the result is \"no writes\". Default 15s."),
    .init("--quartet", "PROGRAM", "The program to measure. Default: 'quartet' in the directory of quartet-bench."),
    .init("--data", "DIR", "Where the nodes keep their data during a run. Default .quartet-bench."),
    .init("--logs", "DIR", "Keep the nodes' logs in DIR, with a subdirectory for each run."),
  ]

  public init(_ command: ParsedCommand) throws(UsageError) {
    for (name, value) in command.options.sorted(by: <) where name != "--json" {
      switch name {
      case "--faults": faults = try Self.choices(name, value)
      case "--systems": systems = try Self.choices(name, value)
      case "--suppliers": suppliers = try Self.choices(name, value)
      case "--runs": runs = try OptionValueParser.number(name, value, in: 1...1_000)
      case "--seconds": duration = try Self.seconds(name, value)
      case "--patience": patience = try Self.seconds(name, value)
      case "--quartet": quartet = value
      case "--data": data = value
      case "--logs": logs = value
      default: preconditionFailure("the option \(name) is declared, but not handled")
      }
    }
  }

  /// All runs, in order. The systems alternate, so that background load on the machine affects them equally.
  public var cases: [FaultCase] {
    var round: [FaultCase] = []
    for fault in faults {
      for supplier in fault.isSingle ? suppliers : [.a] {
        round += systems.map { FaultCase(fault, at: supplier, on: $0) }
      }
    }
    return Array(repeatElement(round, count: runs).joined())
  }

  private static func choices<Choice: RawRepresentable<String> & CaseIterable & Equatable>(
    _ name: String, _ list: String
  ) throws(UsageError) -> [Choice] {
    var chosen: [Choice] = []
    for word in list.split(separator: ",", omittingEmptySubsequences: false) {
      let choice: Choice = try OptionValueParser.choice("each of \(name)", String(word))
      if !chosen.contains(choice) { chosen.append(choice) }
    }
    return chosen
  }

  private static func seconds(_ name: String, _ value: String) throws(UsageError) -> Interval {
    .seconds(Int64(try OptionValueParser.seconds(name, value, in: 1...3_600)))
  }
}
