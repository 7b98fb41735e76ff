import QuartetBase
import QuartetOperating
import QuartetWire

/// The brief form of `quartet cluster status`, for a terminal. With up to seven nodes it fits 80 × 24 characters, so
/// that the verdict at the top stays visible with `--watch`.
struct StatusScreen {
  private static let width: Int = 80
  /// The usable rows of a 24-row terminal, whose last row holds the cursor.
  private static let height: Int = 23
  private static let nodesThatFit: Int = 7

  let view: ClusterView

  var lines: [String] {
    let head: [String] = Self.wrap(view.verdict, atMost: 4) + (view.nextStep.map { Self.wrap($0, atMost: 3) } ?? [])
    // Count the rows left for notes. The 5 fixed rows are three blank lines, the table's heading and the footer.
    let room: Int = Self.height - head.count - min(view.nodes.count, Self.nodesThatFit) - 5
    let (notes, omitted) = notes(within: room)
    let end: String =
      omitted > 0
      ? "Not shown: \(omitted) more. --verbose shows everything." : "--verbose adds the details and replicas."
    return Array([head, notes, table, [end]].filter { !$0.isEmpty }.joined(separator: [""]))
  }

  /// Fits the warnings and other notes into `room` rows, most important first, and counts those omitted. A long note is
  /// truncated, so that it does not hide all the others.
  private func notes(within room: Int) -> (lines: [String], omitted: Int) {
    let urgent: [String] = (view.writesPossible ? [] : [view.summary]) + view.warnings
    let others: [[String]] = [
      view.snapshotLines, view.changes, view.drainLines, view.placementLines, view.backupLines, view.postureLines,
    ]
    let all: [String] = urgent + others.joined()
    var lines: [String] = []
    for (index, note) in all.enumerated() {
      let left: Int = room - lines.count
      guard left > 0 else { return (lines, all.count - index) }
      let share: Int = min(left, max(3, left / max(urgent.count - index, 1)))
      for (number, line) in Self.wrap(note, atMost: share, width: Self.width - 2).enumerated() {
        lines.append((number == 0 ? "- " : "  ") + line)
      }
    }
    return (lines, 0)
  }

  private var table: [String] {
    let named: [String] = table { $0.joined(separator: " ") }
    guard named.contains(where: { $0.count > Self.width }) else { return named }
    return table { $0.count == 1 ? $0[0] : "\($0.count) keyspaces" }.map { Self.clip($0, to: Self.width) }
  }

  private func table(describingLeads describe: ([String]) -> String) -> [String] {
    var table = TextTable(["NODE", "SUPPLIER", "STATE", ">UP", ">FREE", "LEADS"])
    for node in view.nodes {
      let leads: [String] = view.leads(node.name)
      table.add([
        node.name, node.file.supplier, node.isOfOtherCluster ? "other cluster" : view.state(of: node),
        node.status.map { Quantities.text($0.uptime) } ?? "-", node.status.map { Quantities.bytes($0.diskFree) } ?? "-",
        leads.isEmpty ? "-" : describe(leads),
      ])
    }
    return table.lines
  }

  private static func wrap(_ text: String, atMost count: Int, width: Int = width) -> [String] {
    var lines: [String] = HelpPage.wrap(TerminalText.escaped(text), indent: "", width: width)
    if lines.count > count { lines[(count - 1)...] = [lines[(count - 1)...].joined(separator: " ")] }
    return lines.map { clip($0, to: width) }
  }

  private static func clip(_ line: String, to width: Int) -> String {
    line.count > width ? line.prefix(width - 1) + "…" : line
  }
}
