import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@Suite("Repeat callers")
struct RepeatCallerTests {
  private static let person = Demographics(
    given: "Gwenda", family: "Llanfiction", birthDate: "1961-04-12", gender: "female", postcode: "ZZ99 9ZZ")

  @Test("The third call of a verified number in 96 h is YES, with the calls before; the second is NO")
  func thirdCall() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(number("9434765919"), isVerified: true))).id
    let wales = service(.wales, "7A1AU")
    let first = try await ward.openCall(at: wales, of: .patient(patient))
    let second = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(20))
    let third = try await ward.openCall(at: service(.scotland, "SN924"), of: .patient(patient), on: Ward.morning.hours(95))
    #expect(first.repeatCaller.answer == .no)
    #expect(second.repeatCaller.answer == .no)
    #expect(second.repeatCaller.earlier == [first.encounter.id])
    #expect(third.repeatCaller.answer == .yes)
    #expect(third.repeatCaller.earlier == [second.encounter.id, first.encounter.id])
    #expect(try await ward.encounter(third.encounter.id).repeatCaller == .yes)
    let checked = try await ward.store.checkRepeatCaller(patient, at: Ward.morning.hours(95))
    #expect(checked.earlier == [third.encounter.id, second.encounter.id, first.encounter.id])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A call counts for 96 h and not longer")
  func window() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    let hours: [Int64] = [0, 1, 96, 97]
    var answers: [RepeatCaller.Answer] = []
    for hour in hours {
      answers.append(try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(hour)).repeatCaller.answer)
    }
    // At 96 h the call of hour 0 no longer counts, at 97 h that of hour 1.
    #expect(answers == [.no, .no, .no, .no])
    let fifth = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(98))
    #expect(fifth.repeatCaller.answer == .yes)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A request that is ahead of the clock is refused, and told what to do; a few minutes are let pass")
  func aheadOfTime() async throws {
    let ward = Ward()
    let open = OpenEncounter(at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual))
    let refusal = try await ward.refusal(of: open, at: Ward.now.hours(1))
    #expect(refusal.code == .aheadOfTime)
    #expect(refusal.path == "request.at")
    #expect(ward.keyspace(.england).rows.isEmpty)
    try await ward.run(open, at: Ward.now.minutes(9))
  }

  @Test("After a call with a time to come a repeat caller is never called none: not all calls are known, until it is taken out")
  func callToCome() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    try await ward.openCall(of: .patient(patient))
    // By a service whose own clock is wrong as well.
    let keyspaces = ward.keyspaces
    let astray = EncounterStore(clock: { Ward.morning.hours(9_000) }) { keyspaces[Int($0.rawValue) - 1] }
    let wrong = try await astray.perform(
      OpenEncounter(at: Ward.service111, for: .patient(patient), R4.Encounter(.virtual)),
      as: ward.request(at: Ward.morning.hours(9_000))
    ).result.encounter.id
    for hour in Int64(1)...3 {
      let call = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(hour))
      #expect(call.repeatCaller.unheard == [.england])
    }
    #expect(try await ward.store.check().faults.isEmpty)
    try await ward.run(MarkEnteredInError(wrong, reason: "wrong time"))
    _ = try await ward.store.rebuildIndexes()
    let call = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(4))
    #expect(call.repeatCaller.answer == .yes)
    #expect(call.repeatCaller.earlier.count == 4)
    #expect(call.repeatCaller.unheard.isEmpty)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Rebuilding indexes brings back calls that a row has forgotten without need")
  func horizon() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    for hour in Int64(0)..<2 { try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(hour)) }
    let row = try #require(ward.keyspace(.england).rows.first { $0.key.bytes.starts(with: Array("ix/rc/".utf8)) })
    let forgetful = JSONValue.object([
      JSONMember("horizon", .integer(Ward.morning.hours(9_000).milliseconds)), JSONMember("entries", []),
    ])
    ward.keyspace(.england).damage([.put(key: row.key, value: Value(forgetful.serialized()), wantsPrevious: false)])
    #expect(try await ward.store.checkRepeatCaller(patient, at: Ward.morning.hours(2)).unheard == [.england])
    #expect(try await ward.store.rebuildIndexes().mended == 1)
    let call = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(2))
    #expect(call.repeatCaller.answer == .yes)
    #expect(call.repeatCaller.unheard.isEmpty)
  }

  @Test("Without a number four of five demographics are YES, three are PARTIAL, two are NO", arguments: 0..<32)
  func demographics(_ mask: Int) async throws {
    let ward = Ward()
    for hour in Int64(0)..<2 {
      try await ward.openCall(of: .new(R4.Patient(Self.person)), on: Ward.morning.hours(hour))
    }
    let caller = Demographics(
      given: mask & 1 > 0 ? "GWENDA" : "Hester", family: mask & 2 > 0 ? "Llan-fiction" : nil,
      birthDate: mask & 4 > 0 ? "1961-04-12" : "1990-01-01", gender: mask & 8 > 0 ? "female" : "male",
      postcode: mask & 16 > 0 ? "zz999zz" : "AA1 1AA")
    let verdict = try await ward.openCall(of: .new(R4.Patient(caller)), on: Ward.morning.hours(2)).repeatCaller
    let agreement = mask.nonzeroBitCount
    #expect(verdict.answer == (agreement >= 4 ? .yes : agreement == 3 ? .partial : .no))
    #expect(verdict.earlier.count == (agreement >= 3 ? 2 : 0))
  }

  @Test("One certain and one possible call before are PARTIAL")
  func mixture() async throws {
    let ward = Ward()
    try await ward.openCall(of: .new(R4.Patient(Self.person)))
    var other = Self.person
    other.given = "Hester"
    other.postcode = nil
    try await ward.openCall(of: .new(R4.Patient(other)), on: Ward.morning.hours(1))
    let verdict = try await ward.openCall(of: .new(R4.Patient(Self.person)), on: Ward.morning.hours(2)).repeatCaller
    #expect(verdict.answer == .partial)
    #expect(verdict.earlier.count == 2)
  }

  @Test("Two people with verified numbers are two people, however alike: twins in one house")
  func twins() async throws {
    let ward = Ward()
    let twins = ["9434765919", "9434765870"].map { R4.Patient(number($0), isVerified: true, Self.person) }
    var ids: [ResourceID] = []
    for twin in twins { ids.append(try await ward.run(RegisterPatient(at: .england, twin)).id) }
    for hour in Int64(0)..<3 { try await ward.openCall(of: .patient(ids[0]), on: Ward.morning.hours(hour)) }
    let other = try await ward.openCall(of: .patient(ids[1]), on: Ward.morning.hours(3))
    #expect(other.repeatCaller.answer == .no)
    #expect(other.repeatCaller.earlier.isEmpty)
    // Without the number nobody can tell which of them it is.
    let unverified = try await ward.openCall(of: .new(R4.Patient(Self.person)), on: Ward.morning.hours(4))
    #expect(unverified.repeatCaller.answer == .yes)
  }

  @Test("Calls of one record count, though it has nothing but a number that nobody traced")
  func unverified() async throws {
    let ward = Ward()
    let first = try await ward.openCall(of: .new(R4.Patient(number("9434765919"), isVerified: false)))
    var answers = [first.repeatCaller.answer]
    for hour in Int64(1)...2 {
      let call = try await ward.openCall(
        at: service(.wales, "7A1AU"), of: .patient(first.patient), on: Ward.morning.hours(hour))
      answers.append(call.repeatCaller.answer)
    }
    #expect(answers == [.no, .no, .yes])
    #expect(try await ward.store.checkRepeatCaller(first.patient, at: Ward.morning.hours(3)).earlier.count == 3)
    #expect(try await ward.store.check().faults.isEmpty)
    for row in ward.keyspace(.wales).rows where row.key.bytes.starts(with: Array("ix/rcp/".utf8)) {
      ward.keyspace(.wales).damage([.delete(KeyRange(only: row.key), wantsPrevious: false)])
    }
    #expect(try await ward.store.rebuildIndexes().mended == 1)
    #expect(try await ward.store.checkRepeatCaller(first.patient, at: Ward.morning.hours(3)).answer == .yes)
  }

  @Test("Numbers of two schemes do not make two people of one")
  func schemes() async throws {
    let ward = Ward()
    let scottish = try await ward.run(
      RegisterPatient(at: .scotland, R4.Patient(number("2902201230"), isVerified: true, Self.person))).id
    let english = try await ward.run(
      RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true, Self.person))).id
    for hour in Int64(0)..<2 { try await ward.openCall(of: .patient(scottish), on: Ward.morning.hours(hour)) }
    #expect(try await ward.openCall(of: .patient(english), on: Ward.morning.hours(2)).repeatCaller.answer == .yes)
  }

  @Test("Encounters that were imported count as calls, whichever came first, and as often as they are given once")
  func imported() async throws {
    let ward = Ward()
    func encounter(_ id: String, _ start: Instant, _ status: String = "finished") -> JSONValue {
      [
        "resourceType": "Encounter", "id": .string(id), "status": .string(status), "class": ["code": "VR"],
        "subject": ["reference": "Patient/p1"], "period": ["start": .string("\(start)")],
      ]
    }
    var patient = R4.Patient(number("9434765919"), isVerified: true, Self.person).json
    patient.setMember("id", to: "p1")
    try await ward.run(StoreResources(at: .wales, [encounter("a", Ward.morning.hours(-2))]))
    try await ward.run(StoreResources(at: .wales, [encounter("b", Ward.morning.hours(-1)), patient]))
    try await ward.run(StoreResources(at: .wales, [encounter("b", Ward.morning.hours(-1)), patient]))
    try await ward.run(StoreResources(at: .wales, [encounter("old", Ward.morning.hours(-97))]))
    let caller = try #require(ResourceID("p1", at: .wales))
    let call = try await ward.openCall(at: service(.wales, "7A1AU"), of: .patient(caller))
    #expect(call.repeatCaller.answer == .yes)
    #expect(call.repeatCaller.earlier.map(\.text) == ["b", "a"])
    // Somebody else's record came with the same id in another nation.
    try await ward.run(StoreResources(at: .scotland, [["resourceType": "Patient", "id": "p1"]]))
    let other = try #require(ResourceID("p1", at: .scotland))
    #expect(try await ward.openCall(of: .patient(other)).repeatCaller.earlier.isEmpty)
    // What turns out to be wrong counts no more.
    let wrong = encounter("b", Ward.morning.hours(-1), "entered-in-error")
    try await ward.run(StoreResources(at: .wales, [wrong], replaces: true))
    #expect(try await ward.store.checkRepeatCaller(caller, at: Ward.morning).earlier.count == 2)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Identifying the third caller makes it a repeat call, and raises what was set too low")
  func identifiedLate() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    for hour in Int64(0)..<2 { try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(hour)) }
    let third = try await ward.openCall(on: Ward.morning.hours(3))
    #expect(third.repeatCaller.answer == .no)
    try await ward.run(
      SetDisposition(
        third.encounter.id, Coding(system: Vocabulary.pathwaysDisposition, code: "Dx38"), priority: Priority(.selfCare)))
    let callback = try await ward.run(
      RequestCallback(for: third.encounter.id, by: service(.england, "CAS01"), Priority(.routine)))
    let linked = try await ward.run(LinkPatient(patient, to: third.encounter.id), at: Ward.morning.hours(3))
    #expect(linked.repeatCaller.answer == .yes)
    #expect(try await ward.encounter(third.encounter.id).rank == Priority.clinicianCallbackRank)
    #expect(try await ward.task(#require(callback.task)).rank == Priority.clinicianCallbackRank)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A repeat caller is given a clinician's callback at least; a higher priority stays")
  func raised() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    for hour in Int64(0)..<2 { try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(hour)) }
    let third = try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(2)).encounter.id
    let dx = Coding(system: Vocabulary.pathwaysDisposition, code: "Dx38")
    let low = try await ward.run(SetDisposition(third, dx, priority: Priority(.selfCare)))
    #expect(low.wasRaised)
    #expect(low.rank == Priority.clinicianCallbackRank)
    let high = try await ward.run(SetDisposition(third, dx, priority: Priority(.callbackWithin20Minutes)))
    #expect(!high.wasRaised)
    #expect(high.rank == 3)
    let first = try await ward.openCall().encounter.id
    let other = try await ward.run(SetDisposition(first, dx, priority: Priority(.selfCare)))
    #expect(other.rank == 9)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Of two calls at the same moment one sees the other")
  func atOnce() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    try await ward.openCall(of: .patient(patient))
    let calls = try await withThrowingTaskGroup(of: Opened.self) { group in
      for _ in 0..<10 {
        group.addTask { try await ward.openCall(of: .patient(patient), on: Ward.morning.hours(1)) }
      }
      return try await group.reduce(into: []) { $0.append($1) }
    }
    // Each saw another number of calls before it: there was an order.
    #expect(calls.map { $0.repeatCaller.earlier.count }.sorted() == Array(1...10))
    #expect(calls.count { $0.repeatCaller.answer == .yes } == 9)
  }

  @Test("Calls of records that were merged into the caller's are the caller's, also over two steps and borders")
  func merged() async throws {
    let ward = Ward()
    func register(_ nation: Nation, _ digits: String) async throws -> ResourceID {
      try await ward.run(RegisterPatient(at: nation, R4.Patient(number(digits), isVerified: nation == .england))).id
    }
    let first = try await register(.wales, "9434765919")
    let second = try await register(.wales, "9434765870")
    let survivor = try await register(.england, "2902201230")
    let calls = [
      try await ward.openCall(at: service(.wales, "7A1AU"), of: .patient(first)),
      try await ward.openCall(of: .patient(second), on: Ward.morning.hours(1)),
    ].map(\.encounter.id)
    // Somebody meant to merge the first into the survivor, and never did: it goes there by the second.
    try await ward.run(AnnounceMerge(of: first, into: survivor))
    try await ward.run(MergePatients(first, into: second))
    #expect(try await ward.store.checkRepeatCaller(second, at: Ward.morning.hours(2)).earlier == calls.reversed())
    _ = try await ward.store.merge(MergePatients(second, into: survivor), as: ward.request())
    #expect(try await ward.store.encounters(of: survivor).map(\.encounter) == calls.reversed())

    let third = try await ward.openCall(of: .patient(survivor), on: Ward.morning.hours(2))
    #expect(third.repeatCaller.answer == .yes)
    #expect(third.repeatCaller.earlier == calls.reversed())
    // The call of the survivor is filed under no other record.
    #expect(try await ward.store.check().faults.isEmpty)
    try await ward.run(MarkEnteredInError(third.encounter.id, reason: "test call"))
    #expect(try await ward.store.checkRepeatCaller(survivor, at: Ward.morning.hours(3)).earlier == calls.reversed())
  }

  @Test("A merge that was announced and never happened leaves two people; writing a record anew undoes no merge")
  func announced() async throws {
    let ward = Ward()
    // Two people came with one id in two nations.
    for nation in [Nation.scotland, .wales] {
      try await ward.run(StoreResources(at: nation, [["resourceType": "Patient", "id": "p1"]]))
    }
    let scottish = try #require(ResourceID("p1", at: .scotland))
    let call = try await ward.openCall(at: service(.scotland, "SN924"), of: .patient(scottish)).encounter.id
    try await ward.openCall(at: service(.wales, "7A1AU"), of: .patient(#require(ResourceID("p1", at: .wales))))
    let known = R4.Patient(number("9434765919"), isVerified: true)
    let survivor = try await ward.run(RegisterPatient(at: .england, known)).id
    func earlier() async throws -> [ResourceID] {
      try await ward.store.checkRepeatCaller(survivor, at: Ward.morning.hours(1)).earlier
    }
    try await ward.run(AnnounceMerge(of: scottish, into: survivor))
    #expect(try await earlier().isEmpty)
    _ = try await ward.store.merge(MergePatients(scottish, into: survivor), as: ward.request())
    #expect(try await earlier() == [call])
    try await ward.run(ward.amending(survivor, to: known))
    #expect(try await earlier() == [call])
    #expect(try await ward.store.encounters(of: survivor).map(\.encounter) == [call])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("A call entered in error, and the second record of one incident, do not count")
  func notCounted() async throws {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true))).id
    let first = try await ward.openCall(of: .patient(patient)).encounter.id
    let second = try await ward.openCall(of: .patient(patient)).encounter.id
    let third = try await ward.openCall(of: .patient(patient)).encounter.id
    try await ward.run(MarkEnteredInError(second, reason: "test call"))
    try await ward.run(CancelEncounter(third, reason: "same incident", duplicateOf: first))
    let fourth = try await ward.openCall(of: .patient(patient))
    #expect(fourth.repeatCaller.earlier == [first])
    #expect(fourth.repeatCaller.answer == .no)
    #expect(try await ward.store.check().faults.isEmpty)
  }
}
