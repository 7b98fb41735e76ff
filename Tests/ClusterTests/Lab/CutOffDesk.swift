import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetNetwork
import Testing

@testable import QuartetServerSupport

/// A service in Northern Ireland, which performs the operations that PLACEMENT.md promises during a network partition.
struct CutOffDesk {
  private let store: EncounterStore<Keyspace>
  private let service = EncounterLab.services[3]
  private let abroad: [Nation] = [.england, .scotland, .wales]
  private var times: [Interval] = []

  /// Registers a visitor from Wales. Call this before the partition.
  init(_ store: EncounterStore<Keyspace>) async throws {
    self.store = store
    let visitor = R4.Patient(try PatientNumber("9434765919"), isVerified: true)
    try await store.perform(RegisterPatient(at: .wales, visitor), as: EncounterLab.request())
  }

  /// - Parameter localNumber: an unused Health and Care (H&C) number.
  mutating func work(localNumber: String) async throws {
    _ = try await eventually("the desk sees the cut") { [store, abroad] in
      // The visitor is found only once the local replicas of other nations have been stale for longer than an election
      // takes.
      try? await store.findPatients(try PatientNumber("9434765919"), timeout: .milliseconds(900)).silent == abroad
        ? true : nil
    }
    let unknown = try await open(.new(R4.Patient(unknown: nil))).result.encounter.id
    let priority = try #require(Priority(.northernIreland, "C2"))
    let sent = try await perform(RequestAmbulance(for: unknown, from: service, priority, at: R4.Location("the quay")))
    let task = try #require(sent.result.task)
    let claim = try await perform(ClaimTask(task, holder: "desk 1"))
    try await perform(
      AllocateUnit(try #require(Unit("U\(localNumber.suffix(4))", of: service)), to: task, lease: claim.result.lease))

    let local = try await open(.new(R4.Patient(try PatientNumber(localNumber), isVerified: true)))
    #expect(local.result.repeatCaller.unheard == abroad)
    #expect(try await open(.patient(find(localNumber))).result.repeatCaller.unheard == abroad)

    let visit = try await open(.patient(find("9434765919")))
    #expect(visit.warnings.contains { $0.code == .unchecked })
    let item = R4.MedicationRequest(Coding(system: "https://dmd.nhs.uk", code: "322236009"), dosage: "one a day")
    let call = visit.result.encounter.id
    let paper = try await perform(IssuePrescription(for: call, number: localNumber, .paper, [item], to: nil))
    #expect(paper.warnings.contains { $0.code == .unchecked })

    let number = try PatientNumber("9434765870")
    let verified = OpenEncounter(at: service, for: .new(R4.Patient(number, isVerified: true)), R4.Encounter(.virtual))
    await expectRefusal(of: verified, advising: "not verified")
    try await open(.new(R4.Patient(number, isVerified: false)))
    let electronic = IssuePrescription(for: call, number: "83C40E-A23856-00123W", .electronic, [item], to: "FA001")
    await expectRefusal(of: electronic, advising: "paper form")
    Lab.report("an operation of a desk that is cut off", times)
  }

  /// Call this just after Wales has lost its leader. The service must wait for the next leader, and give no warning.
  mutating func workDuringElection() async throws {
    let found = try await store.findPatients(try PatientNumber("9434765919"))
    let visit = try await open(.patient(try #require(found.patients.first).patient))
    #expect(found.silent.isEmpty && visit.result.repeatCaller.unheard.isEmpty)
    #expect(!visit.warnings.contains { $0.code == .unchecked })
  }

  private mutating func find(_ number: String) async throws -> ResourceID {
    let begun = Clock.now()
    defer { times.append(Clock.now() - begun) }
    let found = try await store.findPatients(try PatientNumber(number))
    #expect(found.silent == abroad)
    return try #require(found.patients.first).patient
  }

  @discardableResult
  private mutating func open(_ subject: OpenEncounter.Subject) async throws -> Performed<Opened> {
    try await perform(OpenEncounter(at: service, for: subject, R4.Encounter(.virtual)))
  }

  @discardableResult
  private mutating func perform<Work: EncounterOperation>(_ work: Work) async throws -> Performed<Work.Result> {
    var request = EncounterLab.request()
    request.deadline = .seconds(10)
    let begun = Clock.now()
    defer { times.append(Clock.now() - begun) }
    return try await store.perform(work, as: request)
  }

  private mutating func expectRefusal(of work: some EncounterOperation, advising advice: String) async {
    do {
      try await perform(work)
      Issue.record("\(type(of: work).name) was carried out")
    } catch {
      let refusal = error as? EncounterError
      #expect(refusal?.code == .unavailable && refusal?.message.contains(advice) == true, "\(error)")
    }
  }
}
