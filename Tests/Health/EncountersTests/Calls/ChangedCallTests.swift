import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetRights
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetServe

@Suite("A service lists the calls that began or changed in a period")
final class ChangedCallTests {
  private let ward: Ward = Ward()
  private var now: Instant = Ward.morning

  init() { advance() }

  /// Moves the cluster's time an hour on, and returns the start of a period that has only later requests.
  @discardableResult
  private func advance() -> Instant {
    now = now.hours(1)
    let time: WallTime = WallTime(milliseconds: now.milliseconds)
    for nation in Nation.allCases {
      ward.keyspace(nation).tellTime { time }
      let origin: Origin = Origin(
        keyspace: "", revision: .zero, node: "", nation: "", cluster: .zero, term: 1, clusterTime: time)
      ward.store.context.times.learn(origin, of: nation)
    }
    return now
  }

  private func pages(_ service: Service, since start: Instant, before end: Instant? = nil, limit: Int = 200)
    async throws -> [EncounterFound.Page]
  {
    var pages: [EncounterFound.Page] = []
    repeat {
      pages.append(
        try await ward.store.changedEncounters(
          at: service, since: start, before: end, after: pages.last?.next, limit: limit, timeout: TestArchive.patience))
      try #require(pages.count < 50)
    } while pages.last?.next != nil
    #expect(pages.allSatisfy { $0.encounters.count <= limit })
    return pages
  }

  private func list(_ service: Service, since start: Instant, before end: Instant? = nil, limit: Int = 200)
    async throws -> [ResourceID]
  {
    try await pages(service, since: start, before: end, limit: limit).flatMap(\.encounters).map(\.encounter).sorted()
  }

  private func warnings(since start: Instant) async throws -> [EncounterWarning.Code] {
    try await pages(Ward.service111, since: start).flatMap(\.warnings).map(\.code)
  }

  private func get(_ target: String, as role: String = "records") async throws -> (status: Int, json: JSONValue) {
    let parts: [String] = target.split(separator: "?").map(String.init)
    let request: HTTPRequest = HTTPRequest(
      method: .get, path: parts[0], query: parts.dropFirst().first, headers: [:], body: [])
    let pass: AuthenticatedCaller = AuthenticatedCaller(
      caller: Caller(try #require(Principal("a/service/ward"))), rules: AccessRules(grants: ["a/service/ward": [role]]))
    let call: RequestContext = RequestContext(
      request: request, pass: pass, base: "", cluster: ward.store.context, timeout: TestArchive.patience)
    let response: HTTPResponse
    do { response = try await call.answer((request.pathSegments ?? []).filter { !$0.isEmpty }) } catch {
      response = Problem(error).response
    }
    return (response.status.code, try JSONValue(parsing: response.body))
  }

  private func resources(_ type: String, in bundle: JSONValue) -> [JSONValue] {
    bundle.elements("entry").compactMap { $0["resource"] }.filter { $0.resourceType == type }
  }

  private func newPatient() async throws -> ResourceID {
    let call: ResourceID = try await ward.openCall(at: service(.england, "Y99")).encounter.id
    return try #require(try await ward.encounter(call).patient)
  }

  private func document(_ id: String, of patient: ResourceID, in call: ResourceID) -> StoreResources {
    let json: JSONValue = [
      "resourceType": "DocumentReference", "id": .string(id), "status": "current", "subject": .patient(patient),
      "context": ["encounter": [.reference("Encounter", call)]],
    ]
    return StoreResources(at: .england, [json])
  }

  /// Stores the records of requests that wrote nothing, as reads leave them.
  private func addReads(hundreds: Int) {
    let record: RequestRecord = RequestRecord(
      request: .zero, operation: Access.operation, arguments: .zero, result: .null, writes: [], agent: Ward.agent,
      correlation: .zero, at: now, patient: nil, encounter: nil)
    let value: Value = Value(record.bytes)
    for _ in 0..<hundreds {
      ward.keyspace(.england).damage(
        (0..<100).map { _ in .put(key: Keys.request(.random()), value: value, wantsPrevious: false) })
    }
  }

  @Test("The period is that of recording, and calls of every status are listed")
  func period() async throws {
    let first: Instant = now
    let untouched: ResourceID = try await ward.openCall().encounter.id
    let closed: ResourceID = try await ward.openCall().encounter.id
    let cancelled: ResourceID = try await ward.openCall().encounter.id
    let mistaken: ResourceID = try await ward.openCall().encounter.id
    let start: Instant = advance()
    try await ward.end(closed)
    try await ward.run(CancelEncounter(cancelled, reason: "hoax"))
    try await ward.run(MarkEnteredInError(mistaken, reason: "a test"))
    try await ward.openCall(at: Ward.ambulance)
    var form: Request = ward.request()
    form.isFromPaper = true
    let opening: OpenEncounter = OpenEncounter(
      at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual))
    let paper: ResourceID = try await ward.store.perform(opening, as: form).result.encounter.id

    #expect(try await list(Ward.service111, since: start, limit: 3) == [closed, cancelled, mistaken, paper].sorted())
    #expect(
      try await list(Ward.service111, since: first, before: start) == [untouched, closed, cancelled, mistaken].sorted())
    #expect(try await warnings(since: first) == [])
    #expect(try await list(Ward.service111, since: advance()) == [])
  }

