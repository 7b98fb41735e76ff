import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

/// `quartet prescription …`: what became of prescriptions.
enum PrescriptionCommands {
  static let group = DeskGroup(
    "prescription", "Inspect, cancel and dispense prescriptions",
    discussion: "'quartet encounter prescribe' issues each one once, under a number that is never reused.",
    examples: [
      .init("quartet prescription status 24F5DA-A83008-7EFE6Z", "Its items and their status."),
      .init("quartet prescription list FH123 --nation england", "List the items sent to a pharmacy."),
    ],
    commands: [status, list, SafetyCommands.ofItem, dispense, supply, void, cancel, cancelItem])

  private static let item = ArgumentSpec("ITEM", "The id of one of its items, or MedicationRequest/ID.")

  private static let status = DeskCommand(
    "status", "Show a prescription's items and their status",
    discussion: """
      Searches all four nations. Exit code 1 when the number is not recorded here. The summary lists the dispenses, but \
      names no medicine; --json has the full resources.
      """,
    arguments: [ArgumentSpec("NUMBER", "The electronic prescription's number, or a paper form's serial number.")],
    options: [
      OptionSpec(
        "--form", "FORM", "electronic (default) or paper.", .word(PrescriptionForm.allCases.map(\.rawValue)))
    ] + DeskWords.asking,
    examples: [.init("quartet prescription status 24F5DA-A83008-7EFE6Z",
      "Check whether a prescription was dispensed.")],
    work: { try await $0.prescriptionStatus() })

  private static let list = DeskCommand(
    "list", "List a pharmacy's prescription items, latest first",
    arguments: [ArgumentSpec("ODS", "The pharmacy's code.", .one, .organisation)],
    options: [OptionSpec("--nation", "NATION", "Only those issued in this nation. Default all four.", .nation), DeskWords.limit] + DeskWords.asking,
    examples: [.init("quartet prescription list FH123 --nation england", "List the items sent to the pharmacy FH123.")],
    work: { try await $0.listPrescriptions($0.invocation.required(0)) })

  private static let dispense = DeskCommand.operation(
    "dispense", "Record that an item was dispensed",
    discussion: """
      Read 'quartet prescription safety' first, and record the dispense before you hand the medicine over, because \
      this command refuses an expired item, and warns if the patient has allergies or the call was reassigned to \
      another patient. With --partly, the rest can be dispensed later.
      """,
    arguments: [item],
    options: [
      OptionSpec("--pharmacy", "ODS", "Which pharmacy.", .organisation), OptionSpec("--partly", nil,
        "Only part of the item is dispensed now."),
      OptionSpec("--quantity", "AMOUNT", "How much is handed over now, as 14 or '50 ml'."),
    ] + DeskWords.writing,
    examples: [.init("quartet prescription dispense ITEM --pharmacy FH123", "Dispensed in full.")],
    make: { desk in
      let pharmacy = try desk.need("--pharmacy", "the dispensing pharmacy's ODS code")
      let quantity = try desk.quantity()
      var dispense = RecordDispense(
        try await desk.subject(R4.MedicationRequest.type, "ITEM"), by: pharmacy,
        isWhole: !desk.invocation.has("--partly"))
      dispense.quantity = quantity.map { RecordDispense.Quantity($0.number, unit: $0.unit) }
      return dispense
    },
    answer: { operation, written in
      DeskAnswer(
        [
          JSONMember("item", written.resources.first?.json ?? .null),
          JSONMember("dispense", written.resources.dropFirst().first?.json ?? .null),
        ], operation.isWhole ? "dispensed" : "partly dispensed")
    })

