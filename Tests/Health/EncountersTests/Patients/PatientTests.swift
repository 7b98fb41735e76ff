import QuartetBase
@testable import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetClient
import QuartetTesting
import Synchronization
import Testing

@Suite("Patients and their numbers")
struct PatientTests {
  private static let nhs = number("9434765919")
  private static let chi = number("2902201230")
  private static let hc = number("3200000015")

  @Test("A verified number has one active patient, whichever nations the two services are of", arguments: Nation.allCases)
  func uniqueness(_ other: Nation) async throws {
    for number in [Self.nhs, Self.chi, Self.hc] {
      let ward = Ward()
      let first = try await ward.run(RegisterPatient(at: .wales, R4.Patient(number, isVerified: true)))
      let refusal = try await ward.refusal(of: RegisterPatient(at: other, R4.Patient(number, isVerified: true)))
      #expect(refusal.code == .duplicate)
      #expect(refusal.rule == 10)
      #expect(refusal.about == [first.reference])
      // What was not verified is nobody's yet.
      try await ward.run(RegisterPatient(at: other, R4.Patient(number, isVerified: false)))
      #expect(try await ward.store.check().faults.map { "\($0.rule) \($0.isNote)" } == ["18 true"])
    }
  }

  @Test("A hundred services that register one number at once: one does")
  func race() async throws {
    let ward = Ward()
    let outcomes = await withTaskGroup(of: EncounterError?.self) { group in
      for place in 0..<100 {
        group.addTask {
          let nation = Nation.allCases[place % 4]
          return await ward.attempt(RegisterPatient(at: nation, R4.Patient(Self.chi, isVerified: true)))
        }
      }
      return await group.reduce(into: []) { $0.append($1) }
    }
    #expect(outcomes.count { $0 == nil } == 1)
    #expect(outcomes.compactMap { $0?.code }.allSatisfy { $0 == .duplicate })
    let found = try await ward.store.findPatients(Self.chi)
    #expect(found.patients.count == 1)
    #expect(try await ward.store.check().faultCount == 0)
  }