  @Test("Every service that had the call or a task learns of each change, in any nation and after the end")
  func everyChange() async throws {
    let first: Instant = now
    let (call, task): (ResourceID, ResourceID) = try await ward.openIncident()
    let patient: ResourceID = try #require(try await ward.encounter(call).patient)
    let others: [Service] = [service(.england, "CAS1"), service(.england, "CAS2"), service(.scotland, "SD021")]
    let asking: RequestCallback = RequestCallback(for: call, by: others[0], priority(.england, "callback-1h"))
    let callback: ResourceID = try #require(try await ward.run(asking).task)
    try await ward.run(MoveCallback(callback, to: others[1], reason: "busy"))
    let aid: MutualAid = MutualAid(task, to: Ward.welsh, reason: "nearer")
    let successor: ResourceID = try await ward.store.mutualAid(aid, as: ward.request()).result.id
    try await ward.run(TransferCare(call, to: others[2], reason: "moved"))

    @discardableResult
    func expectListed<Work: EncounterOperation>(after operation: Work) async throws -> Work.Result {
      let start: Instant = advance()
      let result: Work.Result = try await ward.run(operation)
      for service in others + [Ward.service111, Ward.ambulance, Ward.welsh] {
        #expect(try await list(service, since: start) == [call], "\(Work.name) for \(service)")
      }
      #expect(try await list(Ward.welsh, since: first) == [call], "\(Work.name)")
      #expect(try await list(service(.wales, "Y99"), since: start) == [])
      return result
    }
    try await expectListed(after: StandDown(successor, reason: "better"))
    try await expectListed(after: CancelCallback(callback, reason: "better"))
    try await expectListed(after: BookAppointment(ward.slot(.scotland, after: now.hours(24)), for: call))
    let issuing: IssuePrescription = IssuePrescription(for: call, number: "ab 123", .paper, [Ward.item], to: "FA001")
    let item: ResourceID = try await expectListed(after: issuing).resources[0].id
    try await ward.end(call)
    try await expectListed(after: RecordDispense(item, by: "FA001"))
    try await expectListed(after: RecordAllergy(Ward.allergy, of: patient, in: call))
    try await expectListed(after: ward.finding(of: patient, in: call))
    try await expectListed(after: document("letter", of: patient, in: call))
    let record: R4.Patient = try await ward.store.read(R4.Patient.self, patient).resource
    try await expectListed(after: ward.amending(patient, to: record.with(["gender": "female"])))
  }

  @Test("A call is listed once, although its changes lie in several batches and after the period")
  func once() async throws {
    let start: Instant = now
    let (call, task): (ResourceID, ResourceID) = try await ward.openIncident()
    addReads(hundreds: 3)
    try await ward.run(ClaimTask(task, holder: "desk 1"))
    let end: Instant = advance()
    try await ward.run(StandDown(task, reason: "better"))
    #expect(try await list(Ward.ambulance, since: start, before: end, limit: 1) == [call])
  }

  @Test("Pages divide one import's calls, and are not disturbed by writes or compaction")
  func paging() async throws {
    let visits: [JSONValue] = ["a", "b", "c", "d", "e"].map {
      ["resourceType": "Encounter", "id": .string($0), "status": "finished", "serviceProvider": .organisation("X26")]
    }
    try await ward.run(StoreResources(at: .england, visits))
    try await ward.run(StoreResources(at: .wales, [visits[0]]))
    let open: ResourceID = try await ward.openCall().encounter.id
    var next: String? = "/Encounter?service-provider=england/X26&_lastUpdated=ge\(now)&_count=2"
    var ids: [String] = []
    while let target = next, ids.count < 20 {
      let bundle: JSONValue = try await get(target).json
      ids += resources("Encounter", in: bundle).compactMap { $0["id"]?.string }
      next = bundle.elements("link").first { $0["relation"] == "next" }?["url"]?.string
      try await ward.run(TransferCare(open, to: Ward.welsh, reason: "moved"))
      try await ward.openCall()
      try await TestArchive(ward).compact()
    }
    #expect(ids.sorted() == ["a", "a", "b", "c", "d", "e", open.text])
  }

