import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

extension PatientCommands {
  /// `quartet patient accesses`
  static let accesses: DeskCommand = DeskCommand(
    "accesses", "Search the access log of reads, writes and refusals",
    discussion: """
      With PATIENT, it lists the accesses to every record that is certainly that person's, in all four nations, latest \
      first. Without PATIENT, it searches the whole log, which needs the role auditor, and lists each nation's entries \
      in the order they were stored. Give --since to limit how much of the log that search must read.

      A read that is repeated within ten minutes is logged only once, so set --since ten minutes before the period \
      that interests you. Queues, boards and full exports are logged under the patient 'everybody'. A program that \
      holds the key file can read without a trace.
      """,
    arguments: [ArgumentSpec("PATIENT", "Its id, Patient/ID, or everybody.", .optional)],
    options: [
      OptionSpec(
        "--by", "NAME",
        "Only accesses by this user, token, certificate, supplier or OpenID Connect issuer. A FHIR server's name also "
          + "matches the accesses made through that server."),
      OptionSpec("--since", "TIME", "Start time, such as 10/1/2026 09:30, or how long ago, such as 7d."),
      OptionSpec("--until", "TIME", "End time, in the same forms."),
      OptionSpec("--break-glass", nil, "Only accesses that opened a restricted record or lifted its restriction."),
      OptionSpec("--refused", nil, "Only refusals."),
      OptionSpec(
        "--group", "BY", "Count all entries by patient, reader (the token or certificate) or user.",
        .word(AccessLogTally.GroupByField.allCases.map(\.rawValue))),
      OptionSpec("--all", nil, "List all pages."),
      OptionSpec(
        "--limit", "N", "The size of one page. Without it, a list of over 100 entries exits with 75.", .wholeNumber),
      OptionSpec("--after", "CURSOR", "Continue where a page has ended."), DeskWords.maxAge,
    ] + DeskWords.reading,
    examples: [
      .init("quartet patient accesses ID --all --json", "List every access to this patient's records."),
      .init(
        "quartet patient accesses --by b/token/web --since 7d --group patient",
        "List the patients whose records this token accessed in the last seven days."),
      .init(
        "quartet patient accesses --break-glass --since 7d",
        "List the last seven days' emergency accesses to restricted records."),
    ],
    work: { try await $0.searchAccessLog() })
}

extension EncounterDesk {
  private static let accessPageMax: Int = 10_000

  private func accessQuery() async throws -> AccessQuery {
    var query = AccessQuery()
    query.reader = invocation.text("--by").map { Invocation.principalText(Invocation.accountText($0)) }
    query.from = try AuditCommand.time("--since", invocation).flatMap { Instant(milliseconds: $0.milliseconds) }
    // `--until` is inclusive, so the exclusive bound is the start of the next second.
    query.before = try AuditCommand.time("--until", invocation).flatMap {
      Instant(milliseconds: ($0.milliseconds / 1_000 + 1) * 1_000)
    }
    if let from = query.from, let before = query.before, before <= from {
      throw CommandFailure.usage("--until is before --since")
    }
    query.isBreakGlass = invocation.has("--break-glass")
    if invocation.has("--refused") { query.kinds = [.refusal] }
    if let word = invocation.command.arguments.first {
      do throws(CommandFailure) {
        query.patient =
          word.lowercased().trimmingPrefix("patient/") == Access.everybody
          ? ResourceID(Access.everybody) : try await subject(R4.Patient.type, "PATIENT")
      } catch {
        var failure = error
        if (try? PatientNumber(word)) != nil {
          failure.message += "; for a national number, 'quartet patient find' gives the id"
        }
        throw failure
      }
    } else if invocation.has("--max-age") {
      throw CommandFailure.usage("--max-age can be used only with a PATIENT: searching the whole log needs a quorum")
    }
    return query
  }

  fileprivate func searchAccessLog() async throws -> ExitCode {
    let (query, timeout) = (try await accessQuery(), try invocation.timeout())
    var tally = invocation.text("--group").flatMap(AccessLogTally.GroupByField.init).map {
      AccessLogTally(grouping: $0)
    }
    let limit = invocation.has("--all") || tally != nil ? .max : invocation.has("--limit") ? try limit() : 100
    let silent = try await store.silentNations(within: min(timeout / 2, .seconds(3)))
    var (next, count) = (invocation.text("--after"), 0)
    var entries: [JSONValue] = []
    var possible: [String] = []
    var warnings: [EncounterWarning] = []
    repeat {
      let page: AccessPage
      do {
        page = try await store.allowingEachRead(timeout).accesses(
          matching: query, after: next, limit: min(limit - count, Self.accessPageMax), without: silent)
      } catch {
        guard error.code == .notFound, !silent.isEmpty else { throw error }
        throw EncounterError(.unavailable, "'\(silent[0])' did not answer, and the patient was not found elsewhere")
      }
      (next, count) = (page.next, count + page.accesses.count)
      possible = page.possible.map { "\(R4.Patient.type)/\($0)" }
      warnings = page.warnings
      if tally != nil {
        for access in page.accesses { tally?.add(access) }
      } else if invocation.isJSON {
        entries += page.accesses.map(\.json)
      } else if !page.accesses.isEmpty {
        printTable(of: page.accesses, namingPatients: query.patient == nil)
      }
      if let next, count < limit {
        console.progress("\(count) entries found so far, at cursor \(next)", isMilestone: false)
      }
    } while next != nil && count < limit
    if invocation.isJSON {
      print(
        warning: warnings,
        tally.map { ["groups": $0.json, "silent": silent.json] } ?? [
          "accesses": .array(entries), "more": .bool(next != nil), "next": next.map { .string($0) } ?? .null,
          "silent": silent.json, "possible_records": .array(possible.map { .string($0) }),
        ])
    } else {
      if let tally, count > 0 { console.write(tally.text) }
      if let patient = query.patient, patient.text != Access.everybody {
        console.say("Readers of queues and boards are listed under 'everybody'.")
      }
      if !possible.isEmpty {
        console.say("These may be the patient's records too: \(possible.joined(separator: ", "))")
      }
      show(warnings)
      if let next { console.say("There may be more: add --all, or --after \(next)") }
      if count == 0 {
        console.say(
          "No entry matches."
            + (query.reader == nil ? "" : " To see which names are in the log, replace --by with --group user."))
      }
    }
    if next != nil, !invocation.has("--limit") { gaps.noteOmission() }
    return report(silent: silent)
  }

