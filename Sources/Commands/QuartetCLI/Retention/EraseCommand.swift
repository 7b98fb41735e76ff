import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetRetention

extension PatientCommands {
  /// `quartet patient erase`
  static let erase: DeskCommand = DeskCommand(
    "erase", "Permanently erase one person from the cluster and the archive",
    discussion: """
      It erases the record and those merged into it, with their calls, allergies and access log. Other records that \
      might be the same person's are listed, but not erased. It needs an administrator, and refuses while any of \
      these records is under a legal hold, work is open, or a nation is unreachable. It also refuses if an unmerged \
      record is certainly the person's, and is not named in --keep. If the cluster has an archive, \
      give both directories, with credentials that may delete files.

      The access log keeps the id, the reason and who erased it. If it is interrupted, run it again. Exit code 75: \
      something may remain. cluster/ERASURE.md says what history and backups still hold.
      """,
    arguments: [patient] + RetentionOptions.directories(.optional),
    options: [
      RetentionOptions.key,
      OptionSpec(
        "--reason", "TEXT",
        "The reference of the decision to erase. It stays in the access log, so do not name the patient."),
      OptionSpec("--keep", "ID,...", "Unmerged records that are certainly the person's, and are not to be erased."),
      OptionSpec("--abandon", nil, "End an unfinished erasure, and keep what is left of the record."),
      RetentionOptions.plan, RetentionOptions.yes, RetentionOptions.user,
    ] + DeskWords.reading,
    examples: [
      .init(
        "quartet patient erase ID /mnt/a /mnt/b --key archive.key --reason 'review 2035/17' --plan",
        "Show what would be deleted, and change nothing.")
    ], work: { try await $0.invocation.has("--abandon") ? $0.abandonErasure() : $0.erasePatient() })
}

extension EncounterDesk {
  fileprivate func erasePatient() async throws -> ExitCode {
    let isPlan: Bool = invocation.has("--plan")
    let reason: String = isPlan ? "" : try reference("the reference of the decision to erase")
    let storage: ArchiveStorage = try archiveStorage(Array(invocation.command.arguments.dropFirst()))
    let cluster: RetentionClient = try retention()
    let holds: LegalHoldStore = try legalHolds()
    try await cluster.requireErasable(with: storage, holds: holds)
    try await requireSeparateKey(for: storage)
    let show: (@autoclosure () -> String) -> Void = progressLine()
    let patient: ResourceAddress = try await patientToErase(in: cluster)
    var plan: ErasurePlan = try await resumable {
      try await cluster.planErasure(of: patient, in: storage, holds: holds) { show($0) }
    }
    for word in invocation.text("--keep")?.split(separator: ",") ?? [] {
      plan.kept.append(try await resource(R4.Patient.type, String(word).trimmed, called: "--keep"))
    }
    let remains: ErasedDataExpiry = ErasedDataExpiry(
      historySeconds: plan.historySeconds, now: try await clusterTime(.england))
    if plan.details != nil {
      try noteAccess(to: plan.patient.id)
      await invocation.store(accesses)
    }
    if !invocation.isJSON { console.write((plan.lines + remains.lines).page) }
    if isPlan {
      _ = invocation.report(
        .object([JSONMember("plan", true)] + plan.members + remains.members), ["Nothing was changed."])
    }
    if let refusal = plan.refusal { throw refusal }
    guard !isPlan else { return .ok }

    try confirm("This permanently erases \(plan.patient).")
    let before: [Revision] = try await cluster.revisions()
    let report: ErasureReport = try await resumable {
      try await cluster.erase(plan, reason: reason, from: storage, holds: holds) { show($0) }
    }
    // A resumed erasure began before these revisions, so reverting them would undo only a part of it.
    let undo: [String] = plan.details?.isBeingErased == false ? await undoCommands(after: before) : []
    let done: [JSONMember] = [
      JSONMember("undo", undo.jsonTexts),
      JSONMember("plan", false), JSONMember("request", .string("\(report.request)")),
      JSONMember("files", .integer(report.files)), JSONMember("problems", report.problems.jsonTexts),
    ]
    _ = invocation.report(
      .object(done + plan.members + remains.members),
      [
        "\(report.problems.isEmpty ? "Erased" : "Partly erased") \(plan.patient), and rewrote \(counted(report.files, "file")). "
          + "The erasure is in the access log as request \(report.request)."
      ]
        + report.problems
        + (undo.isEmpty ? [] : ["If this was the wrong person, follow ERASURE.md with these commands:"]) + undo)
    return report.problems.isEmpty ? .ok : .partly
  }

  /// Returns the commands that revert this administrator's writes since `before`. Without TLS there are none, because
  /// the history cannot tell those writes from the services'.
  private func undoCommands(after before: [Revision]) async -> [String] {
    guard let principal = (try? invocation.credentials())?.name.principal, let now = try? await retention().revisions()
    else { return [] }
    return zip(Nation.allCases, zip(before, now)).map { nation, span in
      "quartet kv revert --keyspace \(nation) --after \(span.0) --through \(span.1) --by \(principal) --operations all"
        + invocation.connectionOptions
    }
  }

  fileprivate func abandonErasure() async throws -> ExitCode {
    guard !invocation.has("--plan") else { throw CommandFailure.usage("give --abandon or --plan, not both") }
    let reason: String = try reference("the reference of the decision to abandon the erasure")
    let patient: ResourceAddress = try await patientAddress()
    try confirm(
      "This ends the warnings about \(patient), but brings nothing back. ERASURE.md says how to do that first.")
    try await resumable { try await retention().abandonErasure(of: patient, reason: reason, holds: legalHolds()) }
    return invocation.report(
      ["patient": .string("\(patient)"), "abandoned": true],
      ["The erasure of \(patient) is abandoned. What it has erased is still gone: have a clinician check the record."])
  }

