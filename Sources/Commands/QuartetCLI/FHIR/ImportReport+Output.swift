import QuartetBase
import QuartetEncounters
import QuartetImport
import QuartetJSON

extension ImportReport {
  func json(took: Interval) -> JSONValue {
    [
      "stored": .integer(stored), "refused": .integer(refused), "warnings": .integer(warnings),
      "skipped": .integer(skipped), "linked": .integer(linked), "stored_before": .integer(storedBefore),
      "refused_before": .integer(refusedBefore), "took_ms": .integer(took.milliseconds),
      "types": .object(byType.sorted { $0.key < $1.key }.map { JSONMember($0.key, .integer($0.value)) }),
      "nations": .object(
        Nation.allCases.compactMap { nation in
          byNation[nation].map { JSONMember(nation.description, .integer($0)) }
        }),
      "refusals": .array(
        refusals.sorted { ($0.place.source, $0.order) < ($1.place.source, $1.order) }.map { $0.json(isWarning: false) }),
      "warned": .array(warned.map { $0.json(isWarning: true) }),
    ]
  }

  func text(took: Interval) -> String {
    let milliseconds = max(took.milliseconds, 1)
    let rate = Int64(stored) * 1_000 / milliseconds
    var lines = ["\(stored) resources imported in \(Quantities.text(took)) (\(rate) per second)"]
    if storedBefore > 0 { lines[0] += "; \(storedBefore) were imported by an earlier run" }
    let nations = Nation.allCases.compactMap { nation in byNation[nation].map { "\(nation) \($0)" } }
    if !nations.isEmpty { lines.append("  " + nations.joined(separator: ", ")) }
    let types = byType.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { "\($0.key) \($0.value)" }
    if !types.isEmpty { lines.append("  " + types.joined(separator: ", ")) }
    if linked > 0 {
      lines.append("\(linked) patients were on record already: their resources were linked to the existing records")
    }
    if skipped > 0 { lines.append("\(skipped) search outcome entries were skipped") }
    if warnings > 0 { lines.append("\(warnings) warnings: review them, as some may need a decision") }
    if refused + refusedBefore > 0 {
      let before = refusedBefore > 0 ? " and \(refusedBefore) by an earlier run" : ""
      lines.append(
        "\(refused) were refused\(before): fix them or leave them out. Rerunning the import skips stored resources")
    }
    return lines.page
  }
}

extension ImportPlace {
  fileprivate var json: [JSONMember] {
    [JSONMember("source", .string(source)), JSONMember("line", .integer(line))]
      + (entry.isEmpty ? [] : [JSONMember("entry", .string(entry))])
  }
}

extension ImportRefusal {
  fileprivate func json(isWarning: Bool) -> JSONValue {
    let listed: [JSONValue] = issues.map { issue in
      .object(present: [
        "code": .string(issue.code),
        "level": isWarning ? .string(EncounterWarning.Level(ofCode: issue.code).rawValue) : nil,
        "path": .string(issue.path), "reason": .string(issue.reason),
      ])
    }
    return .object(place.json + [JSONMember("issues", .array(listed))])
  }
}