  private func printTable(of accesses: [RecordedAccess], namingPatients: Bool) {
    var table = TextTable(
      ["WHEN", "ACTION"] + (namingPatients ? ["PATIENT"] : []) + ["USER", "CREDENTIAL", "SUBJECT", "PURPOSE"])
    for access in accesses {
      let what =
        access.subjects.prefix(1) + (access.subjects.count > 1 ? ["and \(access.subjects.count - 1) more"] : [])
      let why = [
        access.purpose, access.breakGlass.map { "BREAK-GLASS: \($0)" },
        access.isUnchecked ? "restriction unchecked" : nil, access.liftsRestriction ? "RESTRICTION LIFTED" : nil,
      ]
      let cells =
        (namingPatients ? [access.patient.text] : []) + [
          access.userText, access.credential, what.joined(separator: " "),
          why.compactMap(\.self).joined(separator: "; "),
        ]
      table.add([access.at.shown, access.operation] + cells.map { $0.isEmpty ? "-" : $0 })
    }
    console.write(table.text)
  }
}

/// Counts access log entries by patient, reader or user, for `--group`.
private struct AccessLogTally {
  struct Counts {
    var reads: Int = 0
    var writes: Int = 0
    var refusals: Int = 0
    var first: Instant
    var last: Instant
  }

  enum GroupByField: String, CaseIterable { case patient, reader, user }

  let grouping: GroupByField
  var groups: [String: Counts] = [:]

  mutating func add(_ access: RecordedAccess) {
    // A read of a list, such as a dispatch queue, is logged under the placeholder patient `everybody`. Group such an
    // entry by the list's name instead, so that an auditor can tell which calls the reader saw.
    let subject = access.patient.text == Access.everybody ? access.subjects.first : nil
    let name =
      switch grouping {
      case .patient: subject ?? "Patient/\(access.patient)"
      case .reader: access.credential
      case .user: "\(access.userText) (\(access.credential))"
      }
    var counts = groups[name] ?? Counts(first: access.at, last: access.at)
    counts[keyPath: access.isRefused ? \Counts.refusals : access.isRead ? \.reads : \.writes] += 1
    (counts.first, counts.last) = (min(counts.first, access.at), max(counts.last, access.at))
    groups[name] = counts
  }

  var json: JSONValue {
    .array(
      groups.sorted { $0.key < $1.key }.map { name, counts in
        [
          "name": .string(name), "reads": .integer(counts.reads), "writes": .integer(counts.writes),
          "refusals": .integer(counts.refusals), "first": .string("\(counts.first)"), "last": .string("\(counts.last)"),
        ]
      })
  }

  var text: String {
    var table = TextTable([
      grouping == .patient ? "PATIENT OR LIST" : grouping.rawValue.uppercased(), ">READS", ">WRITES", ">REFUSED",
      "FIRST", "LAST",
    ])
    for (name, counts) in groups.sorted(by: { $0.key < $1.key }) {
      table.add([
        name, "\(counts.reads)", "\(counts.writes)", "\(counts.refusals)", counts.first.shown, counts.last.shown,
      ])
    }
    return table.text
  }
}

extension RecordedAccess {
  /// The name of the token or certificate that the reader used. For an access through a FHIR server, `certificate` is
  /// the server's own, and the server puts its caller's name in `agent.software`. So prefer `agent.software` if it is a
  /// principal's name.
  fileprivate var credential: String {
    Principal(agent.software) == nil ? certificate ?? agent.software : agent.software
  }

  fileprivate var userText: String { agent.displayName.map { "\($0) <\(agent.user)>" } ?? agent.user }

  fileprivate var json: JSONValue {
    var json: JSONValue = [
      "at": .string("\(at)"), "operation": .string(operation), "request": .string("\(request)"),
      "patient": .string("Patient/\(patient)"), "keyspace": .string("\(nation)"), "user": .string(agent.user),
      "role": .string(agent.role), "organisation": .string(agent.organisation), "software": .string(agent.software),
      "subjects": .array(subjects.map { .string($0) }), "purpose": purpose.map { .string($0) } ?? .null,
      "break_glass": breakGlass.map { .string($0) } ?? .null, "unchecked": .bool(isUnchecked),
      "lifts_restriction": .bool(liftsRestriction), "certificate": certificate.map { .string($0) } ?? .null,
    ]
    json.setMember("user_name", to: .text(agent.displayName))
    json.setMember("session", to: .text(agent.session))
    json.setMember("session_signer", to: .text(agent.sessionSigner))
    return json
  }
}
