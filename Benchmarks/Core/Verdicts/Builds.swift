import QuartetBase
public import QuartetJSON

/// Records whether quartet-bench and the nodes that it measured were fully optimised builds.
public struct Builds: Hashable, Sendable {
  public var isHarnessOptimised: Bool
  /// Nil unless the nodes run on this machine, because nodes do not report their build type to clients.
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
