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

  private func warnings(isPlan: Bool) -> [String] {
    comparison.repairs.map { "\($0). \(isPlan ? "A run would copy it" : "It was copied") from the other directory" }
      + comparison.superseded.map {
        "the file '\($0)' was rewritten by an erasure that the inventory does not know. "
          + "If that was interrupted or undone, 'quartet archive verify' names the calls that the file lacks"
      }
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
      "files": .integer(files), "kept": .array(kept), "warnings": warnings(isPlan: isPlan).jsonTexts,
      "problems": problems.jsonTexts,
      "inventory": comparison.json,
    ]
  }

  func lines(isPlan: Bool) -> [String] {
    var table: TextTable = TextTable([">KEPT", "REASON", "FOR EXAMPLE"])
    for (reason, calls) in sortedKept { table.add(["\(calls.count)", reason.name, "\(calls.examples[0])"]) }
    let summary: String =
      isPlan
      ? "A run would archive \(counts). Nothing was changed." : "Archived \(counts) in \(counted(files, "file"))."
    let blocked: String =
      "Nothing is archived until these problems are solved, because calls in the cluster may be incomplete."
    return [comparison.blocksArchiving ? blocked : summary] + (kept.isEmpty ? [] : table.lines) + [
      comparison.line(isPlan: isPlan)
    ]
      + warnings(isPlan: isPlan)
  }
}

extension ComparisonReport {
  fileprivate var json: JSONValue {
    [
      "files": .integer(files), "read": .integer(read), "adopted": .integer(adopted),
      "repaired": .integer(repairs.count),
      "acknowledged": .integer(acknowledged), "blocks_archiving": .bool(blocksArchiving),
    ]
  }

  fileprivate func line(isPlan: Bool) -> String {
    var facts: [String] = ["\(read) read back"]
    if adopted > 0 { facts.append("\(adopted) \(isPlan ? "to be adopted" : "adopted")") }
    if acknowledged > 0 { facts.append("\(acknowledged) acknowledged as lost") }
    if !problems.isEmpty { facts.append(counted(problems.count, "problem")) }
    return "Compared \(counted(files, "file")) with the inventory: \(facts.joined(separator: ", "))."
  }
}
