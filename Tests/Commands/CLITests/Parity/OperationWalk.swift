import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON

@testable import QuartetServerSupport

/// One operation, spelled for each interface.
struct OperationStep {
  let work: any EncounterOperation
  /// The FHIR operation's path before its name.
  let path: String
  let values: JSONValue
  /// The command line, or nil if the operation has no command.
  let words: [String]?
  /// The content of the file that the word `FILE` stands for.
  var file: JSONValue?

  var name: String { type(of: work).name }
}

/// Draws operations on the resources that exist so far, whether or not their state allows them.
struct OperationWalk {
  private var random: SplitMix64
  private let end: Instant
  /// The stored resources by type, the oldest first.
  var stored: [String: [JSONValue]] = [:]

  private static let reason = "as the caller asked"
  private static let numbers = ["9434765919", "9434765870", "9990000026"]
  private static let medicine = Coding(system: "https://dmd.nhs.uk", code: "322236009")

  /// - Parameter end: a time after the walk's last step.
  init(seed: UInt64, end: Instant) {
    random = SplitMix64(seed: seed)
    self.end = end
  }

  private static func service(_ name: String) -> Service {
    let parts = name.split(separator: "/").map(String.init)
    return Service(Nation(parts[0])!, parts[1])!
  }

  /// Makes a claim outlast the walk.
  private static func lasting<Claim>(_ claim: Claim, _ seconds: WritableKeyPath<Claim, Int64>) -> Claim {
    var claim = claim
    claim[keyPath: seconds] = 86_400
    return claim
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[random.below(values.count)] }

  private mutating func resource(_ type: String) -> (id: ResourceID, json: JSONValue)? {
    guard let recent = stored[type]?.suffix(3), !recent.isEmpty else { return nil }
    let json = pick(Array(recent))
    return (ResourceID(json["id"]!.string!)!, json)
  }

  /// Draws from the operations that `areas` selects by their resource type, and from those that begin a call.
  mutating func next(in areas: [String]) throws -> OperationStep {
    guard stored["Encounter"] != nil else { return pick(try beginnings()) }
    var steps = [pick(try beginnings())]
    for (type, draw) in [
      ("Patient", { (walk: inout Self) in try walk.ofPatient() }), ("Encounter", { try $0.ofCall() }),
      ("Task", { try $0.ofTask() }), ("Slot", { try $0.ofBooking() }), ("MedicationRequest", { try $0.ofMedicine() }),
      ("Communication", { try $0.ofMessage() }),
    ] where areas.contains(type) {
      steps += try draw(&self)
    }
    // These steps are drawn more often, because each needs the one before it.
    let chained = steps.filter {
      $0.name.hasPrefix("claim")
        || ["allocateUnit", "updateUnitStatus", "putBackCallback", "issuePrescription", "cancelPrescription"].contains(
          $0.name)
    }
    return pick(steps + chained + chained)
  }

  private func step(_ work: any EncounterOperation, _ path: String, _ values: JSONValue, _ words: String...)
    -> OperationStep
  {
    OperationStep(work: work, path: path, values: values, words: words)
  }

  /// A step whose only other argument is a reason.
  private func reasoned(_ work: any EncounterOperation, _ path: String, _ values: JSONValue = [:], _ words: String...)
    -> OperationStep
  {
    OperationStep(
      work: work, path: path, values: values.with("reason", .string(Self.reason)),
      words: words + ["--reason", Self.reason])
  }

  private mutating func person() throws -> R4.Patient {
    let place = random.below(Self.numbers.count)
    let details = Demographics(
      given: ["Ada", "Bob", "Cai"][place], family: ["Okafor", "Reid", "Pryce"][place], birthDate: "196\(place)-04-02")
    return random.below(4) == 0
      ? R4.Patient(details) : R4.Patient(try PatientNumber(Self.numbers[place]), isVerified: true, details)
  }

