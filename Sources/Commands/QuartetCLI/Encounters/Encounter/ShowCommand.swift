import QuartetBase
import QuartetEncounters
import QuartetJSON

extension EncounterCommands {
  static let show = DeskCommand(
    "show", "Show an encounter's status and related resources",
    discussion: """
      The summary shows the call's address and alerts, such as deceased, but not the patient's name; --json has the \
      full resources. Exit code 1: the encounter does not exist.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--details", nil, "Add the complaint, telephone, danger at the scene and notes."),
      OptionSpec("--history", nil, "Its versions, newest first, with the requests that made them."),
      OptionSpec("--version", "N", "The resource as it was in this version.", .wholeNumber),
    ] + DeskWords.asking,
    examples: [
      .init("quartet encounter show e-abcdefghijklmnopqrstuvwxyz", "Print the encounter's summary."),
      .init("quartet encounter show ID --history", "List its versions, and the request that made each."),
    ],
    work: { try await $0.show() })
}

extension EncounterDesk {
  fileprivate func show() async throws -> ExitCode {
    let timeout = try invocation.timeout()
    let word = invocation.required(0)
    do {
      let id = try await resource(R4.Encounter.type, word, called: "ENCOUNTER")
      accesses.note(try invocation.access(to: .encounter(id, near: .england)))
      if invocation.has("--history") { return try await history(id, timeout) }
      if let version = try invocation.integer("--version", in: 1...UInt64.max) {
        let found = try await reading { () async throws(EncounterError) in
          try await store.within(timeout).read(R4.Encounter.self, id, version: version)
        }
        console.json(found.resource.json)
        show(found.resource.archiveWarnings)
        return .ok
      }
      let found = try await reading { () async throws(EncounterError) in
        try await store.within(timeout).read(R4.Encounter.self, id, includingHidden: true)
      }
      var withheld: [String] = []
      let parts = try await despiteSilence { store in
        do {
          return try await store.within(timeout).everything(of: id)
        } catch let error as EncounterError where error.code == .unauthorised {
          withheld = try await store.within(timeout).withheldTypes(of: id)
          return try await store.within(timeout).everything(of: id, without: withheld)
        }
      }
      let elsewhere = await store.within(timeout).alertsElsewhere(of: .encounter(found.id, near: found.nation))
      let own = await alerts(of: parts.value, timeout)
      let recorded = own + elsewhere.alerts.filter { !own.contains($0) }
      let alerts = recorded + found.resource.statedAlerts.filter { !recorded.contains($0) }
      if invocation.isJSON {
        printJSON(found, parts, alerts, withheld)
      } else {
        await printPage(found, parts.value, alerts, timeout)
      }
      if !invocation.isJSON { show(found.resource.archiveWarnings) }
      if parts.silent.isEmpty { for warning in elsewhere.warnings where warning.code == .unchecked { show([warning]) } }
      if !withheld.isEmpty {
        gaps.noteOmission()
        console.warn(
          "the encounter also has resources that you lack permission to read: "
            + withheld.joined(separator: ", "))
      }
      return report(silent: parts.silent)
    } catch let failure as CommandFailure where failure.code == EncounterError.Code.notFound.name {
      var missing: CommandFailure = await namingActualType(in: failure)
      missing.exit = .no
      if invocation.isJSON { console.fail(json: missing.json) } else { console.say(missing.message) }
      return .no
    }
  }

  /// Returns the patient's alerts. For a merged record, returns those of the surviving record, if that can be read.
  private func alerts(of parts: [StoredJSON], _ timeout: Interval) async -> [PatientAlert] {
    guard let part = parts.first(where: { $0.type == R4.Patient.type }), let patient = R4.Patient(json: part.json)
    else {
      return []
    }
    guard patient.replacedBy != nil else { return patient.alerts }
    let survivor: R4.Patient? = await store.unlessFailed {
      guard let id = try await store.within(timeout / 2).active(part.id) else { return nil }
      return try await store.within(timeout / 2).read(R4.Patient.self, id).resource
    }
    return survivor.map { $0.alerts + [.merged] } ?? patient.alerts
  }

  private func history(_ id: ResourceID, _ timeout: Interval) async throws -> ExitCode {
    let notes = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).history(R4.Encounter.type, id)
    }
    let warnings = try await store.within(timeout).archiveWarnings(about: [id])
    if invocation.isJSON {
      print(
        warning: warnings,
        [
          "encounter": .string("Encounter/\(id)"),
          "versions": .array(
            notes.map {
              [
                "version": .integer($0.version), "at": .string("\($0.at)"), "request": .string($0.request.description),
                "chain": .string($0.chain.description),
              ]
            }),
        ])
      return .ok
    }
    var table = TextTable([">VERSION", "AT", "REQUEST"])
    for note in notes { table.add(["\(note.version)", note.at.shown, "\(note.request)"]) }
    console.write(table.text)
    show(warnings)
    return .ok
  }

  private func printJSON(
    _ found: Found<R4.Encounter>, _ parts: PartialAnswer<[StoredJSON]>, _ alerts: [PatientAlert], _ withheld: [String]
  ) {
    print(
      warning: found.resource.archiveWarnings,
      [
        "keyspace": .string(found.nation.description), "revision": .integer(found.revision.rawValue),
        "version": .integer(found.version), "hidden": .bool(found.isHidden), "encounter": found.resource.json,
        "resources": .array(parts.value.dropFirst().map(\.json)), "silent": parts.silent.json, "alerts": alerts.json,
        "withheld": .array(withheld.map { .string($0) }),
      ])
  }

  /// Prints the encounter's summary as text. The complaint, telephone and notes need `--details`, and only
  /// `--json` prints the resources themselves.
  private func printPage(
    _ found: Found<R4.Encounter>, _ parts: [StoredJSON], _ alerts: [PatientAlert], _ timeout: Interval
  ) async {
    let encounter = found.resource
    let place = encounter.latestPlace(among: parts.map(\.json))
    var address = parts.filter { $0.id == place }.compactMap { R4.Location(json: $0.json)?.text }.first
    if place == nil, encounter.visitLocation != nil {
      address =
        await store.within(timeout).addresses(of: [found.id: encounter], in: found.nation)[found.id] ?? Self.unknown
    }
    let hidesAddress = alerts.contains(.restricted) && !invocation.has("--details")
    var rows: [(String, String?)] = [
      (
        "encounter",
        "\(found.id), version \(found.version) of \(found.at.shown)\(found.isHidden ? ", entered in error" : "")"
      ),
      ("keyspace", "\(found.nation) at revision \(found.revision)"),
      ("status", encounter.status?.rawValue), ("service", encounter.service),
      ("start", encounter.start?.shown ?? encounter.json["period"]?["start"]?.string),
      ("end", encounter.end?.shown ?? encounter.json["period"]?["end"]?.string),
      ("address", hidesAddress ? address.map { _ in "restricted: see --details" } : address),
      ("disposition", encounter.disposition), ("priority", encounter.priorityCode),
      ("rank", encounter.rank.map { "\($0)" }),
      ("outcome", encounter.outcome?["coding"]?[0]?["code"]?.string), ("clinician", encounter.clinician),
      ("repeat caller", encounter.repeatCaller?.text), ("patient", encounter.patient?.text),
      ("alerts", alerts.text), ("part of", encounter.partOf?.text), ("archive file", encounter.archiveFile),
    ]
    if invocation.has("--details") {
      rows += [
        ("complaint", encounter.json.complaint.unlessBlank),
        ("telephone", encounter.telephone), ("scene", encounter.scene?.words),
        ("corrected", encounter.correctionReason),
      ]
      rows += encounter.notes.map { ("note", "\($0.at?.shown ?? "") \($0.author ?? ""): \($0.text)") }
    } else if encounter.scene?.isSafe == false {
      rows.append(("scene", "unsafe: see --details"))
    }
    let limit = invocation.has("--details") ? 2 * AmendEncounter.textBytesMax : TextLimit.name
    for (name, value) in rows {
      guard let value else { continue }
      console.line(name + String(repeating: " ", count: 15 - name.utf8.count) + value.shortened(to: limit))
    }
    guard parts.count > 1 else { return }
    var table = TextTable(["TYPE", "ID", "STATUS", "DETAILS"])
    for part in parts.dropFirst() {
      let status: String = part.json["status"]?.string?.shortened(to: TextLimit.code) ?? "-"
      let details: String? = part.details.joined(separator: ", ").unlessBlank?.shortened(to: TextLimit.name)
      table.add([part.type, part.id.text, status, details ?? "-"])
    }
    console.write("\n" + table.text)
  }
}

extension StoredJSON {
  /// What tells a task or an order apart from the call's others, without patient data.
  fileprivate var details: [String] {
    if let item = R4.MedicationRequest(json: json) { return item.prescriptionWords }
    if let dispense = R4.MedicationDispense(json: json) { return dispense.pharmacy.map { ["pharmacy \($0)"] } ?? [] }
    guard let task = R4.Task(json: json), let kind = task.kind else { return [] }
    let name: String = task.label ?? (kind == .callback ? "callback" : task.need ?? "ambulance")
    let lead: String? = task.lead.map { "unit \($0) \(task.unitStatus?.rawValue ?? "sent")" }
    return [name, task.priorityCode, task.service.map { "service \($0)" }, lead].compactMap(\.self)
      + task.support.map { "with \($0)" } + task.missedStatuses.map { "\($0.words) at \($0.at.shown)" }
  }
}