  @Test("A page's work is bounded, and does not grow with what was stored before the period")
  func cost() async throws {
    let first: Instant = now
    addReads(hundreds: 40)
    let start: Instant = advance()
    let call: ResourceID = try await ward.openCall().encounter.id
    let count: Atomic<Int> = Atomic(0)
    ward.keyspace(.england).intercept { call in
      count.add(1, ordering: .relaxed)
      if case .read(.rows(let keys, _)) = call { count.add(keys.count, ordering: .relaxed) }
      return .normal
    }
    #expect(try await list(Ward.service111, since: start) == [call])
    let reads: Int = count.load(ordering: .relaxed)
    #expect(reads < 50)
    #expect(try await pages(Ward.service111, since: first).map(\.encounters.count) == [0, 1])
  }

  @Test("A page reads only a part of a long import, and the report reads each call a few times")
  func importedCalls() async throws {
    let (start, total) = (now, 1_100)
    func visit(_ id: String) -> JSONValue {
      [
        "resourceType": "Encounter", "id": .string(id), "status": "finished", "serviceProvider": .organisation("X26"),
        "period": ["start": .string("\(start)")],
      ]
    }
    for first in stride(from: 0, to: total, by: 50) {
      try await ward.run(StoreResources(at: .england, (first..<first + 50).map { visit("c\($0)") }))
    }
    let count: Atomic<Int> = Atomic(0)
    ward.keyspace(.england).intercept { call in
      guard case .read(.rows(let keys, _)) = call else { return .normal }
      count.add(keys.count { $0.bytes.starts(with: "r/Encounter/".utf8) }, ordering: .relaxed)
      return .normal
    }
    let store: StoreContext = ward.store.context.allowingEachRead(TestArchive.patience)
    #expect(try await store.changedEncounters(at: Ward.service111, since: start, limit: 1).encounters.count == 1)
    let ofPage: Int = count.exchange(0, ordering: .relaxed)
    let rows: [CallReport.Row] = try await store.report(of: Ward.service111, since: start, before: nil).rows
    let ofReport: Int = count.load(ordering: .relaxed)
    #expect(rows.count == total && Set(rows.map(\.call)).count == total)
    #expect(ofPage < total)
    #expect(ofReport <= 3 * total)
  }

  @Test("The list warns of compaction and the archive, has recalled calls, and lacks erased ones")
  func retention() async throws {
    let archive: TestArchive = try TestArchive(ward)
    let start: Instant = now
    let call: ResourceID = try await ward.openCall().encounter.id
    let patient: ResourceID = try #require(try await ward.encounter(call).patient)
    try await ward.end(call)
    try await archive.compact()
    #expect(try await list(Ward.service111, since: start) == [call])
    #expect(try await warnings(since: start) == [.partialList])
    #expect(try await warnings(since: advance()) == [])
    try await archive.run()
    #expect(try await list(Ward.service111, since: start) == [])
    #expect(try await warnings(since: start).contains(.archived))
    try await ward.run(ward.amending(patient, to: R4.Patient(unknown: nil).with(["gender": "female"])))
    #expect(try await pages(Ward.service111, since: start)[0].warnings.flatMap(\.about) == [])

    try await ward.run(RecordAllergy(Ward.allergy, of: patient, in: call))
    let page: EncounterFound.Page = try await pages(Ward.service111, since: start)[0]
    #expect(page.encounters == [] && page.warnings.flatMap(\.about) == ["Encounter/\(call)"])
    try await archive.recall(call)
    #expect(try await list(Ward.service111, since: start) == [call])
    try await archive.erase(patient)
    #expect(try await list(Ward.service111, since: start) == [])
  }

  @Test("Rewriting every row, as a key rotation does, changes no call. After a compaction the list warns")
  func rewrittenRows() async throws {
    let start: Instant = now
    let call: ResourceID = try await ward.openIncident().encounter
    let later: Instant = advance()
    try await ward.openCall(at: service(.england, "Y99"))
    for row in ward.keyspace(.england).rows {
      ward.keyspace(.england).damage([.put(key: row.key, value: row.value ?? "", wantsPrevious: false)])
    }
    #expect(try await list(Ward.service111, since: start) == [call])
    #expect(try await list(Ward.service111, since: later) == [])
    try await TestArchive(ward).compact()
    #expect(try await warnings(since: start) == [.partialList])
  }

