import FoundationEssentials
import QuartetBase
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import Testing

@testable import QuartetEncounters

/// A request record stores a digest of the names, order and values of its operation's arguments. If a code change
/// alters a digest, retries of stored requests are refused. Therefore only add lines to the golden file, and never
/// change existing ones.
@Suite struct ArgumentDigestTests {
  private static func id(_ role: String) -> ResourceID {
    ResourceID(home: .england, request: Identifier(high: 1, low: 2), role: role)
  }

  private static func resource<Kind: R4Resource>() -> Kind {
    Kind(json: ["resourceType": .string(Kind.type), "language": "cy"])!
  }

  /// Every operation, with every optional argument and every case of an argument that has a payload.
  private static let samples: [any EncounterOperation] = {
    let (one, other) = (id("one"), id("other"))
    let (provider, urgency, at) = (service(.wales, "RT4"), priority(.england, "C2"), instant("2026-01-10T09:00:00Z"))
    let coding = Coding(system: "urn:example", code: "Dx011", display: "shown")
    let times = [SlotTimes(at, at.minutes(15))]
    var link = SourceLink(SourceID(source: "a", type: "Patient", id: "1"), to: one)
    link.isDisputed = true
    var joining = CancelEncounter(one, reason: "why", duplicateOf: other)
    joining.standsDown = true
    var measured = RecordDispense(one, by: "FA001")
    measured.quantity = .init(JSONNumber(14), unit: "tablets")
    return [
      RegisterPatient(at: .wales, resource()),
      AmendPatient(one, to: resource()),
      LinkPatient(one, to: other),
      FinishLink(of: one),
      RelinkResource(type: "Task", id: one),
      NotifyOfRelink(encounter: one, type: "Appointment", order: other, message: one, recipient: [:]),
      MergeDuplicateCall(one, into: other),
      TakeCall(at: Ward.service111, about: resource(), resource()),
      AmendEncounter(
        one, complaint: "a", location: resource() as R4.Location, telephone: "b", note: "c", scene: .danger("d")),
      MergePatients(one, into: other),
      AnnounceMerge(of: one, into: other),
      WithdrawMerge(of: one, into: other),
      OpenEncounter(at: provider, for: .patient(one), resource()),
      OpenEncounter(at: provider, for: .new(resource()), resource(), status: .inProgress),
      RecordTriage(one, resource(), replacing: other),
      SetDisposition(one, coding, priority: urgency, advice: resource() as R4.CarePlan),
      MoveEncounter(one, .comeBack),
      TransferCare(one, to: provider, reason: "why"),
      CloseEncounter(one, outcome: coding, message: .send(to: ["A81001"])),
      CloseEncounter(one, outcome: coding, message: .suppressed(reason: "why")),
      CancelEncounter(one, reason: "why", duplicateOf: other),
      MarkEnteredInError(one, reason: "why"),
      ReopenEncounter(one),
      RequestAmbulance(for: one, from: provider, urgency, at: resource(), clockStart: at),
      RequestAmbulance(for: one, from: provider, urgency, at: resource()),
      UpgradePriority(of: one, to: urgency, reason: "why"),
      DowngradePriority(of: one, to: urgency, reason: "why"),
      ClaimTask(one, holder: "desk"),
      ReleaseTask(one, lease: 7),
      AllocateUnit(unit("A1"), to: one, as: .support, lease: 7),
      UpdateUnitStatus(unit("A1"), on: one, .onScene),
      StandDown(one, reason: "why"),
      RejectTask(one, reason: "why", unit: nil),
      ReassignTask(task: one, service: provider, reason: "why"),
      CreateReplacementTask(origin: one, service: provider, reason: "why", for: Identifier(high: 3, low: 4)),
      HandOverTask(task: one, successor: other, reason: "why"),
      UnlockReplacementTask(task: one),
      RequestCallback(for: one, by: provider, urgency, due: at),
      ClaimCallback(one, holder: "desk"),
      CompleteCallback(one, lease: 7, outcome: "advised"),
      PutBackCallback(one, lease: 7, due: at, reason: "why"),
      CancelCallback(one, reason: "why"),
      PublishSlots(at: .wales, of: .existing(one), times),
      PublishSlots(at: .wales, of: .new(resource()), times),
      BookAppointment(one, for: other, patient: id("third"), resource()),
      RebookAppointment(one, to: other, reason: "why"),
      CancelAppointment(one, reason: "why"),
      MarkAttendance(one, .noShow),
      CreateReplacementBooking(origin: one, slot: other),
      CancelReplacedBooking(appointment: one, successor: other, reason: "why"),
      IssuePrescription(for: one, number: "N1", .electronic, [resource()], to: "FA001"),
      CancelPrescription(one, reason: "why"),
      RecordDispense(one, by: "FA001", isWhole: false),
      ClaimMessage(one, holder: "desk"),
      AcknowledgeMessage(one, lease: 7),
      PutBackMessage(one, lease: 7, due: at),
      GiveUpMessage(one, reason: "why"),
      StoreResources(at: .wales, [["resourceType": "Basic"]]),
      StoreResources(at: .wales, [["resourceType": "Basic"]], replaces: true, links: [link]),
      RecordCrossingIntent<R4.Task>(subject: one, nation: .wales, target: "RT4", reason: "why", request: "1"),
      RecordCrossingIntent<R4.Appointment>(subject: one, nation: .wales, target: "RT4", reason: "why", request: "1"),
      RecordCrossingIntent<R4.Patient>(subject: one, nation: .wales, target: "RT4", reason: "why", request: "1"),
      AbortCrossing<R4.Task>(subject: one),
      AbortCrossing<R4.Appointment>(subject: one),
      AbortCrossing<R4.Patient>(subject: one),
      BlockDelayedStep(nation: .wales),
      RejectTask(one, reason: "why", unit: unit("A1"), lease: 7),
      MoveCallback(one, to: provider, reason: "why"),
      WithdrawSlot(one, reason: "why"),
      CorrectNumber(of: one, to: number("9434765919"), isVerified: true),
      SaveResources(at: .wales, [SaveResources.Entry(["resourceType": "Patient"], placeholder: "urn:uuid:1")]),
      ReviseFinding(one, to: ["resourceType": "Observation"]),
      CancelItem(one, reason: "why"),
      RecordAllergy(resource(), of: one, in: other),
      EndAllergy(one, as: .refuted, reason: "why"),
      MarkResourceInError(type: "Condition", id: one),
      SyncTask(one), RetractMessage(message: one), RecordDispense.Voiding(one, reason: "why"), joining, measured,
      AmendEncounter.Correction(
        one, reason: "why", outcome: coding, start: Ward.morning, end: Ward.now, clinician: "a"),
      RecordDispense.Supply(resource(), by: "FA001", encounter: one, patient: other),
      MutualAid(one, to: provider, reason: "why"), UpdateTask(task: one, priority: urgency),
      FinishPatientCopy(nation: .wales, key: [1], calls: [one], patient: ["resourceType": "Patient"]),
      FollowVisitLocation(encounter: one, location: other), WithdrawUnitStatus(unit("A1"), on: one, .onScene),
      AmendEncounter.Correction(one, reason: "why", sendTo: ["A1"]),
    ]
  }()