  private static let void = DeskCommand.operation(
    "void", "Mark a dispense as entered in error",
    discussion: """
      'quartet prescription status' lists an item's dispenses, and 'quartet patient list ID medicines' also the \
      supplies without a prescription. Voiding a dispense never reopens an item that has ended: issue a new \
      prescription instead. If the item is still open and has no other dispense, it returns to the pharmacy that it \
      was first sent to.
      """,
    arguments: [ArgumentSpec("DISPENSE", "Its id, or MedicationDispense/ID.")], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet prescription void DISPENSE --reason 'not handed over'",
      "Void a dispense that was recorded by mistake.")],
    make: { desk in
      let reason = try desk.need("--reason", "why the dispense is voided")
      return RecordDispense.Voiding(try await desk.subject(R4.MedicationDispense.type, "DISPENSE"), reason: reason)
    },
    answer: { _, written in DeskAnswer([JSONMember("dispense", written.resources.first?.json ?? .null)], "voided") })

  private static let cancel = DeskCommand.operation(
    "cancel", "Cancel a whole prescription before any of it is dispensed",
    discussion: "'quartet prescription cancel-item' stops one item, even after others were dispensed.",
    arguments: [item], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet prescription cancel ITEM --reason 'wrong dose'", "All its items are cancelled.")],
    make: { desk in
      let reason = try desk.need("--reason", "why the prescription is cancelled")
      return CancelPrescription(try await desk.subject(R4.MedicationRequest.type, "ITEM"), reason: reason)
    },
    answer: { _, written in
      let items = written.resources.filter { $0.type == R4.MedicationRequest.type }
      return DeskAnswer([JSONMember("items", .array(items.map(\.json)))], "\(items.count) items cancelled")
    })

  private static let cancelItem = DeskCommand.operation(
    "cancel-item", "Stop one item of a prescription, or what is left of it",
    discussion: "The other items are unchanged. A partly dispensed item gets the status stopped.",
    arguments: [ArgumentSpec("ITEM", "Its id, or MedicationRequest/ID.")], options: [DeskWords.reason] + DeskWords.writing,
    examples: [.init("quartet prescription cancel-item ITEM --reason allergy", "No more of it is dispensed.")],
    make: { desk in
      let reason = try desk.need("--reason", "why the item is being stopped")
      return CancelItem(try await desk.subject(R4.MedicationRequest.type, "ITEM"), reason: reason)
    },
    answer: { _, written in
      DeskAnswer([JSONMember("item", written.resources.first?.json ?? .null)], "the item can no longer be dispensed")
    })
}

extension EncounterDesk {
  /// A pharmacy near a border is sent prescriptions from both sides, so all nations are asked unless one is named.
  fileprivate func listPrescriptions(_ pharmacy: String) async throws -> ExitCode {
    let (limit, timeout) = (try readLimit(), try invocation.timeout())
    var (items, silent): ([PrescriptionFound], [Nation]) = ([], [])
    if let nation = try FHIRCommands.nation(invocation) {
      items = try await store.within(timeout).prescriptions(forPharmacy: pharmacy, issuedIn: nation, limit: limit)
    } else {
      let found = try await store.within(timeout).prescriptions(forPharmacy: pharmacy, limit: limit)
      (items, silent) = (found.value, found.silent)
    }
    items = try limited(items)
    let orders = try await orders(R4.MedicationRequest.type, items.map(\.item))
    let asked = try FHIRCommands.nation(invocation).map { [$0] } ?? Nation.allCases.filter { !silent.contains($0) }
    let oldest = items.count < limit - 1 ? nil : items.last?.issued
    let warnings = try await store.within(timeout).archiveWarnings(in: asked, since: oldest)
    let byID = Dictionary(grouping: orders, by: \.id)
    func order(_ item: PrescriptionFound) -> ListedOrder? { byID[item.item]?.first { $0.id.home == item.item.home } }
    if invocation.isJSON {
      let rows: [JSONValue] = items.map {
        let row: JSONValue = [
          "item": .string("MedicationRequest/\($0.item)"), "issued": .time($0.issued, isKnown: $0.isIssueKnown, $0.partialIssue),
          "status": .string($0.status.rawValue),
        ]
        return (order($0)?.itemColumns ?? []).added(to: row, of: order($0))
      }
      print(warning: warnings, ["items": .array(rows), "silent": silent.json])
    } else {
      let details = ["NUMBER", "NAME", "BORN", "ALERTS", "MEDICINE", "QUANTITY", "DOSAGE", "PRESCRIBER", "SUPPLIED", "ALLERGIES", "FLAGS"]
      var table = TextTable(["ITEM", "ISSUED", "STATUS"] + details)
      for item in items {
        table.add([item.item.text, item.issued.shown(isKnown: item.isIssueKnown, item.partialIssue), item.status.rawValue]
          + (order(item)?.itemCells ?? details.map { _ in Self.unknown }))
      }
      console.write(table.text)
      if items.isEmpty, silent.isEmpty {
        let scope: String = invocation.has("--nation") ? ", and omit --nation to search all four nations" : ""
        reportEmptyList(check: "the pharmacy's code with 'quartet prescription status NUMBER'\(scope)")
      }
      show(orders.flatMap(\.warnings) + warnings)
    }
    return report(silent: silent)
  }

