import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTestSupport
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

/// Simulates a keyspace without a leader. Linearizable reads block, and stale reads return data of the given `age`.
private final class Leaderless: KeyValueStore {
  private let keyspace: MemoryKeyspace
  private let age: Interval?
  /// The age of the data at the other nodes, which a stale read with a tight age limit gets.
  private let leastAge: Interval?
  /// Set once a stale read has returned recent data, to simulate the end of an election.
  private let isElected = Atomic(false)

  init(_ keyspace: MemoryKeyspace, age: Interval?, leastAge: Interval?) {
    self.keyspace = keyspace
    self.leastAge = leastAge
    self.age = age
  }

  var name: String { keyspace.name }

  func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
    // Block without a timeout, so that a client that fails to cancel the read exceeds the suite's time limit.
    while age != nil, !isElected.load(ordering: .relaxed) {
      guard (try? await Task.sleep(nanoseconds: 5_000_000)) != nil else {
        throw QuartetError(code: .cancelled, outcome: .notApplied, message: "cancelled")
      }
    }
    return try await keyspace.read(query, options: options)
  }

  func readStale(_ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions)
    async throws(QuartetError) -> StaleReply<ReadResult.Value>
  {
    guard let age = [age ?? .zero, leastAge].compactMap(\.self).first(where: { $0 <= bound.maxAge }) else {
      throw QuartetError(code: .tooStale, outcome: .notApplied, message: "too old")
    }
    let reply = try await keyspace.read(query, options: options)
    if age < .seconds(2) { isElected.store(true, ordering: .relaxed) }
    return StaleReply(reply.value, origin: reply.origin, age: age)
  }

  func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
    #expect(age == nil || isElected.load(ordering: .relaxed) == true, "\(name) was written while it was away")
    return try await keyspace.write(command, options: options)
  }
}

@Suite("A desk in Northern Ireland while the other nations are away", .hangLimit)
struct AbsenceTests {
  private let ward = Ward()
  private let belfast = service(.northernIreland, "ZT001")
  private let abroad: [Nation] = [.england, .scotland, .wales]

  private func desk(age: Interval = .seconds(5), leastAge: Interval? = nil) -> EncounterStore<Leaderless> {
    EncounterStore(clock: { Ward.now }) {
      Leaderless(ward.keyspace($0), age: $0 == .northernIreland ? nil : age, leastAge: leastAge)
    }
  }

  private func request() -> Request { Request(.random(), by: Ward.agent, at: Ward.morning) }

  @Test("The list of open calls names the nations of which it has only the last known state")
  func openCalls() async throws {
    var list = OpenCallList()
    try await list.refresh(of: belfast, besides: [], in: desk().context.within(.seconds(600)))
    #expect(list.silent == abroad)
  }

  private func opening(_ subject: OpenEncounter.Subject) -> OpenEncounter {
    OpenEncounter(at: belfast, for: subject, R4.Encounter(.virtual))
  }

  private func prescribing(_ form: PrescriptionForm, for call: ResourceID) -> IssuePrescription {
    var issuing = ward.prescribing(for: call)
    if form == .electronic {
      issuing = IssuePrescription(for: call, number: "83C40E-A23856-00123W", form, issuing.items, to: "FA001")
    }
    return issuing
  }

  @Test("A visitor is found in the old copy, gets a call and a paper form, and each answer says what is unchecked")
  func visitor() async throws {
    let (patient, desk) = (try await ward.register(.wales, "9434765919"), desk())
    let found = try await desk.findPatients(number("9434765919"))
    #expect(found.patients.map(\.patient) == [patient] && found.silent == abroad)
    let matched = try await desk.match(R4.Patient(number("9434765919"), isVerified: true))
    #expect(matched.patients.map(\.patient) == [patient] && matched.silent == abroad)
    let opened = try await desk.perform(opening(.patient(patient)), as: request())
    #expect(opened.result.repeatCaller.unheard == abroad && opened.warnings.contains { $0.code == .unchecked })
    let issued = try await desk.perform(prescribing(.paper, for: opened.result.encounter.id), as: request())
    #expect(issued.warnings.contains { $0.code == .unchecked && $0.message.contains("'wales' does not answer") })
  }

