import QuartetBase
import QuartetEncounters
import QuartetFHIR
import QuartetIdentifiers
import QuartetJSON

// All FHIR operations. They have the same names as in the encounters library and the audit trail.
extension FHIROperation {
  static let all: [FHIROperation] =
    calls + patients + allergies + dispatch + callbacks + bookings + prescribing + messages

  private static let reason = OperationParameter("reason")
  private static let lease = OperationParameter(
    "lease", "integer", "The lease number that the claim operation returned.")
  private static let unit = OperationParameter("unit", "string", "NATION/ODS/CALLSIGN, such as england/RX6/A1")
  private static let nation = OperationParameter(
    "nation", "code", Nation.allCases.map(\.description).joined(separator: ", "))
  private static let due = OperationParameter("due", "instant")
  private static let despiteDeath = OperationParameter("despiteDeath", "boolean").optional
  private static let claim: [OperationParameter] = [
    OperationParameter("holder"), OperationParameter("seconds", "integer").optional,
  ]
  private static let firstStatus = OperationParameter(
    "status", "code",
    "planned, arrived or in-progress. The default is the status that the encounter states, or else arrived."
  ).optional
  private static let priority = OperationParameter(
    "priority", "code",
    Nation.allCases.map { "In \($0): \(Priority.ambulance(of: $0).map(\.code).joined(separator: ", ")). " }.joined()
      + "Without an ambulance: " + Priority.withoutAmbulance.map(\.code).joined(separator: ", "))