  private mutating func beginnings() throws -> [OperationStep] {
    let (place, patient) = (pick(["england/X26", "england/X26", "wales/RT4"]), try person())
    let (service, call) = (Self.service(place), R4.Encounter(.virtual))
    var steps = [
      step(
        RegisterPatient(at: service.nation, patient), "Patient",
        ["nation": .string("\(service.nation)"), "patient": patient.json],
        "patient", "register", "--nation", "\(service.nation)", "--patient-file", "FILE"),
      step(
        OpenEncounter(at: service, for: .new(patient), call, status: .inProgress), "Encounter",
        ["service": .string(place), "newPatient": patient.json, "encounter": call.json, "status": "in-progress"],
        "encounter", "open", "--service", place, "--patient-file", "FILE", "--status", "in-progress"),
    ]
    for index in steps.indices { steps[index].file = patient.json }
    let said = R4.Patient(Demographics(given: "Ada", family: "Okafor", birthDate: "1960-04-02"))
    steps.append(
      step(
        TakeCall(at: service, about: said, call), "Encounter",
        ["service": .string(place), "details": said.json, "encounter": call.json],
        "encounter", "take", "--service", place, "--given", "Ada", "--family", "Okafor", "--birth-date", "1960-04-02"))
    return steps
  }

  private mutating func ofPatient() throws -> [OperationStep] {
    guard let (id, json) = resource("Patient"), let (other, _) = resource("Patient"),
      let (call, _) = resource("Encounter")
    else { return [] }
    let (path, number) = ("Patient/\(id)", try PatientNumber(pick(Self.numbers)))
    let changes: [JSONValue] = [
      json.with("deceasedBoolean", .bool(random.below(2) == 0)), json.with("birthDate", "2999-01-01"),
      try person().json,
    ]
    let amended = pick(changes).with("meta", pick([["versionId": "1"], ["versionId": "2"], Optional.none]))
    let allergy = R4.AllergyIntolerance(to: nil, text: "penicillin")
    var steps = [
      step(
        AmendPatient(id, to: R4.Patient(json: amended)!), path, ["patient": amended],
        "patient", "amend", id.text, "--patient-file", "FILE"),
      step(
        RecordAllergy(allergy, of: id, in: call), path,
        ["allergy": allergy.json, "encounter": .string("Encounter/\(call)")],
        "allergy", "record", id.text, "--file", "FILE", "--encounter", call.text),
      step(
        CorrectNumber(of: id, to: number, isVerified: true), path,
        ["number": .string("\(number.scheme.system)|\(number.digits)"), "isVerified": true],
        "patient", "correct-number", id.text, number.digits, "--verified"),
      step(
        MergePatients(id, into: other), path, ["survivor": .string("Patient/\(other)")],
        "patient", "merge", id.text, other.text),
      step(
        LinkPatient(encounter: call, patient: id), "Encounter/\(call)", ["patient": .string(path)],
        "patient", "link", id.text, "--encounter", call.text),
      reasoned(
        LinkPatient(encounter: call, patient: id, reason: Self.reason), "Encounter/\(call)", ["patient": .string(path)],
        "patient", "link", id.text, "--encounter", call.text),
      OperationStep(work: FinishLink(of: call), path: "Encounter/\(call)", values: [:], words: nil),
    ]
    (steps[0].file, steps[1].file) = (amended, allergy.json)
    guard let (known, _) = resource("AllergyIntolerance") else { return steps }
    return steps + [
      reasoned(
        EndAllergy(known, as: .refuted, reason: Self.reason), "AllergyIntolerance/\(known)", ["status": "refuted"],
        "allergy", "end", known.text, "--as", "refuted")
    ]
  }

