import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetOperating
import QuartetWire

/// `quartet cluster upgrade`
enum UpgradeCommand {
  static let spec = CommandSpec(
    "upgrade", "Show each node's version, or finish a rolling upgrade",
    discussion: """
      Until the cluster's feature level is raised, nodes write only what the previous version can read. --finish \
      raises it to the highest level that every node supports. If the level rises, no node can be downgraded any more. \
      --finish is refused (exit code 2) while a node does not answer or still has to be upgraded. The column MAY STOP \
      NOW says, for each node, whether writes would continue if you stopped it.
      """,
    options: [
      OptionSpec("--finish", nil, "Raise the feature level."), CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [.init("quartet cluster upgrade --finish", "Raise the feature level, once every node is upgraded.")],
    action: .asynchronous { invocation in
      try await invocation.withClient { client, file in
        let record = try await ClusterRecord(client, file)
        let before = record.level
        let level = invocation.has("--finish") ? max(before, try FeatureLevel.common(to: record.view.nodes)) : before
        if level > before { _ = try await record.write([.level(level)]) }
        if invocation.has("--finish"), level >= Versions.levelOfEras {
          try await FeatureLevel.awaitFirstEra(client, record.view)
        }
        show(record.view, level, isRaised: level > before, invocation)
        return .ok
      }
    })

  /// Infers a node's protocol version, which its status does not report, from the fields that each version added.
  static func protocolVersion(of status: NodeStatus) -> UInt16 {
    guard let detail = status.detail else { return 1 }
    guard let facts = detail.facts else { return 2 }
    guard facts.callers != nil else { return 3 }
    guard detail.featureLevel >= 4 else { return 4 }
    guard facts.settings == nil else { return 8 }
    guard detail.featureLevel == 4 else { return 7 }
    return status.version == "0.5.0" ? 5 : 6
  }

  private static func show(_ view: ClusterView, _ level: UInt16, isRaised: Bool, _ invocation: Invocation) {
    var table = TextTable(["NODE", "VERSION", ">PROTOCOL", ">HIGHEST LEVEL", "MAY STOP NOW"])
    var list: [JSONValue] = []
    for node in view.nodes {
      let highest = node.status.map { $0.detail?.featureLevel ?? 1 }
      let version = node.status.map { "\(protocolVersion(of: $0))" }
      let mayStop = view.bearsLoss(of: node.name)
      table.add([
        node.name, node.status?.version ?? "unreachable", version ?? "-", highest.map { "\($0)" } ?? "-",
        mayStop ? "yes" : "no",
      ])
      list.append([
        "name": .string(node.file.name), "version": node.status.map { .string($0.version) } ?? .null,
        "feature_level": highest.map { .integer($0) } ?? .null, "may_stop": .bool(mayStop),
      ])
    }
    if invocation.isJSON {
      return invocation.console.json([
        "feature_level": .integer(level), "raised": .bool(isRaised), "margin": .string(view.marginLine),
        "nodes": .array(list),
      ])
    }
    let end = isRaised ? " now." : invocation.has("--finish") ? ", the highest that the nodes support." : "."
    let head = ["The cluster is at feature level \(level)\(end)", "Writes survive the loss of: \(view.marginLine)"]
    let isUnfinished = (try? FeatureLevel.common(to: view.nodes)).map { $0 > level } == true
    let advice =
      isUnfinished ? ["", "All nodes support a higher level. 'quartet cluster upgrade --finish' raises it."] : []
    for line in head + [""] + table.lines + advice { invocation.console.line(line) }
  }
}