  private static let calls: [FHIROperation] = [
    FHIROperation(
      on: "Encounter", takesID: false, "Opens an encounter for a known patient or a new one.",
      [
        .service("service"), .reference("patient", to: "Patient").optional,
        OperationParameter("newPatient", "Patient").optional,
        OperationParameter("encounter", "Encounter"), firstStatus,
      ],
      example: [
        "newPatient": ["resourceType": "Patient", "gender": "female"],
        "encounter": [
          "resourceType": "Encounter", "class": OperationExamples.emergency, "reasonCode": [["text": "chest pain"]],
        ],
      ]
    ) {
      let subject: OpenEncounter.Subject =
        try $0.given.has("patient", ratherThan: "newPatient")
        ? .patient(try await $0.reference("patient", to: "Patient")) : .new(try $0.given.resource("newPatient"))
      var opening = try OpenEncounter(at: $0.given.service("service"), for: subject, $0.given.resource("encounter"))
      if $0.given.has("status") { opening.status = try $0.given.choice("status") }
      return opening
    },
    FHIROperation(
      on: "Encounter", takesID: false,
      "Opens an encounter with the patient details that the caller gives. Invalid details do not make it fail.",
      [
        .service("service"), OperationParameter("details", "Patient").optional,
        OperationParameter("encounter", "Encounter"),
      ],
      example: [
        "details": OperationExamples.patient,
        "encounter": ["resourceType": "Encounter", "class": OperationExamples.emergency],
      ]
    ) {
      let details =
        try $0.given.all("details") { R4.Patient(json: $0.withoutServerMeta) }.first ?? R4.Patient(unknown: nil)
      return try TakeCall(at: $0.given.service("service"), about: details, $0.given.resource("encounter"))
    },
    FHIROperation(
      on: "Encounter", "Corrects the details of an open call, without changing its place in the queue.",
      [
        OperationParameter("complaint").optional, OperationParameter("location", "Location").optional,
        OperationParameter("telephone").optional,
        OperationParameter("note").optional,
        OperationParameter(
          "scene", "Flag",
          "The Flag must be active, with the code S (safe) or U (unsafe) from \(SceneSafety.system). "
            + "Describe the danger in the code's text."
        ).optional,
      ],
      example: [
        "complaint": "now short of breath",
        "scene": [
          "resourceType": "Flag", "status": "active", "subject": ["display": "the scene"],
          "code": ["coding": [["system": .string(SceneSafety.system), "code": "U"]], "text": "a loose dog"],
        ],
      ]
    ) {
      let scene = try $0.given.all("scene") {
        $0["status"] == nil || $0["status"] == "active" ? SceneSafety($0["code"]) : nil
      }
      .first
      return try AmendEncounter(
        $0.id, complaint: $0.given.optionalText("complaint"), location: $0.given.optionalResource("location"),
        telephone: $0.given.optionalText("telephone"), note: $0.given.optionalText("note"), scene: scene)
    },
    FHIROperation(
      on: "Encounter",
      "Corrects a call's outcome, start, end, clinician or practice, also after the call has ended. "
        + "An unsent message to the practice is replaced, and a claimed or sent one is followed by a correction.",
      [
        reason, OperationParameter("outcome", "Coding").optional, OperationParameter("start", "instant").optional,
        OperationParameter("end", "instant").optional,
        OperationParameter("clinician", "string", "The clinician's name.").optional,
        OperationParameter("sendTo", "string", "The ODS code of a practice that gets the closed call's message.").times(
          0, 16),
      ],
      example: ["reason": "the wrong name was chosen", "clinician": "the duty doctor"]
    ) {
      try AmendEncounter.Correction(
        $0.id, reason: $0.given.reason, outcome: $0.given.has("outcome") ? $0.given.coding("outcome") : nil,
        start: $0.given.instant("start"), end: $0.given.instant("end"), clinician: $0.given.optionalText("clinician"),
        sendTo: $0.given.has("sendTo") ? $0.given.all("sendTo", \.string) : nil)
    },
    FHIROperation(
      on: "Encounter", "Saves the answers of the triage so far.",
      [
        OperationParameter("response", "QuestionnaireResponse"),
        .reference("replacing", to: "QuestionnaireResponse").optional,
      ]
    ) {
      try await RecordTriage(
        $0.id, $0.given.resource("response"), replacing: $0.optionalReference("replacing", to: "QuestionnaireResponse"))
    },
    FHIROperation(
      on: "Encounter",
      "Records the triage result and priority. Open tasks that are less urgent are upgraded to that priority.",
      [OperationParameter("disposition", "Coding"), priority, OperationParameter("plan", "CarePlan").optional]
    ) {
      try SetDisposition(
        $0.id, $0.given.coding("disposition"), priority: $0.given.priority(in: $0.id.home),
        advice: $0.given.optionalResource("plan"))
    },
    FHIROperation(
      on: "Encounter", "Moves an encounter to another status.", [.choice("step", MoveEncounter.Step.self)],
      example: ["step": "attend"]
    ) {
      try MoveEncounter($0.id, $0.given.choice("step"))
    },
    FHIROperation(on: "Encounter", "Transfers an encounter to another service.", [.service("service"), reason]) {
      try TransferCare($0.id, to: $0.given.service("service"), reason: $0.given.reason)
    },
    FHIROperation(
      on: "Encounter", "Ends an encounter. Name the GP practices to notify, or give a reason for sending no message.",
      [
        OperationParameter("outcome", "Coding"), OperationParameter("sendTo", "string", "An ODS code.").times(0, 16),
        OperationParameter("suppressed", "string", "Why no message is sent.").optional,
      ],
      example: ["outcome": OperationExamples.disposition, "sendTo": "A83008"]
    ) {
      let message: CloseEncounter.Message =
        try $0.given.has("sendTo", ratherThan: "suppressed")
        ? .send(to: try $0.given.all("sendTo", \.string)) : .suppressed(reason: try $0.given.text("suppressed"))
      return try CloseEncounter($0.id, outcome: $0.given.coding("outcome"), message: message)
    },
    FHIROperation(
      on: "Encounter",
      "Cancels an encounter. "
        + "If it is a duplicate, its priority, scene danger and details are carried over to the call that is kept.",
      [
        reason, .reference("duplicateOf", to: "Encounter").optional,
        OperationParameter(
          "standDown", "boolean", "Also ends the encounter's waiting tasks and callbacks in the same transaction."
        ).optional,
      ]
    ) {
      var cancelling = try await CancelEncounter(
        $0.id, reason: $0.given.reason, duplicateOf: $0.optionalReference("duplicateOf", to: "Encounter"))
      cancelling.standsDown = try $0.given.flag("standDown") == true ? true : nil
      return cancelling
    },
    FHIROperation(on: "Encounter", "Hides an encounter that should never have been recorded.", [reason]) {
      try MarkEnteredInError($0.id, reason: $0.given.reason)
    },
    FHIROperation(on: "Encounter", "Opens a new encounter that continues an ended one.", [firstStatus]) {
      try ReopenEncounter($0.id, status: $0.given.choice("status", or: .arrived))
    },
    FHIROperation(
      on: "Encounter",
      "Links a call to a patient. A reason is required if the call already has an identified patient, or has ended.",
      [.reference("patient", to: "Patient"), reason.optional]
    ) {
      try await LinkPatient(
        encounter: $0.id, patient: $0.reference("patient", to: "Patient"), reason: $0.given.optionalText("reason"))
    },
    FHIROperation(
      on: "Encounter",
      "Finishes an incomplete $linkPatient, by making the call's remaining resources refer to the linked patient.",
      []
    ) {
      try FinishLink(of: $0.id)
    },
  ]

