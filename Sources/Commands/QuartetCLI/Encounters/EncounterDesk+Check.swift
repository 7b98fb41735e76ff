import QuartetBase
import QuartetEncounters
import QuartetJSON

/// `quartet encounters check` and `rebuild`, which scan all stored encounters.
extension EncounterCommands {
  static let check = DeskCommand(
    "check", "Check the invariants of all encounters",
    discussion: """
      Services can keep running during the check. Each violation is reported with its rule, resource and row, but not \
      their contents, and makes the exit code 1. A finding that an operation still in progress could explain is \
      reported only as a note.

      The check makes three kinds of repair, and changes nothing else. It completes or rolls back cross-border \
      requests that were interrupted more than a minute ago. It updates handed-over tasks that missed a change to \
      their call, such as a new address. And it copies a call's details that its patient's record missed.
      """,
    options: [
      OptionSpec(
        "--record", "FILE",
        "Save progress in FILE, so that the same command resumes after an interruption. FILE is deleted at the end.")
    ] + DeskWords.reading,
    examples: [
      .init("quartet encounters check --json", "The report as JSON."),
      .init("quartet encounters check --record check.json", "A resumable check."),
    ],
    work: { try await $0.check() })

  static let rebuild = DeskCommand(
    "rebuild", "Rebuild the indexes from the resources",
    discussion: """
      Services can keep running, because an index row is rewritten only if neither it nor its resources have changed \
      since the command read them. Exit code 75: some index rows could not be repaired.
      """,
    options: DeskWords.reading,
    examples: [
      .init(
        "quartet encounters rebuild",
        "Repair the indexes after 'quartet encounters check' reports wrong index rows (rule 15).")
    ],
    work: { try await $0.rebuild() })
}

extension EncounterDesk {
  func check() async throws -> ExitCode {
    let file = try invocation.text("--record").map { try CheckProgressFile($0) }
    let (timeout, agent, console) = (try invocation.timeout(), try agent(), console)
    if let start = file?.start { console.progress("resuming after \(start)", isMilestone: true) }
    let report: CheckReport
    do throws(EncounterError) {
      report = try await store.allowingEachRead(timeout).check(from: file?.mark ?? CheckMark(), settlingAs: agent) {
        step in
        let count = step.total.map { "\(step.rows) of \($0)" } ?? "\(step.rows)"
        console.progress("\(step.nation): \(count) rows checked", isMilestone: false)
        file?.keep(step.mark, console)
      }
    } catch {
      file?.write(console)
      throw file?.failure(error) ?? CommandFailure(error)
    }
    console.clearProgress()
    // The checker's rule 19 finds ambulance tasks that were handed over to another nation and then missed an update to
    // their call, such as a new address. Repair them here, because if no FHIR server is running, nothing else updates a
    // task that already has a unit.
    var synchronised: Int = 0
    for nation in Nation.allCases where report.faults.contains(where: { $0.rule == 19 }) {
      var reconciler = TaskReconciler(store, in: nation, as: agent)
      synchronised += await reconciler.run(timeout: timeout).repaired
    }
    var copied: Int = 0
    for nation in Nation.allCases {
      copied += await store.allowingEachRead(timeout).copyPendingDetails(in: nation, by: agent).copied
    }
    if invocation.isJSON {
      let repairs = [JSONMember("synchronised", .integer(synchronised)), JSONMember("copied", .integer(copied))]
      console.json(.object((json(report).members ?? []) + repairs))
    } else {
      show(report)
      if synchronised > 0 { console.line("handed-over tasks brought up to date after the check: \(synchronised)") }
      if copied > 0 { console.line("patients' details copied to other nations' records: \(copied)") }
    }
    // The report is printed, so the progress file is not needed any more.
    try file?.remove()
    return report.isClean ? .ok : .no
  }

  private func show(_ report: CheckReport) {
    if report.completed + report.takenBack > 0 {
      console.line(
        "interrupted cross-border requests: \(report.completed) completed, \(report.takenBack) rolled back")
    }
    if indexKeys.path == nil { console.say(IndexKeyFile.notice) }
    for fault in report.faults { console.line("\(fault)") }
    if report.faultCount + report.noteCount > report.faults.count {
      console.line("further findings are counted but not listed")
    }
    let places = report.revisions.map { "\($0.nation) \($0.revision)" }.joined(separator: ", ")
    console.line(
      "\(report.faultCount) faults and \(report.noteCount) notes in \(report.resources) resources, \(report.versions) "
        + "versions, \(report.requests) requests, \(report.rows) rows; revisions \(places)")
  }

  private func json(_ report: CheckReport) -> JSONValue {
    [
      "clean": .bool(report.isClean), "index_keys": .string(indexKeys.path == nil ? "development" : "given"),
      "faults": .integer(report.faultCount), "notes": .integer(report.noteCount),
      "resources": .integer(report.resources), "versions": .integer(report.versions),
      "requests": .integer(report.requests), "rows": .integer(report.rows), "completed": .integer(report.completed),
      "taken_back": .integer(report.takenBack),
      "keyspaces": .array(
        report.revisions.map { ["name": .string($0.nation.description), "revision": .integer($0.revision.rawValue)] }),
      "found": .array(
        report.faults.map {
          [
            "rule": .integer($0.rule), "keyspace": .string($0.nation.description), "note": .bool($0.isNote),
            "message": .string($0.message), "about": .array($0.about.map { .string($0) }),
          ]
        }),
    ]
  }

  func rebuild() async throws -> ExitCode {
    let timeout = try invocation.timeout()
    let rebuilt = try await reading { () async throws(EncounterError) in
      try await store.allowingEachRead(timeout).rebuildIndexes()
    }
    if invocation.isJSON {
      console.json([
        "mended": .integer(rebuilt.mended), "passed_over": .integer(rebuilt.passedOver), "left": .integer(rebuilt.left),
      ])
    } else {
      console.line("\(rebuilt.mended) rows repaired")
      console.say(
        "a rebuild repairs only indexes, and restores no records. If records were deleted or overwritten, "
          + "look for them with 'quartet encounters check' and restore them with 'quartet kv revert'")
      if rebuilt.passedOver > 0 {
        console.line("\(rebuilt.passedOver) rows changed during the rebuild and were skipped: run it again")
      }
      if rebuilt.left > 0 {
        console.line(
          "\(rebuilt.left) index rows are claimed by two resources: list them with 'quartet encounters check', "
            + "and resolve them by hand"
        )
      }
    }
    return rebuilt.passedOver + rebuilt.left == 0 ? .ok : .partly
  }
}
