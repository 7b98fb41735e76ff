import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetHTTP
import QuartetIdentifiers
import QuartetJSON
import Synchronization

// The supported searches. A service's work lists are selected by custom parameters, such as `dispatch-queue`. With
// FHIR's standard `status` and `owner`, callers would expect any value to work, which the indexes do not support.
extension SearchDefinition {
  static func all(of type: String) -> [SearchDefinition] { byType[type] ?? [byID(of: type)] }

  private static let byType: [String: [SearchDefinition]] = table.reduce(into: [:]) {
    $0[$1.type, default: [byID(of: $1.type)]].append($1)
  }

  private static func byID(of type: String) -> SearchDefinition {
    SearchDefinition(type, Parameter(name: "_id", kind: "token", form: "ID[,ID]")) { question in
      var ids: [ResourceID] = []
      for id in try question.all(
        "_id", isList: true, { ReferenceParser.reference($0, to: type, base: question.reader.base) })
      {
        do {
          let id = try await question.reader.call.storedID(type, id)
          let found = try await question.store.newest(type, id)
          if !found.isHidden, !ids.contains(id) { ids.append(found.name.id) }
        } catch  where Problem(error).status == .notFound {
          guard ArchivableResources.types.contains(type) else { continue }
          try await question.reader.warnOfArchive(in: id.home.map { [$0] } ?? Nation.allCases)
        }
      }
      return ids
    }
  }

  private static let table: [SearchDefinition] =
    patients + encounters + parts + ofPatients + tasks + bookings + prescribing + [
      AuditEventEndpoint.search, visitsByIdentifier,
    ]

  private static func reference(_ name: String, to type: String) -> Parameter {
    Parameter(name: name, kind: "reference", form: type == "Patient" ? "Patient/ID or SYSTEM|NUMBER" : "\(type)/ID")
  }

  private static func text(_ name: String, _ form: String = "NATION/ODS") -> Parameter {
    Parameter(name: name, kind: "special", form: form)
  }

  private static func halves(_ text: String, at separator: Character) -> (String, String)? {
    text.firstIndex(of: separator).map { (String(text[..<$0]), String(text[$0...].dropFirst())) }
  }

  private static let patients: [SearchDefinition] = [
    SearchDefinition(
      "Patient",
      Parameter(
        name: "identifier", kind: "token",
        form: "NUMBER or SYSTEM|NUMBER of a valid NHS, CHI or H&C number, or your own SYSTEM|VALUE")
    ) {
      if let name = $0.ownIdentifier(of: "Patient") { return try await $0.lookUp(name).searchResults.map(\.survivor) }
      let number: PatientNumber = try $0.value(PatientNumber.init(searchValue:))
      return try await $0.store.readingAhead(holdersOf: number).findPatients(number).patients.map(\.patient)
    }
  ]

  /// This search comes last in the table, so that `identifier` is a filter beside any other search's parameter.
  private static let visitsByIdentifier: SearchDefinition = SearchDefinition(
    "Encounter", Parameter(name: "identifier", kind: "token", form: "your own SYSTEM|VALUE")
  ) { question in
    try await question.lookUp(question.value { _ in question.ownIdentifier(of: "Encounter") }).searchResults.map(
      \.record)
  }

  private static let encounters: [SearchDefinition] =
    ["patient", "subject"].map { name in
      SearchDefinition("Encounter", reference(name, to: "Patient")) {
        let patient: ResourceID = try await $0.reference(to: "Patient")
        let found: (calls: [EncounterFound], warnings: [EncounterWarning]) = try await $0.store.encountersAndWarnings(
          of: patient, limit: $0.limit)
        if found.calls.isEmpty, try await $0.store.current(R4.Patient.type, patient) == nil {
          $0.reader.notes.facts.withLock { $0.isPatientUnknown = true }
        }
        $0.reader.warnOnce(of: found.warnings)
        return found.calls.map(\.encounter)
      }
    } + [
      SearchDefinition("Encounter", text("open-at")) {
        try await $0.store.openEncounters(
          at: try $0.value(ReferenceParser.service), limit: $0.limit
        )
        .map(\.encounter)
      },
      ChangedCallSearch.search,
    ]

  private static let partsNamingEncounter: [String] = [
    "Task", "ServiceRequest", "MedicationRequest", "QuestionnaireResponse", "CarePlan", "Communication", "Observation",
    "Condition", "Procedure", "AllergyIntolerance",
  ]

  private static let parts: [SearchDefinition] =
    (partsNamingEncounter.map { ($0, "encounter") }
    + [("MedicationDispense", "context"), ("Appointment", "for-encounter"), ("Encounter", "part-of")]).map {
      type, name in
      SearchDefinition(scanning: type, reference(name, to: "Encounter")) {
        try await $0.store.parts(
          type, of: try await $0.reference(to: "Encounter"), limit: $0.limit)
      }
    }

  /// The types that are searched in a patient's record: all that R4 gives a patient. Encounters have their own index.
  static let typesInRecord: [String] =
    ResourceValidator.resourceTypes.filter { type in
      type != "Encounter" && PatientReference.members.contains { ResourceValidator.defines($0, in: type) }
    } + ["Appointment"]

  private static let typesWithSubject: [String] = typesInRecord.filter { ResourceValidator.defines("subject", in: $0) }

  private static let ofPatients: [SearchDefinition] =
    (typesInRecord.map { ($0, "patient") } + typesWithSubject.map { ($0, "subject") }).map { type, name in
      SearchDefinition(scanning: type, reference(name, to: "Patient")) { try await $0.ofPatient(type) }
    }