  private static let patients: [FHIROperation] = [
    FHIROperation(
      on: "Patient", takesID: false, "Registers a patient.", [nation, OperationParameter("patient", "Patient")],
      example: ["patient": OperationExamples.patient]
    ) {
      try RegisterPatient(at: $0.given.nation, $0.given.resource("patient"))
    },
    FHIROperation(
      AmendPatient.self, on: "Patient", "Replaces a patient's details, as PUT does.",
      [OperationParameter("patient", "Patient")],
      example: [
        "patient": .object((OperationExamples.patient.members ?? []) + [JSONMember("meta", ["versionId": "1"])])
      ]
    ) {
      try await $0.writer.amend($0.id, to: $0.given.one("patient") { $0 })
    },
    FHIROperation(
      on: "Patient", "Corrects a patient's NHS, CHI or H&C number.",
      [OperationParameter("number", "string", "SYSTEM|NUMBER"), OperationParameter("isVerified", "boolean")],
      example: ["number": .string("\(PatientNumber.Scheme.nhs.system)|9990000026"), "isVerified": true]
    ) {
      try CorrectNumber(
        of: $0.id, to: $0.given.one("number") { $0.string.flatMap(PatientNumber.init(searchValue:)) },
        isVerified: $0.given.one("isVerified", \.bool))
    },
    FHIROperation(
      on: "Patient", "Merges this record into another of the same person.", [.reference("survivor", to: "Patient")]
    ) {
      try await MergePatients($0.id, into: $0.reference("survivor", to: "Patient"))
    },
  ]

  private static let allergies: [FHIROperation] = [
    FHIROperation(
      on: "Patient", "Records an allergy or intolerance.",
      [OperationParameter("allergy", "AllergyIntolerance"), .reference("encounter", to: "Encounter").optional]
    ) {
      try await RecordAllergy(
        $0.given.resource("allergy"), of: $0.id, in: $0.optionalReference("encounter", to: "Encounter"))
    },
    FHIROperation(
      on: "AllergyIntolerance", "Ends an allergy, so that prescribers are not warned of it.",
      [.choice("status", EndAllergy.Ending.self), reason]
    ) { try EndAllergy($0.id, as: $0.given.choice("status"), reason: $0.given.reason) },
  ]