  @Test("Each desk role can search, and is told which types it could not follow")
  func roles() async throws {
    _ = try await ward.fullCall(of: newPatient())
    let search: String = "/Encounter?service-provider=england/X26&_lastUpdated=ge2026"
    for role in ["call-handling", "dispatch", "booking", "prescribing", "auditor"] {
      let bundle: JSONValue = try await get(search, as: role).json
      #expect(resources("Encounter", in: bundle).count == 1, "\(role)")
      let codes: Set<String>? = resources("OperationOutcome", in: bundle).first?["issue"]?[0]?["details"]?.codes
      #expect(codes == (role == "auditor" ? nil : ["partial-list"]), "\(role)")
    }
    #expect(try await get(search, as: "none").status == 403)
  }

  @Test("The search takes an identifier and includes, refuses what it cannot do, and names a silent nation")
  func parameters() async throws {
    _ = try await ward.fullCall(of: newPatient())
    let standard: String = "/Encounter?service-provider:identifier=\(Vocabulary.odsCode)%7CRT4&_lastUpdated=ge2026"
    #expect(resources("Patient", in: try await get(standard + "&_include=Encounter:patient").json).count == 1)
    let search: String = "/Encounter?service-provider=england/X26&_lastUpdated=ge2026"
    let cursors: [String] = [
      "x", "\(Identifier.random().hex)_england.1.2.0", "\(Identifier.zero.hex)_england.1.\(UInt64.max).0",
    ]
    for extra in ["status=finished", "_sort=date", "_summary=count"] + cursors.map({ "_cursor=\($0)" }) {
      #expect(try await get("\(search)&\(extra)").status == 400, "\(extra)")
    }
    ward.keyspace(.wales).intercept { _ in .refused }
    #expect(try await get(search).status == 503)
    let partial: JSONValue = try await get(search + "&_partial=true").json
    #expect(resources("Encounter", in: partial).count == 1)
    #expect(resources("OperationOutcome", in: partial).first?["issue"]?[0]?["diagnostics"] == "wales")
  }

  @Test("A period that begins in the future is warned of")
  func future() async throws {
    #expect(try await warnings(since: now) == [])
    #expect(try await warnings(since: now.hours(1)) == [.partialList])
  }

  @Test("A corrupt request record is never skipped silently")
  func corruptRecord() async throws {
    try await ward.openCall()
    ward.keyspace(.england).damage([.put(key: Keys.request(.random()), value: "x", wantsPrevious: false)])
    try await ward.openCall()
    let bundle: JSONValue = try await get("/Encounter?service-provider=england/X26&_lastUpdated=ge2026").json
    #expect(resources("Encounter", in: bundle).count == 2)
    #expect(resources("OperationOutcome", in: bundle).first?["issue"]?[0]?["details"]?.codes == ["damaged"])
    await #expect(throws: EncounterError.self) { try await self.list(Ward.service111, since: self.now) }
  }

  @Test("A call keeps its documents when its unidentified patient is linked, and then merged")
  func documentsAfterLink() async throws {
    let call: ResourceID = try await ward.openCall().encounter.id
    try await ward.run(document("before", of: #require(try await ward.encounter(call).patient), in: call))
    let patient: ResourceID = try await newPatient()
    let survivor: ResourceID = try await newPatient()
    try await ward.run(LinkPatient(encounter: call, patient: patient))
    try await ward.run(MergePatients(patient, into: survivor))
    try await ward.run(document("after", of: survivor, in: call))
    let found: [JSONValue] = resources("DocumentReference", in: try await get("/Encounter/\(call)/$everything").json)
    #expect(Set(found.map { $0["id"] }) == ["before", "after"])
  }

  @Test("$everything has the documents whose context is the call, or says that it withholds them")
  func documents() async throws {
    let patient: ResourceID = try await newPatient()
    let call: ResourceID = try await ward.call(of: patient)
    try await ward.run(document("own", of: patient, in: call))
    try await ward.run(document("other", of: patient, in: ward.call(of: patient)))
    let target: String = "/Encounter/\(call)/$everything"
    #expect(resources("DocumentReference", in: try await get(target).json).map { $0["id"] } == ["own"])
    let withheld: JSONValue = try await get(target, as: "dispatch").json
    #expect(resources("DocumentReference", in: withheld) == [])
    #expect(withheld["meta"]?["tag"]?[0]?["code"] == "withheld")
  }
}
