import QuartetBase
public import QuartetJSON

/// Whether the programs behind a report were fully optimised.
public struct Builds: Hashable, Sendable {
  public var isHarnessOptimised: Bool
  /// It is nil unless Quartet's nodes run on this machine, because they do not tell their clients.
  public var areNodesOptimised: Bool?

  public init(harness: Bool = true, nodes: Bool? = nil) {
    isHarnessOptimised = harness
    areNodesOptimised = nodes
  }

  public var warnings: [String] {
    let names: [String] =
      (areNodesOptimised == false ? ["quartet"] : []) + (isHarnessOptimised ? [] : ["quartet-bench"])
    if names.isEmpty { return [] }
    return ["\(names.joined(separator: " and ")) \(names.count == 1 ? "is" : "are") \(Build.unoptimisedNotice)"]
  }

  public var json: JSONValue {
    ["harness": .bool(isHarnessOptimised), "nodes": areNodesOptimised.map { .bool($0) } ?? .null]
  }
}