  private static let dispatch: [FHIROperation] = [
    FHIROperation(
      on: "Encounter",
      "Requests an ambulance from a service in any nation. "
        + "A second request with the same `need` is merged into the open one, and may raise its priority.",
      [
        .service("service"), priority,
        OperationParameter("location", "Location", "Defaults to the call's location.").optional,
        OperationParameter(
          "need", "string",
          "A label for what is needed. To create a second task for the call, use a new label, such as backup. "
            + "It is stored unencrypted, so put no patient data in it."
        ).optional,
        OperationParameter("clockStart", "instant").optional,
      ],
      example: ["location": R4.Location("by the bandstand").json]
    ) {
      let service = try $0.given.service("service")
      var request = try RequestAmbulance(
        for: $0.id, from: service, $0.given.priority(in: service.nation, $0.id.home),
        at: $0.given.optionalResource("location") ?? .unstated, clockStart: $0.given.instant("clockStart"))
      request.need = try $0.given.optionalText("need") ?? request.need
      return request
    },
    FHIROperation(on: "Task", "Claims a task in the dispatch queue for a limited time.", claim) {
      var claim = try ClaimTask($0.id, holder: $0.given.text("holder"))
      claim.seconds = try $0.given.seconds ?? claim.seconds
      return claim
    },
    FHIROperation(on: "Task", "Releases the claim on a task or a callback. No failed attempt is recorded.", [lease]) {
      try ReleaseTask($0.id, lease: $0.given.lease)
    },
    FHIROperation(
      on: "Task", "Allocates a unit to a task. To allocate the lead unit, claim the task first and pass its `lease`.",
      [unit, .choice("part", AllocateUnit.Part.self).optional, lease.optional],
      example: ["lease": 1]
    ) {
      try AllocateUnit($0.given.unit, to: $0.id, as: $0.given.choice("part", or: .lead), lease: $0.given.optionalLease)
    },
    FHIROperation(
      on: "Task", "Updates a unit's status. With `at`, it also records a status that the unit missed.",
      [unit, .choice("status", UnitStatus.self)],
      example: ["status": "mobile"]
    ) {
      try UpdateUnitStatus($0.given.unit, on: $0.id, $0.given.choice("status"))
    },
    FHIROperation(
      on: "Task", "Withdraws a unit's status that was entered by mistake. The status `sent` withdraws all its times.",
      [unit, OperationParameter("status", "code", "sent, mobile, on-scene, conveying or at-hospital")],
      example: ["status": "mobile"]
    ) {
      let isSending: Bool = try $0.given.text("status") == Attendance.name(of: nil)
      return try WithdrawUnitStatus($0.given.unit, on: $0.id, isSending ? nil : $0.given.choice("status") as UnitStatus)
    },
    FHIROperation(
      on: "Task", "Makes a task more urgent.", [priority, reason],
      example: ["priority": "C1"]
    ) {
      try UpgradePriority(of: $0.id, to: $0.given.priority(in: $0.id.home), reason: $0.given.reason)
    },
    FHIROperation(
      on: "Task", "Makes an ambulance task or a callback less urgent.", [priority, reason],
      example: ["priority": "C3"]
    ) {
      try DowngradePriority(of: $0.id, to: $0.given.priority(in: $0.id.home), reason: $0.given.reason)
    },
    FHIROperation(
      on: "Task",
      "Removes a unit from a task. Give the `unit`, or the `lease` under which the lead unit was sent. "
        + "If no unit remains, the task returns to the queue.",
      [reason, unit.optional, lease.optional], example: ["unit": "england/RX6/A1"]
    ) {
      try RejectTask(
        $0.id, reason: $0.given.reason, unit: $0.given.has("unit") ? $0.given.unit : nil, lease: $0.given.optionalLease)
    },
    FHIROperation(on: "Task", "Cancels a task and frees its units.", [reason]) {
      try StandDown($0.id, reason: $0.given.reason)
    },
    FHIROperation(
      on: "Task", "Hands a task to another ambulance service.", [.service("service"), reason],
      example: ["service": "wales/RT4"]
    ) {
      try MutualAid($0.id, to: $0.given.service("service"), reason: $0.given.reason)
    },
  ]

