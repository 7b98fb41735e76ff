import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRetention

func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

extension Array where Element: CustomStringConvertible {
  var jsonTexts: JSONValue { .array(map { .string($0.description) }) }
}

extension ArchiveReport {
  var counts: String {
    "\(counted(calls, "call")), \(counted(slots, "free slot")) and \(counted(listReads, "logged list read"))"
  }

  private var sortedKept: [(key: ArchiveSkipReason, value: SkippedCalls)] {
    kept.sorted { $0.key.name < $1.key.name }
  }

  private var warnings: [String] {
    restoredCopies.map { "'\($0)' was missing, and was copied from the other directory" }
      + Nation.allCases.compactMap { nation in
        longHistories[nation].map {
          "\(nation) has uncompacted history since \($0.shown). "
            + "Later calls cannot be archived until it is compacted: see [retention] history"
        }
      }
  }

  func json(isPlan: Bool) -> JSONValue {
    let kept: [JSONValue] = sortedKept.map { reason, calls in
      ["reason": .string(reason.name), "calls": .integer(calls.count), "examples": calls.examples.jsonTexts]
    }
    return [
      "plan": .bool(isPlan), "calls": .integer(calls), "slots": .integer(slots), "list_reads": .integer(listReads),
      "files": .integer(files), "kept": .array(kept), "warnings": warnings.jsonTexts, "problems": problems.jsonTexts,
    ]
  }

  func lines(isPlan: Bool) -> [String] {
    var table: TextTable = TextTable([">KEPT", "REASON", "FOR EXAMPLE"])
    for (reason, calls) in sortedKept { table.add(["\(calls.count)", reason.name, "\(calls.examples[0])"]) }
    let summary: String =
      isPlan
      ? "A run would archive \(counts). Nothing was changed." : "Archived \(counts) in \(counted(files, "file"))."
    return [summary] + (kept.isEmpty ? [] : table.lines) + warnings + problems
  }
}