  fileprivate func prescriptionStatus() async throws -> ExitCode {
    let form = try member("--form", of: PrescriptionForm.self) ?? .electronic
    let number = invocation.required(0)
    let timeout = try invocation.timeout()
    let items = try await reading { () async throws(EncounterError) in
      try await store.within(timeout).prescription(number, form)
    }
    for item in items { try noteAccess(to: PatientReference(in: item.resource.json)?.record, near: item.nation) }
    var warnings = try await store.within(timeout).orders(R4.MedicationRequest.type, items.map(\.id)).flatMap(\.warnings)
    var dispenses: [ResourceID: [R4.MedicationDispense]] = [:]
    for item in items {
      do { dispenses[item.id] = try await store.within(timeout).dispenses(of: item.id) } catch {
        warnings.append(EncounterWarning(.unchecked, "the item's dispenses could not be read", about: ["MedicationRequest/\(item.id)"]))
      }
    }
    // Some were imported that break the rule. A slip has none, and must not look like a number that nobody used.
    if items.isEmpty, form == .electronic {
      do {
        _ = try PrescriptionNumber(number)
      } catch {
        throw CommandFailure.usage(
          "NUMBER takes an electronic prescription's number, such as 24F5DA-A83008-7EFE6Z; this one \(error). "
            + "For a paper form, add --form paper")
      }
    }
    if invocation.isJSON {
      console.json([
        "items": .array(
          items.map {
            [
              "item": .string("MedicationRequest/\($0.id)"), "version": .integer($0.version),
              "keyspace": .string($0.nation.description), "status": .string($0.resource.status?.rawValue ?? ""),
              "resource": $0.resource.json, "dispenses": dispenses[$0.id].map { .array($0.map(\.json)) } ?? .null,
            ]
          }),
        "warnings": .array(warnings.map(\.json)),
      ])
    } else if items.isEmpty {
      console.say("no prescription with this number is recorded here: check it with 'quartet prescription list ODS'")
    } else {
      var table = TextTable(["ITEM", "KEYSPACE", ">VERSION", "STATUS", "PHARMACY"])
      for item in items {
        table.add([
          item.id.text, item.nation.description, "\(item.version)", item.resource.status?.rawValue ?? "-",
          item.resource.pharmacy ?? "-",
        ])
      }
      console.write(table.text)
      printDispenses(items.flatMap { item in (dispenses[item.id] ?? []).map { (item.id, $0) } })
      show(warnings)
    }
    return items.isEmpty ? .no : .ok
  }

  private func printDispenses(_ dispenses: [(item: ResourceID, dispense: R4.MedicationDispense)]) {
    guard !dispenses.isEmpty else { return }
    var table = TextTable(["DISPENSE", "ITEM", "WHEN", "STATUS", "PHARMACY", "QUANTITY"])
    for (item, dispense) in dispenses {
      let cells: [String?] = [
        dispense.id?.text, item.text, dispense.handedOver?.shown, dispense.json["status"]?.string, dispense.pharmacy,
        dispense.json["quantity"]?.quantityText,
      ]
      table.add(cells.map { $0?.shortened(to: TextLimit.code) ?? Self.unknown })
    }
    console.write("\n" + table.text)
  }
}
