import QuartetBase
import QuartetClient
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters

@Suite("The record of reads")
struct AccessLogTests {
  private let ward = Ward()
  private let patience: Interval = .seconds(60)

  private func access(_ subject: Access.Subject, _ purpose: String = "care") -> Access {
    Access(to: subject, by: Ward.agent, shown: "a page", purpose: purpose)
  }

  @Test("Reads and writes are listed for the person, also those of a linked call, and a repeat counts once")
  func listing() async throws {
    let desk = ward.desk(try .numbered(1))
    let opened = try await ward.incident(at: desk).opened
    let log = AccessLog(desk)
    for purpose in ["care", "care", "audit"] {
      log.note(access(.encounter(opened.encounter.id, near: .england), purpose))
    }
    log.note(access(.everybody(.england)))
    ward.keyspace(.england).intercept { _ in .refused }
    await #expect(throws: EncounterError.self) { try await log.flush(timeout: patience) }
    ward.keyspace(.england).intercept(nil)
    try await log.flush(timeout: patience)
    let known = R4.Patient(Demographics(given: "Ada", family: "Quillfeather"))
    let patient = try await desk.perform(RegisterPatient(at: .wales, known), as: ward.request()).result.id
    try await desk.perform(LinkPatient(patient, to: opened.encounter.id), as: ward.request())
    log.note(access(.patient(patient, near: .england), "later"))
    try await log.flush(timeout: patience)

    let found = try await desk.accesses(to: patient)
    #expect(found.filter(\.isRead).compactMap(\.purpose).sorted() == ["audit", "care", "later"])
    #expect(Set(found.map(\.operation)).isSuperset(of: [OpenEncounter.name, RegisterPatient.name, LinkPatient.name]))
    #expect(try await desk.accesses(to: #require(ResourceID(Access.everybody))).count == 1)
    #expect(try await desk.check().faults.filter { !$0.isNote } == [])
  }

  @Test("An entry that names one resource never stands alone for reads of others", arguments: [1, 2, 9])
  func furtherResources(count: Int) async throws {
    let patient = try await ward.openCall().patient
    let log = AccessLog(ward.store)
    for number in Array(0..<count) + [0] {
      log.note(Access(to: .patient(patient, near: .england), by: Ward.agent, shown: "Observation/\(number)"))
    }
    try await log.flush(timeout: patience)
    let shown = try await ward.store.accesses(to: patient).filter(\.isRead).flatMap(\.subjects).sorted()
    #expect(shown == ["Observation/0"] + (count == 1 ? [] : ["more of the same types"]))
  }

