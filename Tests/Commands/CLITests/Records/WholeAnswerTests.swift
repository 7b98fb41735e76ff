import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetCLI
@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("An answer is whole, or says what it lacks")
struct WholeAnswerTests {
  private let shift = Shift()
  private let service = EncounterLab.services[0]

  @discardableResult
  private func run<Work: EncounterOperation>(_ work: Work) async throws -> Work.Result {
    try await shift.store.perform(work, as: Request(by: EncounterLab.agent, at: .now, deadline: .seconds(600))).result
  }

  private func open(for subject: OpenEncounter.Subject) async throws -> Opened {
    try await run(OpenEncounter(at: service, for: subject, R4.Encounter(.virtual), status: .inProgress))
  }

  private func person(_ given: String = "Ada") throws -> R4.Patient {
    R4.Patient(
      try PatientNumber("9434765919"), isVerified: false,
      Demographics(given: given, family: "Okafor", birthDate: "1961-04-02"))
  }

  /// Stores open calls of the patient `p`, as an import would.
  private func storeCalls(_ numbers: Range<Int>) async throws {
    let calls: [JSONValue] = numbers.map {
      Sample.encounter.with("id", .string("v\($0)")).with("status", "in-progress").with(
        "subject", ["reference": "Patient/p"]
      )
      .with("period", ["start": "2026-01-10T09:00:00Z"])
      .with(
        "serviceProvider",
        ["identifier": ["system": "https://fhir.nhs.uk/Id/ods-organization-code", "value": .string(service.code)]])
    }
    for start in stride(from: 0, to: calls.count, by: 20) {
      try await run(StoreResources(at: .england, Array(calls[start...].prefix(20))))
    }
  }