  private static let callbacks: [FHIROperation] = [
    FHIROperation(
      on: "Encounter", "Asks a clinician to call back, or queues other work under a label.",
      [
        .service("provider"), priority, due.optional,
        OperationParameter(
          "label", "string",
          "What is to be done instead of a telephone call, such as home visit. "
            + "Only requests with the same label are merged. Every list shows it, so put no patient data in it."
        ).optional,
      ],
      example: ["priority": "callback-1h"]
    ) {
      let provider = try $0.given.service("provider")
      var request = try RequestCallback(
        for: $0.id, by: provider, $0.given.priority(in: provider.nation), due: $0.given.instant("due"))
      request.label = try $0.given.optionalText("label")
      return request
    },
    FHIROperation(on: "Task", "Claims a callback for a limited time.", claim) {
      var claim = try ClaimCallback($0.id, holder: $0.given.text("holder"))
      claim.seconds = try $0.given.seconds ?? claim.seconds
      return claim
    },
    FHIROperation(
      on: "Task", "Completes a callback, and records its outcome.", [lease, OperationParameter("outcome")],
      example: ["outcome": "advice was given"]
    ) {
      try CompleteCallback($0.id, lease: $0.given.lease, outcome: $0.given.text("outcome"))
    },
    FHIROperation(on: "Task", "Returns a callback to the queue for another attempt.", [lease, due, reason]) {
      try PutBackCallback($0.id, lease: $0.given.lease, due: $0.given.due, reason: $0.given.reason)
    },
    FHIROperation(
      on: "Task", "Moves a callback to another service of the same nation.", [.service("provider"), reason],
      example: ["provider": "england/Y02"]
    ) {
      try MoveCallback($0.id, to: $0.given.service("provider"), reason: $0.given.reason)
    },
    FHIROperation(on: "Task", "Cancels a callback.", [reason]) { try CancelCallback($0.id, reason: $0.given.reason) },
  ]

  private static let bookings: [FHIROperation] = [
    FHIROperation(
      on: "Slot", takesID: false, "Publishes slots for booking.",
      [
        nation, .reference("schedule", to: "Schedule").optional, OperationParameter("newSchedule", "Schedule").optional,
        OperationParameter("times", "Period", "One slot's times. Both `start` and `end` must be FHIR instants.").times(
          1, 128),
      ],
      example: [
        "newSchedule": R4.Schedule(dosService: "2000099999", "Walk-in centre").json,
        "times": ["start": "2099-01-10T09:30:00Z", "end": "2099-01-10T09:45:00Z"],
      ]
    ) {
      let plan: PublishSlots.Plan =
        try $0.given.has("schedule", ratherThan: "newSchedule")
        ? .existing(try await $0.reference("schedule", to: "Schedule")) : .new(try $0.given.resource("newSchedule"))
      let times = try $0.given.all("times") { period -> SlotTimes? in
        let ends = ["start", "end"].compactMap { period[$0]?.string.flatMap { Instant($0) } }
        return ends.count == 2 ? SlotTimes(ends[0], ends[1]) : nil
      }
      return try PublishSlots(at: $0.given.nation, of: plan, times)
    },
    FHIROperation(on: "Slot", "Withdraws a free slot, so that it cannot be booked.", [reason]) {
      try WithdrawSlot($0.id, reason: $0.given.reason)
    },
    FHIROperation(
      on: "Slot", "Books a slot for an encounter or a patient.",
      [
        .reference("encounter", to: "Encounter").optional, .reference("patient", to: "Patient").optional,
        OperationParameter("appointment", "Appointment").optional, despiteDeath,
      ],
      example: ["encounter": ["reference": "Encounter/ID"]]
    ) {
      var booking = try await BookAppointment(
        $0.id, for: $0.optionalReference("encounter", to: "Encounter"),
        patient: $0.optionalReference("patient", to: "Patient"),
        $0.given.optionalResource("appointment") ?? R4.Appointment())
      booking.despiteDeath = try $0.given.flag("despiteDeath") == true ? true : nil
      return booking
    },
    FHIROperation(
      on: "Appointment", "Moves a booking to another slot.",
      [.reference("slot", to: "Slot"), reason]
    ) {
      try await RebookAppointment($0.id, to: $0.reference("slot", to: "Slot"), reason: $0.given.reason)
    },
    FHIROperation(on: "Appointment", "Cancels a booking and frees its slot.", [reason]) {
      try CancelAppointment($0.id, reason: $0.given.reason)
    },
    FHIROperation(
      on: "Appointment", "Records whether the patient attended.",
      [.choice("attendance", MarkAttendance.Attendance.self)]
    ) {
      try MarkAttendance($0.id, $0.given.choice("attendance"))
    },
  ]