  @Test("A batch whose answer is lost is listed once, and a silent nation holds up no other")
  func resending() async throws {
    let english = try await ward.openCall().patient
    let welsh = try await ward.openCall(at: service(.wales, "RT4")).patient
    let log = AccessLog(ward.store)
    for number in 0..<100 {
      for patient in [english, welsh] { log.note(access(.patient(patient, near: .england), "\(number)")) }
    }
    ward.keyspace(.england).intercept { if case .write = $0 { .answerLost } else { .normal } }
    for _ in 0..<2 { await #expect(throws: EncounterError.self) { try await log.flush(timeout: patience) } }
    #expect(try await ward.store.accesses(to: welsh, limit: 500).count(where: \.isRead) == 100)
    ward.keyspace(.england).intercept(nil)
    try await log.flush(timeout: patience)
    #expect(try await ward.store.accesses(to: english, limit: 500).count(where: \.isRead) == 100)
    #expect(log.waitingCount == 0)
  }

  @Test("A flush waits for an access that another write has just taken, and a failure shows until it ends")
  func takenAccess() async throws {
    let opened = try await ward.openCall()
    let log = AccessLog(ward.store)
    log.note(access(.encounter(opened.encounter.id, near: .england)))
    ward.keyspace(.england).intercept { call in
      guard case .read(.rows(let keys, _)) = call, keys.contains(Keys.body(R4.Encounter.type, opened.encounter.id))
      else { return .normal }
      #expect(log.waitingCount == 1)
      await #expect(throws: EncounterError.self) { try await log.flush(timeout: .milliseconds(1)) }
      return .refused
    }
    await #expect(throws: EncounterError.self) { try await log.flush(timeout: patience) }
    #expect(log.isFailing)
    ward.keyspace(.england).intercept(nil)
    try await log.flush(timeout: patience)
    #expect(try await ward.store.accesses(to: opened.patient).count(where: \.isRead) == 1 && !log.isFailing)
  }

  @Test("A long purpose is cut, so that its record can still be read")
  func longPurpose() async throws {
    let patient = try await ward.openCall().patient
    let log = AccessLog(ward.store)
    log.note(access(.patient(patient, near: .england), String(repeating: "é", count: 60_000)))
    try await log.flush(timeout: patience)
    let purpose = try #require(try await ward.store.accesses(to: patient).first(where: \.isRead)?.purpose)
    #expect(purpose.hasPrefix("éé") && purpose.utf8.count < 2_000)
  }

  @Test("Beyond its bound the oldest are dropped, and a record says how many")
  func dropping() async throws {
    let patient = try await ward.openCall().patient
    let log = AccessLog(ward.store, waitingMax: 3)
    var opening = access(.patient(patient, near: .england), "glass")
    opening.breakGlass = "unconscious"
    log.note(opening)
    for number in 0..<4 { log.note(access(.patient(patient, near: .england), "\(number)")) }
    try await log.flush(timeout: patience)
    #expect(try await ward.store.accesses(to: patient).compactMap(\.purpose).sorted() == ["2", "3", "glass"])
    let told = try await ward.store.accesses(to: #require(ResourceID(Access.everybody))).flatMap(\.subjects)
    #expect(log.droppedCount == 2 && told.count == 1 && told[0].hasPrefix("2 earlier"))
  }

  @Test("A restore passes over reads, and nothing is written to a keyspace without a seal")
  func noOperation() async throws {
    let patient = try await ward.openCall().patient
    let log = AccessLog(ward.store)
    log.note(access(.patient(patient, near: .england)))
    log.note(access(.everybody(.scotland)))
    let before = try await ward.keyspace(.england).get(Keys.indexKeys).revision
    try await log.flush(timeout: patience)
    let rows = try await ward.keyspace(.england).changes(ChangeQuery(range: .all, after: before), options: .standard)
      .page.rows
    #expect(rows.count == 2 && UndoneOperation(rows, in: .england) == nil)
    #expect(ward.keyspace(.scotland).rows.isEmpty)
  }

  @Test("A search of everybody's recent entries finds them all, without reading the older ones")
  func recentEntries() async throws {
    _ = try await ward.incident(at: ward.store)
    let later = Ward.now.adding(seconds: 86_400)
    for (time, count) in [(Ward.now, 1_500), (later, 600)] {
      let log = AccessLog(EncounterStore(clock: { time }) { ward.keyspace($0) })
      for number in 0..<count { log.note(access(.everybody(.england), "\(number)")) }
      try await log.flush(timeout: patience)
    }
    let rounds = Atomic(0)
    ward.keyspace(.wales).intercept { _ in
      rounds.add(1, ordering: .relaxed)
      return .normal
    }
    func search(from: Instant) async throws -> (found: Int, rounds: Int) {
      var query = AccessQuery(patient: ResourceID(Access.everybody))
      query.from = from
      let page = try await ward.store.context.allowingEachRead(patience).accesses(
        matching: query, after: nil, limit: 9_999)
      return (page.accesses.count, rounds.exchange(0, ordering: .relaxed))
    }
    let recent = try await search(from: later.adding(seconds: -600))
    let all = try await search(from: Ward.now.adding(seconds: -600))
    #expect([recent.found, all.found] == [600, 2_100])
    #expect(recent.rounds < all.rounds)
  }

  @Test("Pages give each entry once, also after a key rotation and a compaction", arguments: [true, false])
  func paging(byPatient: Bool) async throws {
    var desk = ward.desk(try .numbered(1))
    let patient = try await ward.incident(at: desk).opened.patient
    let log = AccessLog(desk)
    for number in 0..<1_200 {
      var read = access(.patient(patient, near: .england), "\(number)")
      read.agent.software = number.isMultiple(of: 2) ? "b/token/web" : "bb/token/web-2"
      read.certificate = "care/service/serve"
      log.note(read)
    }
    try await log.flush(timeout: patience)
    func expectAll(by reader: String) async throws {
      var query = AccessQuery(patient: byPatient ? patient : nil)
      query.reader = reader
      query.kinds = [.read]
      var (purposes, next): ([Int], String?) = ([], nil)
      repeat {
        let page = try await desk.context.allowingEachRead(patience).accesses(matching: query, after: next, limit: 170)
        #expect(page.accesses.count <= 170)
        purposes += page.accesses.compactMap { Int($0.purpose ?? "") }
        next = page.next
      } while next != nil
      #expect(purposes.sorted() == Array(stride(from: 0, to: 1_200, by: 2)), "\(reader)")
    }
    try await expectAll(by: "B")
    _ = try await ward.desk(try .numbered(1, 2)).context.allowingEachRead(patience).encrypt()
    desk = ward.desk(try .numbered(2))
    try await expectAll(by: "b/token/web")
    let england = ward.keyspace(.england)
    _ = try await england.write(.compact(england.get(Keys.indexKeys).revision), options: WriteOptions())
    try await expectAll(by: "web")
  }
}
