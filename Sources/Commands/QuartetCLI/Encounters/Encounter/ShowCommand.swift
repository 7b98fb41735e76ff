import QuartetBase
import QuartetEncounters

extension EncounterCommands {
  static let show = DeskCommand(
    "show", "Show an encounter's status and related resources",
    discussion: """
      The summary shows no patient details except alerts, such as deceased; --json has the full resources. Exit code \
      1: the encounter does not exist.
      """,
    arguments: [DeskWords.encounter],
    options: [
      OptionSpec("--details", nil, "Add the complaint, address, telephone, danger at the scene and notes."),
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
          try await store.read(R4.Encounter.self, id, version: version, timeout: timeout)
        }
        console.json(found.resource.json)
        show(found.resource.archiveWarnings)
        return .ok
      }
      let found = try await reading { () async throws(EncounterError) in
        try await store.read(R4.Encounter.self, id, includingHidden: true, timeout: timeout)
      }
      var withheld: [String] = []
      let parts = try await despiteSilence { store in
        do {
          return try await store.everything(of: id, timeout: timeout)
        } catch let error as EncounterError where error.code == .unauthorised {
          withheld = try await store.withheldTypes(of: id, timeout: timeout)
          return try await store.everything(of: id, without: withheld, timeout: timeout)
        }
      }
      let alerts = try await alerts(of: parts.value, timeout)
      if invocation.isJSON { printJSON(found, parts, alerts, withheld) } else { printPage(found, parts.value, alerts) }
      if !invocation.isJSON { show(found.resource.archiveWarnings) }
      if !withheld.isEmpty {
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
  private func alerts(of parts: [StoredJSON], _ timeout: Interval) async throws -> [PatientAlert] {
    guard let part = parts.first(where: { $0.type == R4.Patient.type }), let patient = R4.Patient(json: part.json)
    else {
      return []
    }
    guard patient.replacedBy != nil, let id = try? await store.active(part.id, timeout: timeout / 2),
      let survivor = try? await store.read(R4.Patient.self, id, timeout: timeout / 2).resource
    else { return patient.alerts }
    return survivor.alerts + [.merged]
  }

  private func history(_ id: ResourceID, _ timeout: Interval) async throws -> ExitCode {
    let notes = try await reading { () async throws(EncounterError) in
      try await store.history(R4.Encounter.type, id, timeout: timeout)
    }
    let warnings = try await store.archiveWarnings(about: [id], timeout: timeout)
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

  /// Prints the encounter's summary as text. The complaint, address, telephone and notes need `--details`, and only
  /// `--json` prints the resources themselves.
  private func printPage(_ found: Found<R4.Encounter>, _ parts: [StoredJSON], _ alerts: [PatientAlert]) {
    let encounter = found.resource
    var rows: [(String, String?)] = [
      (
        "encounter",
        "\(found.id), version \(found.version) of \(found.at.shown)\(found.isHidden ? ", entered in error" : "")"
      ),
      ("keyspace", "\(found.nation) at revision \(found.revision)"),
      ("status", encounter.status?.rawValue), ("service", encounter.service),
      ("start", encounter.start?.shown ?? encounter.json["period"]?["start"]?.string),
      ("disposition", encounter.disposition), ("rank", encounter.rank.map { "\($0)" }),
      ("repeat caller", encounter.repeatCaller?.text), ("patient", encounter.patient?.text),
      ("alerts", alerts.text), ("part of", encounter.partOf?.text), ("archive file", encounter.archiveFile),
    ]
    if invocation.has("--details") {
      let id = encounter.latestPlace(among: parts.map(\.json))
      rows += [
        ("complaint", encounter.json.complaint.unlessBlank),
        ("address", parts.filter { $0.id == id }.compactMap { R4.Location(json: $0.json)?.text }.first),
        ("telephone", encounter.telephone), ("scene", encounter.scene?.words),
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
    var table = TextTable(["TYPE", "ID", "STATUS"])
    for part in parts.dropFirst() {
      table.add([part.type, part.id.text, part.json["status"]?.string?.shortened(to: TextLimit.code) ?? "-"])
    }
    console.write("\n" + table.text)
  }
}