  private static let prescribing: [FHIROperation] = [
    FHIROperation(
      on: "Encounter",
      "Issues a prescription, and warns of active allergies. A prescription number can be used only once.",
      [
        OperationParameter("number"), .choice("form", PrescriptionForm.self),
        OperationParameter("items", "MedicationRequest").times(1, 4),
        OperationParameter("pharmacy", "string", "An ODS code.").optional, despiteDeath,
      ],
      example: [
        "number": .text(try? PrescriptionNumber(first: 1, organisation: "A83008", last: 7).text) ?? "",
        "form": "electronic", "pharmacy": "FH542",
        "items": R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
          .json,
      ]
    ) {
      var issue = try IssuePrescription(
        for: $0.id, number: $0.given.text("number"), $0.given.choice("form"), $0.given.resources("items"),
        to: $0.given.optionalText("pharmacy"))
      issue.despiteDeath = try $0.given.flag("despiteDeath") == true ? true : nil
      return issue
    },
    FHIROperation(
      on: "MedicationRequest", "Records that a prescription item was dispensed.",
      [
        OperationParameter("pharmacy", "string", "An ODS code."),
        OperationParameter("isWhole", "boolean", "False for a partial supply. The default is true.").optional,
        OperationParameter("quantity", "Quantity", "The quantity dispensed this time: a value, and optionally a unit.")
          .optional,
      ]
    ) {
      var dispense = try RecordDispense($0.id, by: $0.given.text("pharmacy"), isWhole: $0.given.flag("isWhole") ?? true)
      dispense.quantity = try $0.given.all("quantity") { json -> RecordDispense.Quantity? in
        guard let value = json["value"]?.number, json["comparator"] == nil else { return nil }
        return RecordDispense.Quantity(value, unit: (json["unit"] ?? json["code"])?.string)
      }.first
      return dispense
    },
    FHIROperation(
      on: "MedicationDispense", takesID: false,
      "Records a supply that has no prescription, such as an emergency supply. Give its encounter, or else its patient.",
      [
        OperationParameter("supply", "MedicationDispense"),
        OperationParameter("pharmacy", "string", "The ODS code of the pharmacy or service that supplied it."),
        .reference("encounter", to: "Encounter").optional, .reference("patient", to: "Patient").optional,
      ],
      example: [
        "supply": R4.MedicationDispense(of: Coding(system: "https://dmd.nhs.uk", code: "322236009")).json,
        "encounter": ["reference": "Encounter/ID"],
      ]
    ) {
      try await RecordDispense.Supply(
        $0.given.resource("supply"), by: $0.given.text("pharmacy"),
        encounter: $0.optionalReference("encounter", to: "Encounter"),
        patient: $0.optionalReference("patient", to: "Patient"))
    },
    FHIROperation(
      on: "MedicationDispense",
      "Marks a dispense as entered in error. This does not reopen a prescription item that has ended.", [reason]
    ) {
      try RecordDispense.Voiding($0.id, reason: $0.given.reason)
    },
    FHIROperation(on: "MedicationRequest", "Cancels the whole prescription.", [reason]) {
      try CancelPrescription($0.id, reason: $0.given.reason)
    },
    FHIROperation(
      on: "MedicationRequest",
      "Cancels one prescription item, or its undispensed remainder. Other items are not affected.", [reason]
    ) {
      try CancelItem($0.id, reason: $0.given.reason)
    },
  ]

  private static let messages: [FHIROperation] = [
    FHIROperation(on: "Communication", "Claims a message in the outbox for sending.", claim) {
      var claim = try ClaimMessage($0.id, holder: $0.given.text("holder"))
      claim.seconds = try $0.given.seconds ?? claim.seconds
      return claim
    },
    FHIROperation(on: "Communication", "Records that the message was delivered.", [lease]) {
      try AcknowledgeMessage($0.id, lease: $0.given.lease)
    },
    FHIROperation(on: "Communication", "Returns a message to the outbox for another attempt.", [lease, due]) {
      try PutBackMessage($0.id, lease: $0.given.lease, due: $0.given.due)
    },
    FHIROperation(on: "Communication", "Stops sending a message.", [reason]) {
      try GiveUpMessage($0.id, reason: $0.given.reason)
    },
  ]
}
