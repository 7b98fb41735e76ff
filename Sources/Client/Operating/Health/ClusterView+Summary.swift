import QuartetAdministration
import QuartetTopology
import QuartetWire

/// The summary in `quartet cluster status`: which keyspaces take writes, and which failures they can tolerate.
extension ClusterView {
  /// One line that says which keyspaces take writes, and why the others do not.
  package var summary: String {
    let silent = nodes.filter { $0.status == nil }.map(\.name)
    if !isAnswered, let refusing = nodes.first(where: \.isUnauthorised) {
      return "No node reports its status to this caller: \(refusing.failure)."
    }
    guard silent.count < nodes.count else { return "No node answers: from here nothing can be read or written." }
    guard !keyspaces.isEmpty else { return "Nothing can be read or written: " + adviceForBlankNodes(silent: silent) }
    var problems: [(problem: WriteProblem, names: [String])] = []
    for keyspace in keyspaces {
      guard let problem = keyspace.problem else { continue }
      if let place = problems.firstIndex(where: { $0.problem == problem }) {
        problems[place].names.append(keyspace.name)
      } else {
        problems.append((problem, [keyspace.name]))
      }
    }
    let well = keyspaces.count { $0.problem == nil }
    if problems.isEmpty { return well == 1 ? "The keyspace takes writes." : "All \(well) keyspaces take writes." }
    if well == 0, let own = keyspaces.first(where: isInsideCut), let problem = own.problem {
      return "No keyspace takes writes from here, and no other nation answers. In \(own.name), \(problem.cause)."
    }
    if well == 0, problems.count == 1 { return Self.sentence("No keyspace takes writes", problems[0].problem) }
    if well == 1, let own = keyspaces.first(where: { $0.problem == nil && isInsideCut(of: $0) }) {
      return "\(own.name) takes writes. The other keyspaces cannot be written from here: no other nation answers."
    }
    let cutOff = cutOffKeyspaces
    var sentences = problems.map { problem, names in
      let start = "\(WriteProblem.list(names)) \(names.count == 1 ? "takes" : "take") no writes"
      guard names.allSatisfy(cutOff.contains) else { return Self.sentence(start, problem) }
      return "\(start) from here: \(problem.cause)."
    }
    if well > 0 { sentences.append("The other \(well == 1 ? "keyspace takes" : "\(well) keyspaces take") writes.") }
    return sentences.joined(separator: " ")
  }

  private func adviceForBlankNodes(silent: [String]) -> String {
    if nodes.contains(where: { $0.status?.facts.isRefusedByCluster == true }) {
      return "the reachable nodes have not joined their peers' cluster. Add one of its members to the cluster file."
    }
    guard silent.isEmpty else {
      return "the reachable nodes belong to no cluster. Start \(WriteProblem.list(silent)): "
        + "the cluster's data may be there."
    }
    let isRestored = nodes.contains { $0.status?.facts.restored.isEmpty == false }
    return "no node belongs to a cluster. 'quartet cluster init\(isRestored ? " --restored" : "")' creates one."
  }

  private static func sentence(_ start: String, _ problem: WriteProblem) -> String {
    "\(start): \(problem.cause)." + (problem.rest.isEmpty ? "" : " \(problem.rest)")
  }

  /// Describes the further failures that every keyspace can tolerate without stopping writes.
  package var marginLine: String {
    guard let narrowest else { return "unknown, because no node reports a keyspace" }
    if narrowest.problem == nil, keyspaces.contains(where: \.isRuledAtHome) {
      // With a local quorum the keyspaces have different voters, so combine the margins of all of them.
      return SurvivalMargin(ofAll: keyspaces.map { $0.standing() }).text
    }
    let isAlike = keyspaces.allSatisfy { $0.marginText == narrowest.marginText }
    let text = narrowest.problem == nil ? narrowest.marginText : "nothing, while writes are refused"
    return text + (isAlike ? "" : " (in \(narrowest.name), the keyspace most at risk)")
  }

  /// Status lines that say whether the cluster tolerates one more node failure after losing a supplier or nation, and
  /// whether its survival goals are met.
  package var goalLines: [String] {
    let dimensions: [SurvivalDimension] =
      keyspaces.contains(where: \.isRuledAtHome) ? [.supplier] : [.supplier, .nation]
    let withSpareNode = dimensions.filter { meets(SurvivalGoal($0, thenOneNodeMore: true)) }
    let domains = withSpareNode.map(\.description).joined(separator: " or ")
    let ruled = keyspaces.filter(\.isRuledAtHome).map(\.name)
    let goals = rows.goals.map { goal in
      let exception = goal.dimension == .nation && !ruled.isEmpty ? " except for \(WriteProblem.list(ruled))" : ""
      return "\(goal.word) is \(meets(goal) ? "met" + exception : "NOT met now")"
    }
    return
      (withSpareNode.isEmpty ? [] : ["After the loss of any one \(domains), writes survive one more node failure."])
      + (goals.isEmpty ? [] : ["Goals: \(goals.joined(separator: ", "))"])
  }

  /// The progress of membership changes, as reported by the leaders.
  package var changes: [String] { byKeyspace(\.change) }

  /// Formats `text` for each keyspace. Keyspaces with the same text share one line, and empty texts are omitted.
  func byKeyspace(_ text: (KeyspaceHealth) -> String) -> [String] {
    let texts = keyspaces.map(text)
    return texts.indices.filter { !texts[$0].isEmpty && texts.firstIndex(of: texts[$0]) == $0 }.map { first in
      let names = texts.indices.filter { texts[$0] == texts[first] }.map { keyspaces[$0].name }
      return "\(names.joined(separator: ", ")): \(texts[first])"
    }
  }
}

extension KeyspaceHealth {
  /// Describes the failures that this keyspace can tolerate, or why it takes no writes.
  package var marginText: String { problem.map { "takes no writes: \($0.cause)" } ?? margin.text }

  /// The leader's description of the membership change in progress, or empty if there is none.
  package var change: String { leader?.detail?.change ?? "" }
}

extension SurvivalMargin {
  /// Describes the failures that a keyspace can tolerate. Use it only for a keyspace that currently takes writes.
  /// `writesPossible` can be false even then, because it counts only voters that are healthy, caught up and have disk
  /// space.
  var text: String {
    writesPossible ? description : "no node: too few voters are healthy, caught up and have disk space"
  }
}