  private mutating func ofCall() throws -> [OperationStep] {
    guard let (id, _) = resource("Encounter"), let (other, _) = resource("Encounter") else { return [] }
    let (path, move, place) = (
      "Encounter/\(id)", pick([MoveEncounter.Step.attend, .leave]), pick(["the pier", "7 Mill Lane"])
    )
    let answers = R4.QuestionnaireResponse([(question: "Breathing?", answer: "yes")])
    let outcome = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx012")
    var triage = step(
      RecordTriage(id, answers), path, ["response": answers.json], "encounter", "triage", id.text, "--answers", "FILE")
    triage.file = answers.json
    return [
      triage, closing(id),
      step(
        AmendEncounter(id, location: R4.Location(place)), path, ["location": R4.Location(place).json],
        "encounter", "amend", id.text, "--to", place),
      reasoned(
        AmendEncounter.Correction(id, reason: Self.reason, clinician: "the duty doctor"), path,
        ["clinician": "the duty doctor"], "encounter", "correct", id.text, "--clinician", "the duty doctor"),
      step(
        SetDisposition(id, outcome, priority: Priority(.callbackWithin1Hour)), path,
        ["disposition": Sample.outcome, "priority": "callback-1h"],
        "encounter", "triage", id.text, "--disposition", "Dx012", "--priority", "callback-1h"),
      step(
        MoveEncounter(id, move), path, ["step": .string(move.rawValue)], "encounter", "move", id.text, move.rawValue),
      reasoned(
        TransferCare(id, to: Self.service("england/Y02"), reason: Self.reason), path, ["service": "england/Y02"],
        "encounter", "transfer", id.text, "--to-service", "england/Y02"),
      reasoned(
        CancelEncounter(id, reason: Self.reason, duplicateOf: other), path,
        ["duplicateOf": .string("Encounter/\(other)")],
        "encounter", "cancel", id.text, "--duplicate-of", other.text),
      reasoned(CancelEncounter(id, reason: Self.reason), path, [:], "encounter", "cancel", id.text),
      reasoned(MarkEnteredInError(id, reason: Self.reason), path, [:], "encounter", "entered-in-error", id.text),
      step(
        ReopenEncounter(id, status: .arrived), path, ["status": "arrived"], "encounter", "reopen", id.text, "--status",
        "arrived"),
    ]
  }

  private func closing(_ id: ResourceID) -> OperationStep {
    let outcome = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx012")
    return step(
      CloseEncounter(id, outcome: outcome, message: .send(to: ["A83008"])), "Encounter/\(id)",
      ["outcome": Sample.outcome, "sendTo": "A83008"], "encounter", "close", id.text, "--outcome", "Dx012",
      "--outcome-system", outcome.system, "--tell",
      "A83008")
  }

