import QuartetJSON

/// The synthetic calls and keys that a workload has left in the cluster.
public struct Leftovers: Hashable, Sendable {
  /// Counts the synthetic ambulance calls that the benchmark opened, including those of its set-up and warm-up.
  public struct Calls: Hashable, Sendable {
    public var acknowledged: Int = 0
    /// Attempts to open a call that may or may not have been applied.
    public var unknown: Int = 0
    /// The ids of the acknowledged calls that were not closed.
    public var open: Set<String> = []
    /// How many of the acknowledged calls were read back. It is nil if they could not be read.
    public var found: Int?
    /// True if the calls remain after the benchmark ends, because it ran against an existing cluster.
    public var stay: Bool = false

    public init() {}
  }

  public var calls: Calls?
  /// The prefix of the plain keys that are still in a running cluster.
  public var keyPrefix: String?
  public var removedKeys: Int?
  public var problems: [String] = []

  public init() {}

  var losses: [String] {
    guard let calls, let found = calls.found, found < calls.acknowledged else { return [] }
    return ["\(calls.acknowledged - found) acknowledged calls are missing from the cluster"]
  }

  public var lines: [String] {
    var lines: [String] = []
    if let calls, calls.acknowledged + calls.unknown > 0 {
      lines.append(
        "calls, including set-up and warm-up: \(calls.acknowledged) acknowledged, "
          + (calls.found.map { "\($0) read back" } ?? "not read back") + ", \(calls.unknown) of unknown outcome")
      if calls.stay {
        lines.append("these synthetic calls stay in the cluster; \(calls.open.count) are still open")
      }
      if calls.stay, !calls.open.isEmpty {
        let ids: String = calls.open.sorted().prefix(20).joined(separator: " ") + (calls.open.count > 20 ? " …" : "")
        lines.append(
          "the open calls are not in any real service's queue. To end them, see 'quartet encounter cancel --help'. "
            + "Their ids: \(ids)")
      }
    }
    if let removedKeys { lines.append("removed this run's \(grouped(Double(removedKeys))) keys") }
    if let keyPrefix { lines.append("this run's keys stay under \(keyPrefix); 'quartet-bench clean' removes them") }
    return lines
  }

  var members: [JSONMember] {
    let counts: JSONValue? = calls.map { calls in
      [
        "acknowledged": .integer(calls.acknowledged), "unknown": .integer(calls.unknown),
        "open": .strings(calls.stay ? calls.open.sorted() : []), "found": calls.found.map { .integer($0) } ?? .null,
      ]
    }
    return [
      JSONMember("calls", counts ?? .null), JSONMember("keys_left_under", keyPrefix.map { .string($0) } ?? .null),
      JSONMember("keys_removed", removedKeys.map { .integer($0) } ?? .null),
    ]
  }
}