  @Test("A prescription warns of an allergy that the last copy holds")
  func allergy() async throws {
    let (patient, desk) = (try await ward.register(.wales, "9434765919"), desk())
    let same = R4.AllergyIntolerance(to: Coding(system: "http://snomed.info/sct", code: "322236009"))
    try await ward.run(RecordAllergy(same, of: patient))
    let call = try await desk.perform(opening(.patient(patient)), as: request()).result.encounter.id
    let codes = try await desk.perform(prescribing(.paper, for: call), as: request()).warnings.map { "\($0.code)" }
    #expect(codes.contains("allergy-to-item") && codes.contains("unchecked"), "\(codes)")
  }

  @Test("A caller with a long time-out gets a visitor's last known record too")
  func patientCaller() async throws {
    let patient = try await ward.register(.wales, "9434765919")
    #expect(try await desk().context.within(.seconds(600)).active(patient) == patient)
  }

  private func askingWales() async throws -> RequestAmbulance {
    let call = try await ward.openCall(at: belfast).encounter.id
    return RequestAmbulance(
      for: call, from: Ward.welsh, try #require(Priority(.wales, "red")), at: R4.Location("the ferry"))
  }

  @Test("The transfer of a call to a nation that is away warns, and can be taken back")
  func transfer() async throws {
    for service in [belfast, Ward.welsh] { _ = try await ward.openCall(at: service) }
    let call = try await ward.openCall(at: belfast).encounter.id
    let (leaving, first) = (TransferCare(call, to: Ward.welsh, reason: "nearer"), request())
    #expect(try await desk().perform(leaving, as: first).warnings.map(\.code) == [.notConfirmed])
    var patient = first
    patient.deadline = .seconds(30)
    #expect(try await desk().perform(leaving, as: patient).warnings.map(\.code) == [.notConfirmed])
    #expect(try await ward.store.perform(leaving, as: first).warnings == [])
    #expect(try await desk().perform(TransferCare(call, to: belfast, reason: "cut"), as: request()).warnings == [])
  }

  @Test("An ambulance for a call that came from there is refused at once, with the advice to open a new call")
  func transferredCall() async throws {
    let call = try await ward.openCall(at: Ward.welsh).encounter.id
    try await ward.store.perform(TransferCare(call, to: belfast, reason: "nearer"), as: request())
    let asking = RequestAmbulance(
      for: call, from: belfast, try #require(Priority(.northernIreland, "C1")), at: R4.Location("the ferry"))
    let refusal = await #expect(throws: EncounterError.self) { try await desk().perform(asking, as: request()) }
    #expect(refusal?.code == .unavailable && refusal?.message.contains("open a new call") == true)
  }

  @Test("A task for a nation that is away stays at home, is free at once, and does not leave later")
  func border() async throws {
    let (asking, first) = (try await askingWales(), request())
    let asked = try await desk().perform(asking, as: first)
    #expect(asked.warnings.contains { $0.code == .notHandedOver })
    let task = try #require(asked.result.made["task"])
    #expect(try await ward.store.read(R4.Task.self, task.id).version == task.version)

    let aid = MutualAid(task.id, to: Ward.welsh, reason: "nearer")
    let refusal = await #expect(throws: EncounterError.self) { try await desk().mutualAid(aid, as: request()) }
    #expect(refusal?.code == .unavailable)
    #expect(try await ward.store.dispatchQueue(of: belfast).map { $0.isFree(at: Ward.morning) } == [true])

    #expect(try await ward.store.perform(asking, as: first).warnings.contains { $0.code == .notHandedOver })
    try await ward.settleAll(at: Ward.morning.minutes(2))
    #expect(try await ward.store.dispatchQueue(of: Ward.welsh) == [])
    #expect(try await ward.store.dispatchQueue(of: belfast).map(\.task) == [task.id])
    #expect(try await ward.store.check().faults == [])
  }

  @Test("A claim takes back a hand-over that the cut has interrupted, and a repeat tells of a later one")
  func interruptedHandOver() async throws {
    let (asking, first) = (try await askingWales(), request())
    ward.silence(.wales)
    let task = try #require(try await ward.store.perform(asking, as: first).result.task)
    ward.keyspace(.wales).intercept(nil)
    await ward.store.settleHandOver(of: task, by: Ward.agent, at: Ward.morning)
    #expect(try await ward.store.dispatchQueue(of: belfast).map(\.isBeingHandedOver) == [true])
    await desk().settleHandOver(of: task, by: Ward.agent, at: Ward.morning, timeout: .seconds(20))
    #expect(try await ward.store.dispatchQueue(of: belfast).map(\.isBeingHandedOver) == [false])

    let moved = try await ward.store.mutualAid(MutualAid(task, to: Ward.welsh, reason: "back"), as: request())
    let warnings = try await ward.store.perform(asking, as: first).warnings
    #expect(warnings.map(\.code) == [.handedOver] && warnings[0].about == ["Task/\(moved.result.id)"])
  }

  @Test("A move whose last step the cut stops gives a warning", arguments: [true, false])
  func unconfirmedHandOver(isMove: Bool) async throws {
    let asking = try await askingWales()
    let atHome = RequestAmbulance(
      for: asking.encounter, from: belfast, try #require(Priority(.northernIreland, "C1")), at: asking.location)
    let (wales, store, belfast) = (ward.keyspace(.wales), ward.store, belfast)
    let task = isMove ? try await store.perform(atHome, as: request()).result.task : nil
    // Partition Wales as soon as the task has left its original queue.
    wales.intercept { _ in (try? await store.dispatchQueue(of: belfast))?.isEmpty == true ? .refused : .normal }
    let warnings =
      if let task {
        try await store.mutualAid(MutualAid(task, to: Ward.welsh, reason: "nearer"), as: request()).warnings
      } else {
        try await store.perform(asking, as: request()).warnings
      }
    #expect(warnings.contains { $0.code == .notConfirmed }, "\(warnings)")
  }

  @Test("A new place for a task abroad does not wait for that nation")
  func newPlace() async throws {
    var asking = try await askingWales()
    try await ward.store.perform(asking, as: request())
    asking.location = R4.Location("the bridge")
    #expect(try await desk().perform(asking, as: request()).warnings.contains { $0.code == .notPassedOn })
  }

  @Test("A list does not wait for the nation that has left a hand-over half done")
  func heldFromAbroad() async throws {
    let (asking, store, belfast) = (try await askingBelfast(), ward.store, belfast)
    ward.keyspace(.wales).intercept { _ in
      (try? await store.dispatchQueue(of: belfast))?.isEmpty == false ? .refused : .normal
    }
    try await store.perform(asking, as: request())
    ward.keyspace(.wales).intercept(nil)
    let held = try await store.dispatchQueue(of: belfast)
    #expect(await desk().settleHandOvers(in: held, by: Ward.agent, at: Ward.morning.minutes(2), timeout: .seconds(20)))
    #expect(try await store.dispatchQueue(of: belfast).map(\.isBeingHandedOver) == [true])
  }

  private func askingBelfast() async throws -> RequestAmbulance {
    RequestAmbulance(
      for: try await ward.openCall(at: Ward.welsh).encounter.id, from: belfast,
      try #require(Priority(.northernIreland, "C1")), at: R4.Location("the quay"))
  }

  @Test("A task that came from abroad has its place from the last copy, and says so")
  func placeFromAbroad() async throws {
    let asking = try await askingBelfast()
    let task = try #require(try await ward.store.perform(asking, as: request()).result.task)
    #expect(try await ward.store.places(of: [task], in: .northernIreland) == [task: "the quay"])
    #expect(try await desk().places(of: [task], in: .northernIreland) == [task: "last known: the quay"])
  }

  @Test("A repeat names the task that the other nation received before it went away")
  func handedOverBefore() async throws {
    let (asking, first) = (try await askingWales(), request())
    let task = try await ward.store.perform(asking, as: first).result.task
    let again = try await desk().perform(asking, as: first)
    #expect(again.result.task == task && !again.warnings.contains { $0.code == .notHandedOver })
  }

  @Test("A request that the last copy knows does not count as new")
  func repeatedRequest() async throws {
    let first = request()
    try await ward.store.perform(RegisterPatient(at: .wales, R4.Patient(unknown: nil)), as: first)
    let refusal = await #expect(throws: EncounterError.self) {
      try await desk().context.within(.seconds(10)).home(ofRequest: first.id)
    }
    #expect(refusal?.code == .unavailable && refusal?.outcome == .unknown)
    #expect(try await desk().context.within(.seconds(10)).home(ofRequest: .random()) == nil)
  }

  @Test("The last copy shows a restriction, but cannot show that there is none", arguments: [true, false])
  func restriction(isRestricted: Bool) async throws {
    var patient = R4.Patient(unknown: nil)
    let label: JSONValue = ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]
    if isRestricted { patient.json.setMember("meta", to: ["security": [label]]) }
    let id = try await ward.store.perform(RegisterPatient(at: .wales, patient), as: request()).result.id
    let subject = Access.Subject.patient(id, near: .wales)
    let found = await ward.desk(withoutMajority: .wales).context.within(.seconds(10)).restrictions(of: [subject])
    #expect(found[subject] == (isRestricted ? .restricted(by: [id]) : .unchecked))
  }

  @Test("Another nation's outage closes only those whom its last copy restricts", arguments: [true, false])
  func relatedRestriction(isRestricted: Bool) async throws {
    let second = R4.Patient(Demographics(given: "Ada", family: "Okafor", birthDate: "1961-04-02", gender: "female"))
    var first = second
    if isRestricted { first.json.setMember("meta", to: ["security": [["code": "R"]]]) }
    let welsh = try await ward.store.perform(RegisterPatient(at: .wales, first), as: request()).result.id
    let english = try await ward.store.perform(RegisterPatient(at: .england, second), as: request()).result.id
    let found = await ward.desk(withoutMajority: .wales)
      .context.within(.seconds(10)).restrictions(of: [.patient(english, near: .england)])
    #expect(Array(found.values) == [isRestricted ? .restricted(by: [welsh]) : .unrestricted])
  }

  @Test("One node that is out of touch does not make its nation count as away")
  func loneNode() async throws {
    let verified = opening(.new(R4.Patient(number("9434765870"), isVerified: true)))
    let opened = try await desk(leastAge: .zero).perform(verified, as: request())
    #expect(opened.result.repeatCaller.unheard == [] && opened.warnings == [])
  }

  @Test("What England must register is refused with advice, unless it was done before")
  func claims() async throws {
    let (call, desk) = (try await ward.openCall(at: belfast).encounter.id, desk())
    let verified = opening(.new(R4.Patient(number("9434765870"), isVerified: true)))
    let refusal = await #expect(throws: EncounterError.self) { try await desk.perform(verified, as: request()) }
    #expect(refusal?.code == .unavailable)
    #expect(refusal?.message.contains("as not verified") == true)
    try await desk.perform(opening(.new(R4.Patient(number("9434765870"), isVerified: false))), as: request())

    let (electronic, earlier) = (prescribing(.electronic, for: call), request())
    let advice = await #expect(throws: EncounterError.self) { try await desk.perform(electronic, as: earlier) }
    #expect(advice?.message.contains("paper form") == true)
    try await ward.store.perform(electronic, as: earlier)
    #expect(try await desk.perform(electronic, as: earlier).isRepeat)
  }

  @Test("An election alone gives no warning and refuses nothing")
  func election() async throws {
    let verified = opening(.new(R4.Patient(number("9434765870"), isVerified: true)))
    let opened = try await desk(age: .milliseconds(900)).perform(verified, as: request())
    #expect(opened.warnings == [] && opened.result.repeatCaller.unheard == [])
  }
}
