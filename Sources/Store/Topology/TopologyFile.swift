public import QuartetBase

/// A cluster written down in one file: what `quartet cluster` starts on one machine, or describes over many.
public struct TopologyFile: Hashable, Sendable {
  public let cluster: ClusterDescription
  /// The directory under which each node has one of its own name.
  public let dataDirectory: String
  /// What the cluster is to survive; nil when the file does not say.
  public let goals: [SurvivalGoal]?
  /// The nations that are to have a majority of their keyspace's voters; nil when the file does not say.
  public let homeRules: [HomeRule]?
  /// The nation whose keyspace every node serves at `/v3`. It is nil if the file names none.
  public let etcdKeyspace: Nation?
  public let deployment: Deployment

  /// Node i, from 0, takes this many ports from base-port + `portsPerNode` × i: client, peer, http, the rest spare.
  public static let portsPerNode = 10

  public static let schema = SettingsSchema(
    title: "A Quartet cluster: its nodes, their nations and their suppliers.",
    [
      SettingsSchema.Table(
        "", doc: "Settings for all nodes.",
        [
          Knob(
            "data", .path, .means(.text(".quartet")), "The parent of the nodes' data directories."),
          Knob("host", .text, .means(.text("127.0.0.1")), "The host name or IP address to use with base-port."),
          Knob(
            "base-port", .integer(1...65_000), .off(example: .integer(7_400)),
            """
            Assigns ports to the nodes in steps of 10. With 7400, the first node uses 7400 (client), 7401 (peer) and \
            7402 (http), and the second starts at 7410. If unset, each node needs its own addresses.
            """),
          Knob(
            "survives", .text, .off(example: .text("supplier+node, nation")),
            """
            The failures that the cluster must still tolerate after a membership change: supplier, nation or a label's \
            name. For example, "supplier+node" means the loss of any one supplier and one more node.
            """),
          Knob(
            "ruled-at-home", .text, .off(example: .text("northern-ireland")),
            """
            The nations that have a local quorum, so that they can keep writing when cut off from the others. Append \
            +node if a nation must also tolerate losing one of its nodes meanwhile. See PLACEMENT.md.
            """),
          NodeConfiguration.etcdKeyspace,
        ] + Deployment.knobs),
      SettingsSchema.Table(
        "node", isRepeated: true, countMin: 1, doc: "One table for each node.",
        [
          Knob("name", .nodeName, .refused(example: .text("england-1")), "The node's name."),
          Knob("nation", .nation, .refused(example: .text("england")), "The node's nation."),
          Knob("supplier", .supplier, .refused(example: .text("A")), "The organisation that runs it."),
          Knob(
            "labels", .labels, .means(.text("")),
            "Other failure domains of the node, such as its building, for use in the setting 'survives'."),
          Knob("client", .address(listening: false), .off(example: .text("10.0.0.1:7400")), "The address for native clients."),
          Knob("peer", .address(listening: false), .off(example: .text("10.0.0.1:7401")), "The address for other nodes."),
          Knob("http", .address(listening: false), .off(example: .text("10.0.0.1:7402")), "The address for HTTP clients."),
          Deployment.backupKnob,
        ]),
    ])

  /// Reads a topology file; the error lists all that is wrong with it.
  public init(parsing text: String) throws(SettingsError) {
    try self.init(parsing: Array(text.utf8))
  }