  private static let tasks: [SearchDefinition] = [
    SearchDefinition(
      "Task", text("dispatch-queue"), Parameter(name: "due-before", kind: "special", form: "DATE", times: 0...1)
    ) {
      let service = try $0.value(ReferenceParser.service)
      guard
        let due = try $0.optional(
          "due-before", { SearchDate($0.first?.isNumber == true ? "lt" + $0 : $0)?.upperBoundAlone })
      else {
        return try await $0.store.dispatchQueue(of: service, limit: $0.limit).map(\.task)
      }
      return try await $0.store.breaching(before: due, of: service, limit: $0.limit).map(\.task)
    },
    SearchDefinition("Task", text("callback-queue")) { question in
      let (items, now) = try await question.store.callbacksInKeyOrder(
        of: try question.value(ReferenceParser.service), atLeast: question.limit)
      let retries: [Instant] = items.filter { $0.originalDeadline != nil }.compactMap(\.deadline)
      let time: Instant = question.reader.notes.facts.withLock { facts in
        let time: Instant = facts.orderedAt ?? now
        if !retries.isEmpty { facts.orderedAt = time }
        facts.reorderedAt = retries.filter { $0 > time }.min()
        return time
      }
      return items.withRetriesInPlace(at: time).prefix(question.limit).map(\.task)
    },
    SearchDefinition("Task", text("unit", "NATION/ODS/CALLSIGN")) {
      try await $0.store.task(of: try $0.value(ReferenceParser.unit)).map { [$0] } ?? []
    },
  ]

  /// Parses the healthcare service, and the time range in the date parameter `name`. Returns nil if the range is empty.
  private static func period(_ question: SearchArguments, _ name: String) async throws -> (
    Nation, String, Instant, Instant
  )? {
    let (nation, service) = try question.value {
      halves($0, at: "/").flatMap { name, id in Nation(name).map { ($0, id) } }
    }
    let dates = try question.all(name) { SearchDate($0) }
    guard let from = dates.compactMap(\.from).max() ?? Instant(milliseconds: 0),
      let before = dates.compactMap(\.before).min() ?? Instant("9999-12-31T00:00:00Z"), from < before
    else { return nil }
    try await question.reader.warnOfArchive(in: [nation], since: from)
    return (nation, service, from, before)
  }

  private static let bookings: [SearchDefinition] = [
    SearchDefinition(
      "Slot", text("service", "NATION/DOS-ID"),
      Parameter(name: "start", kind: "date", form: "DATE, optionally prefixed with ge, gt, le or lt", times: 0...2),
      Parameter(name: "status", kind: "token", form: "STATUS", times: 0...1)
    ) { question in
      guard let (nation, service, from, before) = try await period(question, "start") else { return [] }
      return try await question.store.slots(
        ofService: service, at: nation, from: from, before: before,
        status: try question.optional("status") { SlotStatus(rawValue: $0) }, limit: question.limit
      ).map(\.slot)
    },
    SearchDefinition(
      "Appointment", text("service", "NATION/DOS-ID"),
      Parameter(name: "date", kind: "date", form: "DATE, optionally prefixed with ge, gt, le or lt", times: 0...2)
    ) { question in
      guard let (nation, service, from, before) = try await period(question, "date") else { return [] }
      return try await question.store.appointments(
        ofService: service, at: nation, from: from, before: before, limit: question.limit)
    },
    SearchDefinition("Appointment", reference("holds-slot", to: "Slot")) {
      try await $0.store.holder(ofSlot: try await $0.reference(to: "Slot")).map { [$0] } ?? []
    },
  ]

  private static let prescriptionForms: [String: PrescriptionForm] = [
    Vocabulary.prescriptionNumber: .electronic, Vocabulary.paperFormNumber: .paper,
  ]

  private static let prescribing: [SearchDefinition] = [
    SearchDefinition("MedicationRequest", Parameter(name: "group-identifier", kind: "token", form: "SYSTEM|NUMBER")) {
      let (form, number) = try $0.value {
        halves($0, at: "|").flatMap { system, number in prescriptionForms[system].map { ($0, number) } }
      }
      // The check character may be '+', which arrives as a blank unless it was percent-encoded.
      let restored: String? = try? PrescriptionNumber(number.replacing(" ", with: "+")).text
      return try await $0.store.prescription(
        form == .electronic ? restored ?? number : number, form
      ).map(\.id)
    },
    SearchDefinition("MedicationRequest", text("pharmacy", "ODS")) { question in
      let pharmacy = try question.value { Service(.england, $0)?.code }
      var items: [ResourceID] = []
      for nation in Nation.allCases where items.count < question.limit {
        items += try await question.store.prescriptions(
          forPharmacy: pharmacy, issuedIn: nation, limit: question.limit - items.count
        ).map(\.item)
      }
      try await question.reader.warnOfArchive(in: Nation.allCases)
      return items
    },
    SearchDefinition("Communication", text("outbox", "NATION/pem or NATION/eps")) {
      let (nation, channel) = try $0.value { text -> (Nation, OutboxChannel)? in
        guard let (name, code) = halves(text, at: "/"), let nation = Nation(name) else { return nil }
        return OutboxChannel(rawValue: code).map { (nation, $0) }
      }
      guard let end = Instant("9999-12-31T00:00:00Z") else { preconditionFailure("instants reach the year 9999") }
      return try await $0.store.outbox(channel, of: nation, before: end, limit: $0.limit).map(
        \.message)
    },
  ]
}