  @Test("every operation has the digest of its golden line")
  func digests() throws {
    let golden = try LocalFiles.text(of: ProjectFiles.folder() + "/Golden/argument-digests.txt")
      .split(separator: "\n").map(String.init)
    let lines = Self.samples.map { sample in
      "\(type(of: sample).name) "
        + ArgumentDigest.of(sample).bytes.map { String(256 + Int($0), radix: 16).dropFirst() }.joined()
    }
    for line in lines where !golden.contains(line) { Issue.record("the golden file lacks: \(line)") }
    for line in golden where !lines.contains(line) { Issue.record("no sample gives: \(line)") }
  }

  @Test("every public operation can be stored, and comes back with the same digest, home and properties")
  func stored() throws {
    func restored<Work: EncounterOperation & Decodable>(_ work: Work) throws -> any EncounterOperation {
      try JSONDecoder().decode(Work.self, from: JSONEncoder().encode(work))
    }
    let imported = CancelItem(try #require(ResourceID("17", at: .wales)), reason: "why")
    let stored = (Self.samples + [imported]).compactMap { $0 as? any EncounterOperation & Decodable }
    #expect(stored.count > 50)
    for sample in stored where !(sample is StoreResources) {
      let copy = try restored(sample)
      #expect(ArgumentDigest.of(copy) == ArgumentDigest.of(sample) && copy.home == sample.home)
      #expect("\(copy)" == "\(sample)")
    }
    let storing = StoreResources(at: .wales, [["resourceType": "Basic", "id": "1"]], replaces: true)
    #expect(ArgumentDigest.of(try restored(storing)) == ArgumentDigest.of(storing))
    #expect(throws: DecodingError.self) {
      try JSONDecoder().decode(Service.self, from: Data(#"{"nation":1,"code":"a/b"}"#.utf8))
    }
  }

  @Test("a stored request is no longer new, and an encoded summary has the allergies")
  func storedRequest() async throws {
    let ward = Ward()
    var request = ward.request()
    request.isFromPaper = true
    var first = request
    (first.isNew, request.isNew) = (true, false)
    #expect(try JSONDecoder().decode(Request.self, from: JSONEncoder().encode(first)) == request)

    let opened = try await ward.openCall()
    try await ward.run(RecordAllergy(Ward.allergy, of: opened.patient))
    let summary = try await ward.store.safetySummary(of: opened.encounter.id)
    let json = try JSONValue(parsing: Array(JSONEncoder().encode(summary)))
    #expect(json["allergyStatus"] == "active" && json["allergies"]?[0]?["text"]?.string == summary.allergies[0].text)
  }

  @Test("an operation with 31 combining marks in a row is refused")
  func hostileText() async throws {
    let ward = Ward()
    let call = try await ward.openCall().encounter.id
    func amend(marks: Int) async throws {
      let note = "a" + String(repeating: "\u{301}", count: marks)
      try await ward.store.perform(AmendEncounter(call, note: note), as: ward.request())
    }
    try await amend(marks: 30)
    #expect(await #expect(throws: EncounterError.self) { try await amend(marks: 31) }?.code == .invalid)
  }

  @Test("every operation in the sources has a sample")
  func everyOperation() throws {
    func declared(under path: String) throws -> [Substring] {
      if LocalFiles.isDirectory(path) {
        return try LocalFiles.names(in: path).flatMap { try declared(under: "\(path)/\($0)") }
      }
      guard path.hasSuffix(".swift") else { return [] }
      return try LocalFiles.text(of: path).split(separator: "\n")
        .filter { $0.replacing(": String", with: "").contains("static let name = \"") }
        .map { $0.split(separator: "\"")[1] }
    }
    let names = try declared(under: ProjectFiles.root + "/Sources/Health/Encounters")
    let sampled = Set(Self.samples.map { type(of: $0).name[...] })
    #expect(names.count > 40)
    #expect(names.filter { !sampled.contains($0) } == [])
  }
}
