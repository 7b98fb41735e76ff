import QuartetBase
import QuartetJSON
import QuartetOperating

extension VerifyReport {
  var exit: ExitCode {
    if nodes.contains(where: { $0.isWrong }) { return .no }
    return silent.isEmpty && nodes.allSatisfy { $0.verdict == .equal } ? .ok : .partly
  }

  var text: String {
    var table = TextTable(["KEYSPACE", ">REVISION", "NODE", ">ROWS", "SET HASH", "VERDICT"])
    for keyspace in keyspaces {
      for node in keyspace.nodes {
        // A node stops counting when it finds corruption.
        let isCounted: Bool = node.isVerified && node.damaged.isEmpty && node.error.isEmpty
        table.add([
          keyspace.keyspace, "\(keyspace.revision)", node.name, isCounted ? "\(node.rows)" : "-",
          isCounted ? node.setHash.short : "-", node.words,
        ])
      }
    }
    let skipped = silent.map { "keyspace \($0) was not verified, because no leader answered" }
    return (table.lines + [""] + skipped + [Self.scope, conclusion]).page
  }

  private static let scope = "checked: the rows in the state files. Not checked: the Raft log (raft.db) and backups"

  private var conclusion: String {
    switch exit {
    case .ok:
      let checked: String = WriteProblem.list(keyspaces.map(\.keyspace))
      guard !mended.isEmpty else { return "every node holds the same data in \(checked)" }
      let list = mended.map { "\($0.node) (\($0.keyspace))" }.joined(separator: ", ")
      return "every node holds the same data in \(checked) now. These replicas were rebuilt since their node started: \(list). "
        + "See the nodes' logs for the cause"
    case .partly:
      let missing = names { !$0.isVerified }
      let isCompared: Bool = keyspaces.contains { $0.nodes.count(where: \.isVerified) > 1 }
      return (isCompared ? "the verified replicas match" : "no replicas were compared") + (missing.isEmpty ? "" : "; not verified: \(missing)")
    default:
      return "different or corrupt: " + names { $0.isWrong }
    }
  }

  private func names(_ matches: (DigestComparison.NodeReport) -> Bool) -> String {
    var names: [String] = []
    for node in nodes where matches(node) && !names.contains(node.name) { names.append(node.name) }
    return names.joined(separator: ", ")
  }

  var json: JSONValue {
    .object(present: [
      "verified": .bool(exit == .ok),
      "silent_keyspaces": silent.isEmpty ? nil : .array(silent.map { .string($0) }),
      "rebuilt": .array(mended.map { ["node": .string($0.node), "keyspace": .string($0.keyspace)] }),
      "keyspaces": .array(
        keyspaces.map { keyspace in
          [
            "name": .string(keyspace.keyspace), "revision": .integer(keyspace.revision.rawValue),
            "rows": .integer(keyspace.rows), "nodes": .array(keyspace.nodes.map(\.json)),
          ]
        }),
    ])
  }
}

extension DigestComparison.NodeReport {
  var words: String {
    var parts: [String] = []
    switch verdict {
    case .equal: if damaged.isEmpty, error.isEmpty { parts.append("equal") }
    case .differs(nil): parts.append("differs; the first differing key was not found")
    case .differs(let difference?):
      let what =
        switch difference.kind {
        case .missing: "lacks the key with hash"
        case .additional: "has an extra key with hash"
        case .otherContent: "differs first at the key with hash"
        }
      parts.append("differs: \(what) \(difference.key)")
    case .undecided: parts.append("no majority agrees")
    case .notVerified(let reason): parts.append("not verified: \(reason)")
    }
    if let first = damaged.first {
      parts.append("\(damaged.count) corrupt row\(damaged.count == 1 ? "" : "s"), the first with key hash \(first)")
    }
    if !error.isEmpty { parts.append("storage error: \(error)") }
    return parts.joined(separator: "; ")
  }

  var json: JSONValue {
    var verdictName = "equal"
    var members: [JSONMember] = []
    switch verdict {
    case .equal: if isWrong { verdictName = "damaged" }
    case .differs(let difference):
      verdictName = "differs"
      members.append(JSONMember("first_key_hash", difference.map { .string($0.key.description) } ?? .null))
      if let difference { members.append(JSONMember("difference", .string("\(difference.kind)"))) }
    case .undecided: verdictName = "undecided"
    case .notVerified(let reason):
      verdictName = "notVerified"
      members.append(JSONMember("reason", .string(reason)))
    }
    return .object(
      [
        JSONMember("name", .string(name)), JSONMember("verdict", .string(verdictName)),
        JSONMember("rows", .integer(rows)), JSONMember("set_hash", .string(setHash.description)),
        JSONMember("damaged_key_hashes", .array(damaged.map { .string($0.description) })),
        JSONMember("error", .string(error)),
      ] + members)
  }
}