  private mutating func ofTask() throws -> [OperationStep] {
    guard let (call, _) = resource("Encounter") else { return [] }
    let (code, place) = (pick(["C1", "C2", "C3"]), pick(["the pier", "7 Mill Lane"]))
    let (priority, service) = (Priority(.england, code)!, Self.service("england/RX6"))
    let requests = [
      step(
        RequestAmbulance(for: call, from: service, priority, at: R4.Location(place)), "Encounter/\(call)",
        ["service": "england/RX6", "priority": .string(code), "location": R4.Location(place).json],
        "encounter", "dispatch", call.text, "--service", "england/RX6", "--priority", code, "--to", place),
      step(
        RequestCallback(for: call, by: Self.service("england/Y01"), Priority(.callbackWithin1Hour)),
        "Encounter/\(call)",
        ["provider": "england/Y01", "priority": "callback-1h"],
        "callback", "request", call.text, "--service", "england/Y01", "--priority", "callback-1h"),
    ]
    guard let (id, json) = resource("Task") else { return requests }
    let (path, task) = ("Task/\(id)", R4.Task(json: json)!)
    let lease = task.lease?.number ?? 1
    let (leased, number): (JSONValue, String) = (["lease": .integer(lease)], "\(lease)")
    guard task.kind != .callback else {
      let due = "\(end)"
      return requests + [
        step(
          Self.lasting(ClaimCallback(id, holder: OperationWalk.user), \.seconds), path,
          ["holder": .string(Self.user), "seconds": 86_400], "callback", "claim",
          id.text, "--for", "24h"),
        step(
          CompleteCallback(id, lease: lease, outcome: "advice"), path, leased.with("outcome", "advice"),
          "callback", "complete", id.text, "--lease", number, "--outcome", "advice"),
        reasoned(
          PutBackCallback(id, lease: lease, due: Instant(due)!, reason: Self.reason), path,
          leased.with("due", .string(due)),
          "callback", "put-back", id.text, "--lease", number, "--due", due),
        reasoned(
          MoveCallback(id, to: Self.service("england/Y02"), reason: Self.reason), path, ["provider": "england/Y02"],
          "callback", "move", id.text, "--to-service", "england/Y02"),
        reasoned(CancelCallback(id, reason: Self.reason), path, [:], "callback", "cancel", id.text),
      ]
    }
    let (unit, status) = (Unit("A1", of: service)!, pick([UnitStatus.mobile, .onScene, .clear]))
    let (crew, aid): (JSONValue, String) = (["unit": "england/RX6/A1"], pick(["england/RX7", "wales/RT4"]))
    return requests + [
      step(
        Self.lasting(ClaimTask(id, holder: Self.user), \.seconds), path,
        ["holder": .string(Self.user), "seconds": 86_400], "dispatch", "claim", id.text, "--for", "24h"),
      step(ReleaseTask(id, lease: lease), path, leased, "dispatch", "release", id.text, "--lease", number),
      step(
        AllocateUnit(unit, to: id, as: .lead, lease: lease), path, crew.with("lease", .integer(lease)),
        "encounter", "allocate", id.text, "--unit", "A1", "--service", "england/RX6", "--lease", number),
      step(
        UpdateUnitStatus(unit, on: id, status), path, crew.with("status", .string(status.rawValue)),
        "dispatch", "unit", id.text, "--unit", "A1", "--service", "england/RX6", "--status", status.rawValue),
      step(
        WithdrawUnitStatus(unit, on: id, status), path, crew.with("status", .string(status.rawValue)),
        "dispatch", "withdraw", id.text, "--unit", "A1", "--service", "england/RX6", "--status", status.rawValue),
      reasoned(
        RejectTask(id, reason: Self.reason, unit: nil, lease: lease), path, leased, "dispatch", "reject", id.text,
        "--lease",
        number),
      reasoned(StandDown(id, reason: Self.reason), path, [:], "dispatch", "stand-down", id.text),
      reasoned(
        MutualAid(id, to: Self.service(aid), reason: Self.reason), path, ["service": .string(aid)],
        "dispatch", "move", id.text, "--to-service", aid),
    ]
      + (id.home != .england
        ? []
        : [
          reasoned(
            UpgradePriority(of: id, to: priority, reason: Self.reason), path, ["priority": .string(code)],
            "dispatch", "upgrade", id.text, "--priority", code),
          reasoned(
            DowngradePriority(of: id, to: priority, reason: Self.reason), path, ["priority": .string(code)],
            "dispatch", "downgrade", id.text, "--priority", code),
        ])
  }

  private mutating func ofBooking() throws -> [OperationStep] {
    let (nation, start) = (pick([Nation.england, .wales]), Instant("2090-07-01T0\(random.below(10)):00:00Z")!)
    let (end, schedule) = (start.adding(seconds: 900), R4.Schedule(dosService: "2000777", "Clinic"))
    var steps = [
      step(
        PublishSlots(at: nation, of: .new(schedule), [SlotTimes(start, end)]), "Slot",
        [
          "nation": .string("\(nation)"), "newSchedule": schedule.json,
          "times": ["start": .string("\(start)"), "end": .string("\(end)")],
        ],
        "appointment", "publish", "--nation", "\(nation)", "--dos-service", "2000777", "--name", "Clinic", "--from",
        "\(start)",
        "--each", "15m", "--slots", "1")
    ]
    guard let (slot, _) = resource("Slot"), let (call, _) = resource("Encounter") else { return steps }
    steps += [
      reasoned(WithdrawSlot(slot, reason: Self.reason), "Slot/\(slot)", [:], "appointment", "withdraw", slot.text),
      step(
        BookAppointment(slot, for: call, patient: nil, R4.Appointment()), "Slot/\(slot)",
        ["encounter": .string("Encounter/\(call)")], "encounter", "book", slot.text, "--encounter", call.text),
    ]
    guard let (id, _) = resource("Appointment") else { return steps }
    let path = "Appointment/\(id)"
    return steps + [
      reasoned(
        RebookAppointment(id, to: slot, reason: Self.reason), path, ["slot": .string("Slot/\(slot)")],
        "appointment", "rebook", id.text, "--to-slot", slot.text),
      reasoned(CancelAppointment(id, reason: Self.reason), path, [:], "appointment", "cancel", id.text),
      step(MarkAttendance(id, .arrived), path, ["attendance": "arrived"], "appointment", "arrived", id.text),
    ]
  }

