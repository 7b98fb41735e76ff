import QuartetBase
import QuartetWire

/// The lines and warnings about disk space in `quartet cluster status`.
extension ClusterView {
  /// The keyspaces that refuse writes for lack of disk space: a map from the keyspace's name to the explanation.
  package var lackOfRoom: [String: String] {
    var causes: [String: String] = [:]
    for keyspace in keyspaces {
      switch keyspace.problem {
      case .noRoom?, .full?: causes[keyspace.name] = keyspace.problem?.cause
      default: break
      }
    }
    return causes
  }

  private static let day = Interval.seconds(24 * 3_600)
  private static let warningTime = Interval.seconds(7 * 24 * 3_600)

  /// The estimated time until each node's disk is full, the soonest first. Nodes that are already low on space are left
  /// out, because they get a separate warning.
  private var forecasts: [(node: String, left: Interval)] {
    nodes.compactMap { node in
      guard let status = node.status, !status.isLowOnSpace else { return nil }
      return status.facts.diskFullIn.map { (node.name, $0) }
    }.sorted { $0.left < $1.left }
  }

  private static func sentence(_ node: String, _ left: Interval) -> String {
    let hours = left.milliseconds / 3_600_000
    let time = hours >= 48 ? "\(hours / 24) days" : hours >= 2 ? "\(hours) hours" : "less than 2 hours"
    return "disk of \(node) will be full in \(time)"
  }

  /// A line about the disk that will fill up first, unless `spaceWarnings` already covers it.
  package var spaceLines: [String] {
    guard let first = forecasts.first, first.left >= Self.warningTime else { return [] }
    return ["At the current rate the \(Self.sentence(first.node, first.left))."]
  }

  var spaceWarnings: [String] {
    forecasts.filter { $0.left < Self.warningTime }.map {
      "the \(Self.sentence($0.node, $0.left)) at the current rate: enlarge it \($0.left < Self.day ? "NOW" : "soon")"
    }
  }
}