  /// Resolves the PATIENT argument. An imported id is no longer found once its patient is erased, so this also looks
  /// among the erased patients: copies of archive files may still hold their data.
  private func patientToErase(in cluster: RetentionClient) async throws -> ResourceAddress {
    do { return try await patientAddress() } catch {
      guard error.code == EncounterError.Code.notFound.name,
        let id = ResourceID(String(invocation.required(0).trimmingPrefix("\(R4.Patient.type)/")))
      else { throw error }
      for address in Nation.allCases.map({ ResourceAddress(R4.Patient.type, id, in: $0) })
      where try await cluster.isErased(address) {
        return address
      }
      throw error
    }
  }
}

/// Estimates the dates until which erased data remains in the cluster's history and in backups.
private struct ErasedDataExpiry {
  /// How long backups keep data after it has left the cluster's history: a series (a full backup and the changes after
  /// it) is written for 30 days, and then kept for 35 more.
  private static let backupSeconds: Int64 = 65 * 86_400
  /// The estimate assumes that the cluster keeps at least 35 days of history. The measured length alone would give too
  /// early a date just after a manual compaction, when the history is unusually short.
  private static let standardHistorySeconds: Int64 = 35 * 86_400

  let historySeconds: Int64?
  let now: Instant

  private var days: (history: String, backups: String)? {
    func day(after seconds: Int64) -> String { String("\(now.adding(seconds: seconds))".prefix(10)) }
    return historySeconds.map { max($0, Self.standardHistorySeconds) }.map {
      (day(after: $0), day(after: $0 + Self.backupSeconds))
    }
  }

  var members: [JSONMember] {
    [("history_until", days?.history), ("backups_until", days?.backups)].map { name, day in
      JSONMember(name, day.map { .string($0) } ?? .null)
    }
  }

  var lines: [String] {
    guard let days else {
      return [
        "A nation's history was never compacted. Erased data remains until compaction, and in backups for 65 more days."
      ]
    }
    return [
      "The history holds erased data until about \(days.history), "
        + "assuming that it is kept for 35 days, or for its current length if that is longer.",
      "Backups hold erased data until about \(days.backups) if they are pruned with --keep 35d, "
        + "and longer under an object lock.",
    ]
  }
}

extension ErasurePlan {
  private func counts(_ resources: [ResourceAddress]) -> [(type: String, count: Int)] {
    Dictionary(grouping: resources, by: \.type).map { ($0.key, $0.value.count) }.sorted { $0.type < $1.type }
  }

  private var archivedCalls: Int { calls.count { $0.archiveFile != nil } }
  private var lastCall: Instant? { calls.compactMap(\.start).max() }

  fileprivate var members: [JSONMember] {
    let work: [JSONValue] = openWork.map {
      ["resource": .string("\($0.resource)"), "reason": .string($0.work.rawValue)]
    }
    return [
      JSONMember("patient", .string("\(patient)")), JSONMember("records", records.jsonTexts),
      JSONMember("resources", .object(counts(resources).map { JSONMember($0.type, .integer($0.count)) })),
      JSONMember(
        "archived_resources", .object(counts(archivedResources).map { JSONMember($0.type, .integer($0.count)) })),
      JSONMember("unreadable_files", unreadableFiles.jsonTexts), JSONMember("referrers", referrers.jsonTexts),
      JSONMember("resumed", .bool(details?.isBeingErased == true)),
      JSONMember("archived_calls", .integer(archivedCalls)),
      JSONMember("last_call", lastCall.map { .string("\($0)") } ?? .null),
      JSONMember("similar", similar.jsonTexts), JSONMember("shared", shared.jsonTexts),
      JSONMember("open_work", .array(work)), JSONMember("holds", .array(holds.map(\.json))),
    ]
  }

  fileprivate var lines: [String] {
    guard let person = details?.demographics else {
      return ["\(patient) was already erased. This erases any remaining data."]
    }
    let name: String = [person.given, person.family].compactMap(\.self).joined(separator: " ").shortened(
      to: TextLimit.name)
    let facts: [(label: String, texts: [String])] = [
      (
        "Erases",
        ["\(patient) in \(patient.nation)", name.isEmpty ? "no name" : name, "born \(person.birthDate ?? "unknown")"]
      ),
      ("With the merged records", records.dropFirst().map(\.description)),
      ("In the cluster", counts(resources).map { "\($0.count) \($0.type)" }), ("Archived calls", ["\(archivedCalls)"]),
      ("In the archive", counts(archivedResources).map { "\($0.count) \($0.type)" }),
      ("Not counted, because these archive files cannot be read", unreadableFiles),
      ("Last call", [lastCall?.shown ?? "none"]), ("Not erased, but may be the same person's", similar),
      ("Not erased, because other patients may use them", shared.map(\.description)),
      ("Not erased, but refer to erased resources", referrers.map(\.description)),
      ("Legal holds", holds.map { "\($0.reason) (on \($0.patient))" }),
    ]
    let resumed: [String] =
      details?.isBeingErased == true ? ["An earlier erasure has not ended. This erases the rest."] : []
    return resumed + facts.filter { !$0.texts.isEmpty }.map { "\($0.label): \($0.texts.joined(separator: ", "))" }
  }
}