  /// Reads a topology file; the error lists all that is wrong with it.
  public init(parsing bytes: [UInt8]) throws(SettingsError) {
    let document = SettingsDocument(parsing: bytes)
    if document.isOfNode {
      let mend = "leave it as it is, and give the cluster's topology file instead"
      throw SettingsError([SettingsProblem(line: 0, .relation(what: "this file has the settings of one node", mend: mend))])
    }
    let settings = try Self.schema.check(document)
    let host = settings[""].text("host")
    let basePort = settings[""].optionalInteger("base-port")
    var problems: [SettingsProblem] = []
    var nodes: [NodeDescription] = []
    for (position, table) in settings.all("node").enumerated() {
      func address(_ key: String, _ offset: Int) -> String {
        if let given = table.optionalText(key) { return given }
        guard let basePort else {
          problems.append(SettingsProblem(line: table.line, .missingKey(key: key, example: "\"10.0.0.1:7400\"")))
          return ""
        }
        let address = "\(host):\(basePort + Self.portsPerNode * position + offset)"
        if !Knob.isAddress(address, portFrom: 1) {
          let mend = "correct host or base-port, or give the node its own addresses"
          let odd = TypedText.oddCharacter(in: host.unicodeScalars).map { "host has \($0)" }
          let what = odd ?? "host and base-port do not form a valid address for this node"
          problems.append(SettingsProblem(line: table.line, .relation(what: what, mend: mend)))
        }
        return address
      }
      nodes.append(
        NodeDescription(
          id: table.nodeName("name"), nation: table.nation("nation"), supplier: table.supplier("supplier"),
          labels: table.labels("labels"), clientAddress: address("client", 0), peerAddress: address("peer", 1),
          httpAddress: address("http", 2)))
    }
    cluster = ClusterDescription(nodes: nodes)
    dataDirectory = settings[""].text("data")
    etcdKeyspace = settings[""].optionalText("etcd-keyspace").flatMap { Nation(typed: $0) }
    goals = settings[""].optionalText("survives")?.split(separator: ",").compactMap { word in
      let goal = SurvivalGoal(word: String(word))
      switch goal?.dimension {
      case .supplier, .nation: return goal
      case .label(let name) where nodes.contains { $0.label(name) != nil }: return goal
      default:
        let mend = "write supplier, nation or a node label; append +node to tolerate one more node failure"
        let what = TypedText.oddCharacter(in: word.unicodeScalars).map { "it has \($0)" } ?? "'\(word)' is not a goal"
        problems.append(
          SettingsProblem(line: settings[""].line(of: "survives"), .relation(what: "survives: \(what)", mend: mend)))
        return nil
      }
    }
    homeRules = settings[""].optionalText("ruled-at-home").map {
      Self.homeRules(in: $0, atLine: settings[""].line(of: "ruled-at-home"), problems: &problems)
    }
    deployment = Deployment(settings[""], nodes: settings.all("node"), problems: &problems)
    problems += cluster.problems(atLines: settings.all("node").map(\.line))
    guard problems.isEmpty else { throw SettingsError(problems) }
  }

  private static func homeRules(in text: String, atLine line: Int, problems: inout [SettingsProblem]) -> [HomeRule] {
    if text.lowercased().split(whereSeparator: \.isWhitespace) == ["none"] { return [] }
    var rules: [HomeRule] = []
    for word in text.split(separator: ",") where !word.allSatisfy(\.isWhitespace) {
      let rule = HomeRule(word: String(word))
      if let rule, !rules.contains(where: { $0.nation == rule.nation }) {
        rules.append(rule)
        continue
      }
      let odd = TypedText.oddCharacter(in: word.unicodeScalars).map { "it has \($0)" }
      let what = rule.map { "\($0.nation) is listed twice" } ?? odd ?? "'\(word.drop(while: \.isWhitespace))' is not a nation"
      let mend = "write england, scotland, wales or northern-ireland (comma-separated, each optionally with +node), or none"
      problems.append(SettingsProblem(line: line, .relation(what: "ruled-at-home: \(what)", mend: mend)))
    }
    return rules.sorted { $0.nation.rawValue < $1.nation.rawValue }
  }

  /// The settings file of one node: who it is, where it listens, all nodes, and the defaults for the rest.
  /// Nil when there is no such node.
  public func nodeSettings(of id: NodeID) -> String? {
    guard let node = cluster.node(id) else { return nil }
    func line(_ key: String, _ text: String) -> String { "\(key) = \(SettingsValue.text(text))" }
    func identity(_ node: NodeDescription) -> [String] {
      [
        line("name", node.id.name), line("nation", node.nation.description), line("supplier", node.supplier.name),
        line("labels", node.labels.map(\.description).joined(separator: ", ")),
      ]
    }
    func addresses(_ node: NodeDescription) -> [String] {
      [line("client", node.clientAddress), line("peer", node.peerAddress), line("http", node.httpAddress)]
    }
    var lines = ["# Settings of node \(id), made from a topology file."] + identity(node)
    lines += [line("data", "\(dataDirectory)/\(id)"), "", "[listen]"] + addresses(node)
    if let etcdKeyspace { lines += ["", "[service]", line("etcd-keyspace", etcdKeyspace.description)] }
    for node in cluster.nodes { lines += ["", "[[node]]"] + identity(node) + addresses(node) }
    return lines.joined(separator: "\n") + "\n"
  }
}