  private mutating func ofMedicine() throws -> [OperationStep] {
    guard let (call, _) = resource("Encounter") else { return [] }
    let number = try PrescriptionNumber(first: 1, organisation: "A83008", last: UInt32(1 + random.below(4))).text
    let item = R4.MedicationRequest(json: Sample.item.with("dispenseRequest", ["quantity": ["value": 32]]))!
    let supply = R4.MedicationDispense(of: Self.medicine)
    var steps = [
      step(
        IssuePrescription(for: call, number: number, .electronic, [item], to: "FH542"), "Encounter/\(call)",
        ["number": .string(number), "form": "electronic", "items": item.json, "pharmacy": "FH542"],
        "encounter", "prescribe", call.text, "--number", number, "--items", "FILE", "--pharmacy", "FH542"),
      step(
        RecordDispense.Supply(supply, by: "FH542", encounter: call), "MedicationDispense",
        ["supply": supply.json, "pharmacy": "FH542", "encounter": .string("Encounter/\(call)")],
        "prescription", "supply", "--encounter", call.text, "--pharmacy", "FH542", "--medicine", Self.medicine.code),
    ]
    steps[0].file = item.json
    if let (id, _) = resource("MedicationDispense") {
      steps.append(
        reasoned(
          RecordDispense.Voiding(id, reason: Self.reason), "MedicationDispense/\(id)", [:], "prescription", "void",
          id.text))
    }
    guard let (id, _) = resource("MedicationRequest") else { return steps }
    let path = "MedicationRequest/\(id)"
    var dispense = RecordDispense(id, by: "FH542", isWhole: false)
    dispense.quantity = RecordDispense.Quantity(JSONValue.integer(20).number!)
    return steps + [
      step(
        dispense, path, ["pharmacy": "FH542", "isWhole": false, "quantity": ["value": 20]],
        "prescription", "dispense", id.text, "--pharmacy", "FH542", "--partly", "--quantity", "20"),
      reasoned(CancelPrescription(id, reason: Self.reason), path, [:], "prescription", "cancel", id.text),
      reasoned(CancelItem(id, reason: Self.reason), path, [:], "prescription", "cancel-item", id.text),
    ]
  }

  private mutating func ofMessage() throws -> [OperationStep] {
    guard let (id, json) = resource("Communication") else {
      return resource("Encounter").map { [closing($0.id)] } ?? []
    }
    let (path, lease, due) = (
      "Communication/\(id)", R4.Communication(json: json)?.lease?.number ?? 1, "2090-01-01T09:00:00Z"
    )
    let leased: JSONValue = ["lease": .integer(lease)]
    return [
      step(
        Self.lasting(ClaimMessage(id, holder: Self.user), \.seconds), path,
        ["holder": .string(Self.user), "seconds": 86_400], "outbox", "claim", id.text, "--for", "24h"),
      step(AcknowledgeMessage(id, lease: lease), path, leased, "outbox", "acknowledge", id.text, "--lease", "\(lease)"),
      step(
        PutBackMessage(id, lease: lease, due: Instant(due)!), path, leased.with("due", .string(due)),
        "outbox", "put-back", id.text, "--lease", "\(lease)", "--due", due),
      reasoned(GiveUpMessage(id, reason: Self.reason), path, [:], "outbox", "give-up", id.text),
    ]
  }

  /// The user of every interface. The FHIR server takes it from the caller's name.
  static let user = "a/service/desk"
}