  @Test("A list without a limit holds everything")
  func lists() async throws {
    try await run(StoreResources(at: .england, [person().json.with("id", "p")]))
    try await storeCalls(0..<501)
    #expect(try await shift.store.openEncounters(at: service, timeout: .seconds(600)).count == 501)
    #expect(try await shift.store.encounters(of: ResourceID("p")!, timeout: .seconds(600)).count == 501)
    #expect(try await shift.json("encounter", "list", "--open", "\(service)").elements("encounters").count == 501)
    #expect(
      try await shift.json("encounter", "list", "--patient", "p", "--limit", "7").elements("encounters").count == 7)
  }

  @Test("A list of the calls of a patient who does not exist is an error")
  func missingPatient() async throws {
    let missing = "e-gyqcpz2e4hdybb5mft25spvqzr"
    #expect(try await shift.failure("encounter", "list", "--patient", missing).code == "not-found")
    try await run(StoreResources(at: .england, [person().json.with("id", "p")]))
    #expect(try await shift.result("encounter", "list", "--patient", "p").exit == .ok)
  }

  @Test("A patient's calls and whole record cover a certain record, and only name a possible one")
  func certainRecords() async throws {
    let (own, certain, twin) = (
      try await open(for: .new(person())), try await open(for: .new(person())), try await open(for: .new(person("Eve")))
    )
    let calls = Set([own, certain].map(\.encounter.id))
    #expect(Set(try await shift.store.encounters(of: own.patient).map(\.encounter)) == calls)
    let record = try await shift.store.record(of: own.patient)
    #expect(Set(record.resources.map(\.id)) == calls.union([own.patient, certain.patient]))
    #expect(record.doubtful == ["Patient/\(twin.patient)"])
    let caller = try FHIRCaller.with(role: "records", on: shift.store.context)
    for query in ["Encounter?patient=\(own.patient)", "Patient/\(own.patient)/$everything"] {
      #expect(
        Set(try await caller.find(query).filter { $0.hasPrefix("Encounter/") }) == Set(calls.map { "Encounter/\($0)" }))
    }
  }

  @Test("A call's summary has its duplicate's medicines, or a gap if those are restricted", arguments: [false, true])
  func duplicatesMedicines(isRestricted: Bool) async throws {
    let (kept, duplicate) = (try await open(for: .new(person())), try await open(for: .new(R4.Patient(unknown: nil))))
    let morphine = R4.MedicationDispense(of: nil, text: "Morphine")
    try await run(RecordDispense.Supply(morphine, by: "FH542", encounter: duplicate.encounter.id))
    try await run(CancelEncounter(duplicate.encounter.id, reason: "two callers", duplicateOf: kept.encounter.id))
    if isRestricted {
      let labelled = R4.Patient(unknown: nil).json.with("meta", ["versionId": "1", "security": [["code": "R"]]])
      try await run(AmendPatient(duplicate.patient, to: R4.Patient(json: labelled)!))
    }
    let summary = try await shift.store.safetySummary(of: kept.encounter.id)
    #expect(
      summary.medicines.map { $0.text.contains("possibly another person's: Morphine") } == (isRestricted ? [] : [true]))
    #expect(summary.gaps.contains { $0.part == .medicines } == isRestricted)
  }

  @Test(
    "The kept call's summary follows a duplicate's patient",
    arguments: ["the kept call is closed", "the medicine is on a certain record", "the duplicate is linked later"])
  func duplicatesPatient(circumstance: String) async throws {
    let kept = try await open(for: .new(R4.Patient(unknown: nil)))
    let duplicate = try await open(for: .new(person()))
    let isOnCertain = circumstance.hasSuffix("certain record")
    let morphine = R4.MedicationDispense(of: nil, text: "Morphine")
    let supplied = isOnCertain ? try await open(for: .new(person())) : duplicate
    try await run(RecordDispense.Supply(morphine, by: "FH542", encounter: supplied.encounter.id))
    if circumstance.hasSuffix("closed") {
      try await shift.json(
        "encounter", "close", kept.encounter.id.text, "--outcome", "19712007", "--tell-nobody", "no practice")
    }
    try await run(CancelEncounter(duplicate.encounter.id, reason: "two callers", duplicateOf: kept.encounter.id))
    if circumstance.hasSuffix("later") {
      let other = try await open(
        for: .new(R4.Patient(Demographics(given: "Bo", family: "Lind", birthDate: "1990-01-02"))))
      try await run(LinkPatient(encounter: duplicate.encounter.id, patient: other.patient, reason: "wrong patient"))
    }
    let summary = try await shift.store.safetySummary(of: kept.encounter.id)
    #expect(summary.medicines.map { $0.text.contains("possibly another person's: Morphine") } == [true])
    #expect(summary.gaps == [])
  }

  @Test("A death on a certain record reaches a call's page, a booking and the clinic's list")
  func deathElsewhere() async throws {
    let call = try await open(for: .new(person())).encounter.id
    try await run(StoreResources(at: .wales, [person().json.with("id", "dead").with("deceasedBoolean", true)]))
    #expect(try await shift.json("encounter", "show", call.text)["alerts"] == ["deceased"])
    let start = Instant.now.adding(seconds: 3_600)
    let publishing = PublishSlots(
      at: .england, of: .new(R4.Schedule(dosService: "2", "Clinic")), [SlotTimes(start, start.adding(seconds: 600))])
    let slot = try await run(publishing).resources[1].id
    let booked = try await shift.store.perform(
      BookAppointment(slot, for: call), as: Request(by: EncounterLab.agent, at: .now, deadline: .seconds(600)))
    #expect(booked.warnings.map(\.code) == [.deceased])
    let bookings = try await shift.store.appointments(
      ofService: "2", at: .england, from: .now, before: start.adding(seconds: 1))
    #expect(try await shift.store.orders("Appointment", bookings).flatMap(\.warnings).map(\.code) == [.deceased])
    shift.nations[2].intercept { _ in .refused }
    #expect(try await shift.store.orders("Appointment", bookings).flatMap(\.warnings).map(\.code) == [.unchecked])
  }

  @Test("Without a nation, each command that searches all of them exits with 75")
  func silentNation() async throws {
    let call = try await open(for: .new(person())).encounter.id.text
    let commands = [
      ["patient", "find", "9434765919"],
      ["patient", "match", "--given", "Ada", "--family", "Okafor", "--birth-date", "1961-04-02"],
      ["encounter", "show", call], ["encounter", "safety", call],
    ]
    for (isSilent, exit) in [(false, ExitCode.ok), (true, .partly)] {
      shift.nations[2].intercept { _ in isSilent ? .refused : .normal }
      for words in commands { #expect(try await shift.run(words, Recorder()) == exit, "\(words)") }
    }
  }

  @Test("A summary reads each call's index once in each nation, and not once for each type")
  func frequentCaller() async throws {
    try await run(StoreResources(at: .england, [person().json.with("id", "p")]))
    try await storeCalls(0..<100)
    let reads = Atomic(0)
    shift.nations[2].intercept { _ in
      reads.add(1, ordering: .relaxed)
      return .normal
    }
    #expect(try await shift.store.safetySummary(of: ResourceID("v0", at: .england)!, timeout: .seconds(600)).gaps == [])
    #expect(reads.load(ordering: .relaxed) < 150)
  }
}
