import QuartetAdministration
import QuartetBase
import QuartetTopology
import QuartetWire

/// Describes what differs between nodes although it must be the same on all of them.
enum Disagreement {
  static func ofSettings(_ reports: [(node: String, settings: SharedSettings)]) -> [String] {
    var names: [String] = []
    for name in reports.flatMap(\.settings.others).map(\.name) where !names.contains(name) { names.append(name) }
    let others: [String] = names.compactMap { name in
      let values = reports.compactMap { node, settings in
        settings.others.first { $0.name == name }.map { (node, $0.value) }
      }
      return describe(values).map { "the setting \(name) differs between nodes: \($0). Give all nodes the same value" }
    }
    return [ofHistory(reports)].compactMap(\.self) + others
  }

  private static func ofHistory(_ reports: [(node: String, settings: SharedSettings)]) -> String? {
    let values = reports.map { ($0.node, $0.settings.history.map { SettingsValue.duration($0).description } ?? "off") }
    guard let difference: String = describe(values) else { return nil }
    let times: [Interval?] = reports.map(\.settings.history)
    let longest: Interval? = times.contains(nil) ? nil : times.compactMap(\.self).max()
    let holders: [String] = reports.filter { $0.settings.history == longest }.map(\.node)
    return "the setting retention.history differs between nodes: \(difference). Leaders use the longest time, so "
      + "\(WriteProblem.list(holders)) \(holders.count == 1 ? "holds" : "hold") compaction back"
      + "\(longest == nil ? " for ever" : ""). Give all nodes the same value"
  }

  /// Compares the keys for each keyspace, because a nation may have its own. Keyspaces with the same difference share
  /// one warning.
  static func ofBackupKeys(_ writers: [(node: String, backup: BackupStatus)]) -> [String] {
    let differences: [(keyspace: String, text: String)] = ClusterDescription.standardKeyspaces.compactMap { keyspace in
      let values: [(String, String)] = writers.compactMap { node, backup in
        guard let keys: [Digest] = backup[keyspace]?.keys, !keys.isEmpty else { return nil }
        return (node, keys.map { String($0.description.prefix(16)) }.joined(separator: "+"))
      }
      return describe(values).map { (keyspace, $0) }
    }
    return Dictionary(grouping: differences, by: \.text).sorted { $0.key < $1.key }.map { text, alike in
      let isEverywhere: Bool = alike.count == ClusterDescription.standardKeyspaces.count
      let scope: String = isEverywhere ? "" : " of \(WriteProblem.list(alike.map(\.keyspace)))"
      return "the backup key\(scope) differs between writers: \(text). Give all writers the same certificate: "
        + "see 'Rotate the backup key' in BACKUP.md"
    }
  }

  /// Lists each value with its nodes, the rarest first. Returns nil if all nodes have the same value.
  private static func describe(_ values: [(node: String, value: String)]) -> String? {
    let groups = Dictionary(grouping: values, by: \.value).sorted {
      ($0.value.count, $0.key) < ($1.value.count, $1.key)
    }
    guard groups.count > 1 else { return nil }
    return groups.map { "\($0.key) on \(WriteProblem.list($0.value.map(\.node)))" }.joined(separator: "; ")
  }
}

extension ClusterView {
  var settingWarnings: [String] {
    Disagreement.ofSettings(nodes.compactMap { node in node.status.map { (node.name, $0.facts.settings) } })
  }

  /// Warns of labels and supplier names that leave it open which voters can fail together.
  var labelWarnings: [String] {
    let dimensions: [SurvivalDimension] = [.supplier] + rows.goals.map(\.dimension)
    var problems: [String] = []
    for keyspace in keyspaces.reversed() {
      problems += keyspace.standing().electorate.ambiguities(in: dimensions).filter { !problems.contains($0) }
    }
    return problems.map { "\($0), so it is unknown which nodes can fail together: see 'Goals' in MACHINES.md" }
  }
}
