import QuartetBackup
import QuartetBase
import QuartetJSON
import QuartetRestore

/// Formats backup series as a table or as JSON, for `backup list` and `backup prune`.
extension BackupSeries {
  var bytes: UInt64 { UInt64(files.reduce(0) { $0 + $1.bytes }) }

  private var isRestorable: Bool { hasCaughtUp && reach > .zero && reach >= floor }

  static func table(_ all: [BackupSeries]) -> TextTable {
    var table = TextTable(["KEYSPACE", "SERIES", "FROM", "UNTIL", "REVISIONS", ">FILES", ">SIZE"])
    for series in all {
      let names = [series.keyspace, "\(series.name)"]
      let sizes = ["\(series.files.count)", Quantities.bytes(series.bytes)]
      table.add(names + series.spanCells + sizes)
    }
    return table
  }

  /// The cells under FROM, UNTIL and REVISIONS.
  private var spanCells: [String] {
    guard isRestorable else { return ["-", "-", "incomplete"] }
    var from = "the beginning"
    if let earliest { from = UTCText.time(earliest) }
    var until = "-"
    if let asOf { until = UTCText.time(asOf) }
    return [from, until, "\(floor)..\(reach)"]
  }

  var json: JSONValue {
    func time(_ time: WallTime?) -> JSONValue {
      guard let time else { return .null }
      return .string(UTCText.time(time))
    }

    return [
      "keyspace": .string(keyspace),
      "name": .string("\(name)"),
      "writer": .string(name.node),
      "restorable": .bool(isRestorable),
      "first_revision": .integer(floor.rawValue),
      "last_revision": .integer(reach.rawValue),
      "from": time(earliest),
      "until": time(asOf),
      "files": .integer(files.count),
      "bytes": .integer(bytes),
      "gaps": .array(gaps.map { [.integer($0.lowerBound.rawValue), .integer($0.upperBound.rawValue)] }),
      "unusable_files": .array(faults.map { .string($0.path) }),
    ]
  }
}
