public import QuartetBase

/// The command line of `quartet-bench faults`.
public struct FaultOptions: Hashable, Sendable {
  public var faults = Fault.allCases
  public var systems: [FaultSystem] = FaultSystem.allCases
  public var suppliers = FaultTopology.Supplier.allCases
  public var runs = 1
  public var duration = Interval.seconds(6)
  /// The default outlasts the ten seconds for which a restarted Quartet node waits for missing voters.
  public var patience = Interval.seconds(15)
  public var quartet: String?
  public var data: String?
  public var logs: String?
  public var isJSON = false

  public static let help = """
    quartet-bench faults measures the longest pause of writes while one supplier of three has partly failed.
    Each run starts five TLS nodes in separate network namespaces, and takes 10 to 15 s.
    It needs root, and the programs ip, nft, nsenter, strace and etcd.

      --faults NAME,…     the faults to run (default all)
      --systems NAME,…    the systems to measure (default all)
      --suppliers A,B,C   suppliers that get each single fault (default all); two faults always run at A
      --runs N            runs for each fault, supplier and system (default 1)
      --seconds N         how long a fault lasts, unless a write is still waiting (default 6)
      --patience N        seconds after which a waiting write counts as "no writes" (default 15)
      --quartet PROGRAM   the program to measure (default the quartet beside this program)
      --data DIR          where the nodes keep their data during a run (default .quartet-bench)
      --logs DIR          keep the nodes' logs there, in one directory for each run
      --json              print every run and the summary as JSON

    Faults:
    \(Fault.allCases.map { helpLine($0.rawValue, $0.title) }.joined(separator: "\n"))

    Systems:
    \(FaultSystem.allCases.map { helpLine($0.rawValue, $0.summary) }.joined(separator: "\n"))

    Exit code 1: Quartet lost or duplicated a write. 64: invalid option. 69: a run could not be completed.
    """

  public init(_ words: [String]) throws(UsageError) {
    var rest = words[...]
    while let name = rest.popFirst() {
      func value() throws(UsageError) -> String {
        guard let value = rest.popFirst() else { throw UsageError("\(name) needs a value") }
        return value
      }
      switch name {
      case "--faults": faults = try Self.choices(name, value())
      case "--systems": systems = try Self.choices(name, value())
      case "--suppliers": suppliers = try Self.choices(name, value().uppercased())
      case "--runs": runs = try OptionValue.number(name, value(), in: 1...1_000)
      case "--seconds": duration = try Self.seconds(name, value())
      case "--patience": patience = try Self.seconds(name, value())
      case "--quartet": quartet = try value()
      case "--data": data = try value()
      case "--logs": logs = try value()
      case "--json": isJSON = true
      default: throw UsageError("'faults' has no option \(name); see quartet-bench faults --help")
      }
    }
  }

  /// Every run in order. The systems take turns, so that a busy minute of the machine affects them alike.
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
      let choice: Choice = try OptionValue.choice("each of \(name)", String(word))
      if !chosen.contains(choice) { chosen.append(choice) }
    }
    return chosen
  }

  private static func seconds(_ name: String, _ value: String) throws(UsageError) -> Interval {
    .seconds(Int64(try OptionValue.number(name, value, in: 1...3_600)))
  }

  private static func helpLine(_ name: String, _ meaning: String) -> String {
    "  " + name + String(repeating: " ", count: max(1, 20 - name.count)) + meaning
  }
}