  @Test("A process that dies between claim and record: the retry completes it; another is told who has the number")
  func diedInBetween() async throws {
    let ward = Ward()
    ward.keyspace(.scotland).intercept { call in
      if case .write = call { .refused } else { .normal }
    }
    // A Scottish service registers an English number: the claim goes to England, the record is never written.
    let request = ward.request()
    let operation = RegisterPatient(at: .scotland, R4.Patient(Self.nhs, isVerified: true))
    await #expect(throws: EncounterError.self) { try await ward.store.perform(operation, as: request) }
    ward.keyspace(.scotland).intercept(nil)

    let refusal = try await ward.refusal(of: RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true)))
    #expect(refusal.code == .duplicate)
    let later = Ward.morning.hours(2)
    try await ward.openCall(on: later)
    let report = try await ward.store.check()
    #expect(report.isClean)
    #expect(report.faults.map(\.rule) == [10])
    #expect(report.noteCount == 1)

    let completed = try await ward.store.perform(operation, as: request)
    #expect(refusal.about == [completed.result.reference])
    #expect(try await ward.store.check().noteCount == 0)
  }

  @Test("A claim whose record never came to be can be released; the late transaction of its process is refused")
  func release() async throws {
    let ward = Ward()
    let request = ward.request()
    let operation = RegisterPatient(at: .scotland, R4.Patient(Self.nhs, isVerified: true))
    // The process stops right before its transaction; meanwhile the claim is released and another registers the number.
    let once = Atomic<Bool>(true)
    ward.keyspace(.scotland).intercept { call in
      guard case .write(.transaction(let transaction)) = call, transaction.success.count > 2,
        once.exchange(false, ordering: .relaxed)
      else { return .normal }
      do {
        let isReleased = try await ward.store.releaseClaim(on: Self.nhs)
        #expect(isReleased)
        try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true)))
      } catch {
        Issue.record("\(error)")
      }
      return .normal
    }
    do {
      _ = try await ward.store.perform(operation, as: request)
      Issue.record("two records of one number")
    } catch {
      #expect(error.code == .conflict || error.code == .duplicate)
    }
    let found = try await ward.store.findPatients(Self.nhs)
    #expect(found.patients.map(\.patient.home) == [.wales])
    #expect(try await ward.store.check().faultCount == 0)
    // Of a number that an active record has nothing is released.
    await #expect(throws: EncounterError.self) { try await ward.store.releaseClaim(on: Self.nhs) }
    #expect(try await ward.store.releaseClaim(on: Self.hc) == false)
  }

  @Test("A number that was amended away passes to the next record that needs it")
  func amended() async throws {
    let ward = Ward()
    let first = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.nhs, isVerified: true)))
    try await ward.run(ward.amending(first.id, to: R4.Patient(Self.nhs, isVerified: true, Demographics(given: "Elowen"))))
    try await ward.run(ward.amending(first.id, to: R4.Patient(Demographics(given: "Elowen"))))
    let second = RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true))
    #expect(try await ward.store.holder(of: Self.nhs) == nil)
    let owner = try await ward.run(second)
    #expect(try await ward.store.holder(of: Self.nhs) == owner.id)
    #expect(try await ward.store.check().faultCount == 0)
  }

  @Test("A number that fails the rules of its scheme is refused, and the message says where and why, not what")
  func invalidNumbers() async throws {
    let ward = Ward()
    var patient = R4.Patient(Self.nhs, isVerified: true)
    patient.json.setMember(
      "identifier", to: [["system": "https://fhir.nhs.uk/Id/nhs-number", "value": "9434765918"]])
    let refusal = try await ward.refusal(of: RegisterPatient(at: .england, patient))
    #expect(refusal.code == .invalid)
    #expect(refusal.path == "Patient.identifier[0].value")
    #expect(refusal.message.contains("check digit"))
    #expect(!refusal.description.contains("9434765918"))
    #expect(ward.keyspace(.england).rows.isEmpty)
  }

  @Test("No key, no error and no fault gives away a number, a name or a postcode")
  func secrecy() async throws {
    let ward = Ward()
    let person = Demographics(
      given: "Gwenda", family: "Llanfiction", birthDate: "1961-04-12", gender: "female", postcode: "ZZ99 9ZZ")
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true, person)))
    try await ward.openCall(of: .patient(patient.id))
    for keyspace in ward.keyspaces {
      for row in keyspace.rows {
        let key = String(decoding: row.key.bytes, as: UTF8.self)
        for secret in ["9434765919", "Gwenda", "gwenda", "Llanfiction", "1961", "ZZ99"] {
          #expect(!key.contains(secret))
        }
      }
    }
  }

  @Test("Patients are found by number across all nations, with a revision for each, and by three of five demographics")
  func finding() async throws {
    let ward = Ward()
    let person = Demographics(
      given: "Gwenda", family: "Llanfiction", birthDate: "1961-04-12", gender: "female", postcode: "ZZ99 9ZZ")
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true, person))).id
    let found = try await ward.store.findPatients(number("943 476 5919"))
    #expect(found.patients.map(\.patient) == [patient])
    #expect(found.patients.first?.isVerified == true)
    #expect(found.revisions.map(\.nation) == Nation.allCases)
    #expect(found.revisions[2].revision > found.revisions[1].revision)

    // Every way in which three of the five agree.
    for mask in 0..<32 {
      let guess = Demographics(
        given: mask & 1 > 0 ? "gwenda" : "Hester", family: mask & 2 > 0 ? "LLANFICTION" : "Dummond",
        birthDate: mask & 4 > 0 ? "1961-04-12" : "1990-01-01", gender: mask & 8 > 0 ? "female" : "male",
        postcode: mask & 16 > 0 ? "zz999zz" : "AA1 1AA")
      let matches = try await ward.store.matchPatients(guess).patients
      let agreement = mask.nonzeroBitCount
      #expect(matches.map(\.patient) == (agreement >= 3 ? [patient] : []), "\(mask)")
      if agreement >= 3 { #expect(matches.first?.agreement == agreement) }
    }
  }

  @Test("Somebody is found among thousands of the same name")
  func commonName() async throws {
    let ward = Ward()
    let person = Demographics(given: "Gwenda", family: "Llanfiction", postcode: "ZZ99 9ZZ")
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(person))).id
    // Others who agree in two of the five and come first in every row range.
    for row in ward.keyspace(.wales).rows where row.key.bytes.starts(with: Array("ix/".utf8)) {
      let key = String(decoding: row.key.bytes, as: UTF8.self)
      guard key.hasSuffix("/\(patient)") else { continue }
      let others = (1_000..<3_500).map { number in
        Operation.put(
          key: Key(key.dropLast(patient.text.utf8.count) + "-\(number)"), value: Value(Array("[]".utf8)),
          wantsPrevious: false)
      }
      for start in stride(from: 0, to: others.count, by: 100) {
        ward.keyspace(.wales).damage(Array(others[start..<start + 100]))
      }
    }
    #expect(try await ward.store.matchPatients(person).patients.map(\.patient) == [patient])
  }

  @Test("A merged record points to its survivor and is used for nothing new")
  func merging() async throws {
    let ward = Ward()
    let survivor = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.nhs, isVerified: true)))
    let duplicate = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(Self.chi, isVerified: true)))
    func refusal(of duplicate: VersionedID, into survivor: VersionedID) async throws -> EncounterError {
      try await #require(throws: EncounterError.self) {
        try await ward.store.merge(MergePatients(duplicate.id, into: survivor.id), as: ward.request())
      }
    }
    let request = ward.request()
    for isRepeat in [false, true] {
      let done = try await ward.store.merge(MergePatients(duplicate.id, into: survivor.id), as: request)
      #expect(done.isRepeat == isRepeat)
    }
    let merged = try await ward.store.read(R4.Patient.self, duplicate.id).resource
    #expect(!merged.isActive)
    #expect(merged.replacedBy == survivor.id)
    #expect(try await ward.store.read(R4.Patient.self, survivor.id).resource.replaces(duplicate.id))
    let opening = try await ward.refusal(
      of: OpenEncounter(at: Ward.service111, for: .patient(duplicate.id), R4.Encounter(.virtual)))
    #expect(opening.code == .conflict)
    #expect(opening.about == [survivor.reference])
    #expect(try await refusal(of: duplicate, into: survivor).code == .invalidTransition)
    #expect(try await refusal(of: survivor, into: duplicate).code == .conflict)
    #expect(try await refusal(of: survivor, into: survivor).code == .invalid)
    // The number stays with the person.
    let again = try await ward.refusal(of: RegisterPatient(at: .scotland, R4.Patient(Self.chi, isVerified: true)))
    #expect(again.about == [duplicate.reference])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Two desks that each keep their own nation's record leave one of the two", arguments: [false, true])
  func mergingBothWays(lowerFirst: Bool) async throws {
    let ward = Ward()
    let english = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.nhs, isVerified: true))).id
    let scottish = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(Self.chi, isVerified: true))).id
    // Either has named the other when either is to end.
    try await ward.run(AnnounceMerge(of: english, into: scottish))
    try await ward.run(AnnounceMerge(of: scottish, into: english))
    let merges = [MergePatients(english, into: scottish), MergePatients(scottish, into: english)]
    for merge in lowerFirst ? merges : merges.reversed() {
      if merge.survivor == english {
        try await ward.store.merge(merge, as: ward.request())
      } else {
        await #expect(throws: EncounterError.self) { try await ward.store.merge(merge, as: ward.request()) }
      }
    }
    let kept = try await ward.store.read(R4.Patient.self, english).resource
    #expect(kept.isActive)
    #expect(kept.replaces(scottish))
    let merged = try await ward.store.read(R4.Patient.self, scottish).resource
    #expect(merged.replacedBy == english)
    #expect(merged.replaced.isEmpty)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("The check finds records that were merged into each other")
  func mergedInACircle() async throws {
    let ward = Ward()
    var ids: [ResourceID] = []
    for nation in [Nation.england, .scotland, .wales] {
      ids.append(try await ward.run(RegisterPatient(at: nation, R4.Patient(unknown: nil))).id)
    }
    // Three at once: each sees only whom it merges.
    for place in 0..<3 { try await ward.run(AnnounceMerge(of: ids[place], into: ids[(place + 1) % 3])) }
    for place in 0..<3 {
      var patient = try await ward.store.read(R4.Patient.self, ids[place]).resource
      patient.replace(by: ids[(place + 1) % 3])
      ward.keyspace(ids[place].home ?? .england).damage([
        .put(key: Keys.body("Patient", ids[place]), value: Value(patient.json.serialized()), wantsPrevious: false)
      ])
    }
    let faults = try await ward.store.check().faults.filter { $0.rule == 10 }
    #expect(faults.count == 1)
    #expect(faults.first?.about.count == 3)
  }

  @Test("An encounter opened for somebody unknown is linked to the patient, with everything that is still to be done")
  func linking() async throws {
    let ward = Ward()
    let (encounter, task) = try await ward.openIncident()
    let placeholder = try #require(try await ward.encounter(encounter).patient)
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true))).id
    let linked = try await ward.run(LinkPatient(patient, to: encounter))
    #expect(linked.patient == patient)
    #expect(try await ward.encounter(encounter).patient == patient)
    #expect(try await ward.task(task).patient == patient)
    #expect(try await ward.store.read(R4.Patient.self, placeholder).resource.replacedBy == patient)
    #expect(try await ward.store.encounters(of: patient).map(\.encounter) == [encounter])
    #expect(try await ward.store.read(R4.Patient.self, patient).version == 1)
    // Somebody identified is not exchanged for somebody else.
    let other = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(Self.chi, isVerified: true))).id
    let localPatient = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.hc, isVerified: true))).id
    #expect(try await ward.refusal(of: LinkPatient(other, to: encounter)).code == .conflict)
    let second = try await ward.openCall(of: .patient(localPatient)).encounter.id
    #expect(try await ward.refusal(of: LinkPatient(other, to: second)).code == .conflict)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Two unknown callers of two nations who are each linked to the other's record leave one of the two")
  func linkingBothWays() async throws {
    let ward = Ward()
    let english = try await ward.openCall()
    let scottish = try await ward.openCall(at: service(.scotland, "SN924"))
    // Neither link can see the other: whichever comes first, the lower id stays.
    try await ward.run(LinkPatient(scottish.patient, to: english.encounter.id))
    #expect(try await ward.store.read(R4.Patient.self, english.patient).resource.isActive)
    try await ward.run(LinkPatient(english.patient, to: scottish.encounter.id))
    #expect(try await ward.store.read(R4.Patient.self, english.patient).resource.isActive)
    #expect(try await ward.store.read(R4.Patient.self, scottish.patient).resource.replacedBy == english.patient)

    // Who once had a number may have taken somebody's place, and yields to nobody.
    let amended = try await ward.openCall(at: service(.wales, "7A1AU"))
    try await ward.run(ward.amending(amended.patient, to: R4.Patient(Self.nhs, isVerified: true, Demographics(given: "Elowen"))))
    try await ward.run(ward.amending(amended.patient, to: R4.Patient(Demographics(given: "Elowen"))))
    try await ward.run(LinkPatient(english.patient, to: amended.encounter.id))
    #expect(try await ward.store.read(R4.Patient.self, amended.patient).resource.isActive)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Somebody whom an encounter was opened for by mistake keeps their record when it is linked")
  func linkingAfterMistake() async throws {
    let ward = Ward()
    let wrong = try await ward.run(RegisterPatient(at: .england, R4.Patient(Demographics(given: "Hester")))).id
    let right = try await ward.run(RegisterPatient(at: .england, R4.Patient(Self.nhs, isVerified: true))).id
    let encounter = try await ward.openCall(of: .patient(wrong)).encounter.id
    try await ward.run(LinkPatient(right, to: encounter))
    #expect(try await ward.encounter(encounter).patient == right)
    let record = try await ward.store.read(R4.Patient.self, wrong)
    #expect(record.resource.isActive)
    #expect(record.version == 1)

    // Somebody unknown who calls again is identified by the second encounter as well.
    let first = try await ward.openCall()
    try await ward.run(ward.amending(first.patient, to: R4.Patient(Demographics(given: "Elowen"))))
    try await ward.run(CancelEncounter(first.encounter.id, reason: "hung up"))
    let second = try await ward.run(ReopenEncounter(first.encounter.id)).encounter.id
    try await ward.run(LinkPatient(right, to: second))
    #expect(try await ward.store.read(R4.Patient.self, first.patient).resource.replacedBy == right)
    // Both calls are the patient's now.
    #expect(try await Set(ward.store.encounters(of: right).map(\.encounter)) == [encounter, first.encounter.id, second])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  /// The other nation's record does not hear of whom it replaces, and would not lead to the first call.
  @Test("Over a border somebody unknown with two calls stays on record until the records are merged")
  func linkingAcrossAfterMistake() async throws {
    let ward = Ward()
    let known = try await ward.run(RegisterPatient(at: .wales, R4.Patient(Self.nhs, isVerified: true))).id
    let first = try await ward.openCall()
    try await ward.run(CancelEncounter(first.encounter.id, reason: "hung up"))
    let second = try await ward.run(ReopenEncounter(first.encounter.id)).encounter.id
    try await ward.run(LinkPatient(known, to: second))
    #expect(try await ward.store.read(R4.Patient.self, first.patient).resource.isActive)
    try await ward.store.merge(MergePatients(first.patient, into: known), as: ward.request())
    #expect(try await Set(ward.store.encounters(of: known).map(\.encounter)) == [first.encounter.id, second])
  }

  @Test("A search by less than can agree is refused: it would always find nobody")
  func matchingTooLittle() async throws {
    let ward = Ward()
    try await ward.run(RegisterPatient(at: .england, R4.Patient(Demographics(given: "Ada", family: "Test", gender: "female"))))
    await #expect(throws: EncounterError.self) { try await ward.store.matchPatients(Demographics(given: "Ada", family: "Test")) }
    let found = try await ward.store.matchPatients(Demographics(given: "Ada", family: "Test", gender: "female"))
    #expect(found.patients.count == 1)
  }
}
