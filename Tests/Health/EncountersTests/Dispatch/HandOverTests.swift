import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

/// Tests handing a task over to another nation, with the caller crashing after each transaction in turn.
@Suite("Tasks that are handed over, and broken off")
struct HandOverTests {
  private static let wales = service(.wales, "7A1AU")
  /// The numbers of transactions after which the caller crashes, from marking the original task to the last step.
  private static let steps = 0...4
  private static let soon = Ward.morning.adding(seconds: 30)
  private static let later = Ward.morning.minutes(2)

  /// A task whose handover was interrupted after `steps` transactions.
  private struct Half {
    let ward = Ward()
    var request: Request
    var aid: MutualAid
    var task: ResourceID { aid.task }
    /// The id of the successor task in Wales, which may not exist yet.
    var other: ResourceID { ResourceID(home: .wales, request: request.step("take-over").id, role: "task") }

    init(after steps: Int) async throws {
      request = ward.request()
      // Warm up Wales's keyspace, because the first request to a keyspace takes two attempts.
      try await ward.openCall(at: HandOverTests.wales)
      aid = MutualAid(try await ward.openIncident("C2").task, to: HandOverTests.wales, reason: "nearer")
      let isDone = try await ward.dying(after: steps) { [aid, request] in _ = try await $0.mutualAid(aid, as: request) }
      // The second-to-last transaction decides the handover, so from then on the caller sees success.
      #expect(isDone == (steps >= 3))
    }

    func queues() async throws -> [QueueItem] {
      try await ward.store.dispatchQueue(of: Ward.ambulance) + ward.store.dispatchQueue(of: HandOverTests.wales)
    }

    func claimed(_ tasks: [ResourceID], at: Instant) async throws -> [ResourceID] {
      var claimed: [ResourceID] = []
      for task in tasks {
        do throws(EncounterError) {
          try await ward.run(ClaimTask(task, holder: "desk of \(task)"), at: at)
          claimed.append(task)
        } catch {
          #expect([.conflict, .notFound, .invalidTransition].contains(error.code))
        }
      }
      return claimed
    }

    /// Checks that exactly one task is queued and that no part of the handover is unfinished.
    func requireSettled() async throws -> QueueItem {
      let report = try await ward.store.check()
      #expect(report.faults.isEmpty, "\(report.faults)")
      #expect(report.unfinished.isEmpty)
      let waiting = try await queues()
      #expect(waiting.count == 1)
      let item = try #require(waiting.first)
      #expect(!item.isBeingHandedOver)
      #expect(try await claimed([item.task], at: HandOverTests.later.minutes(1)) == [item.task])
      return item
    }
  }

  @Test("After each step the task is in a list, and one desk at most can claim it", arguments: steps)
  func neverTwice(steps: Int) async throws {
    for isOtherFirst in [false, true] {
      for at in [Self.soon, Self.later] {
        let half = try await Half(after: steps)
        #expect(try await !half.queues().isEmpty)
        let both = isOtherFirst ? [half.other, half.task] : [half.task, half.other]
        let claimed = try await half.claimed(both, at: at)
        // An undecided handover blocks claims for a minute. Otherwise exactly one nation's dispatcher can claim the
        // task.
        let isHeld = at == Self.soon && (1...2).contains(steps)
        // While both nations have the task, the first claim decides the handover.
        let winner = steps == 2 ? both[0] : steps < 2 ? half.task : half.other
        #expect(claimed == (isHeld ? [] : [winner]))
        #expect(try await !half.queues().isEmpty)
        try await half.ward.settleAll(at: Self.later)
        let report = try await half.ward.store.check()
        #expect(report.faults.isEmpty, "\(report.faults)")
        #expect(report.unfinished.isEmpty)
      }
    }
  }

  @Test("The first list after a minute completes it, and none before", arguments: steps)
  func listed(steps: Int) async throws {
    let half = try await Half(after: steps)
    let before = try await half.queues()
    #expect(before.contains { $0.isBeingHandedOver } == (1...3).contains(steps))
    #expect(await !half.ward.store.settleHandOvers(in: before, by: Ward.agent, at: Self.soon))
    #expect(try await half.queues() == before)
    let isChanged = await half.ward.store.settleHandOvers(in: before, by: Ward.agent, at: Self.later)
    #expect(isChanged == (1...3).contains(steps))
    #expect(try await half.requireSettled().task == (steps == 0 ? half.task : half.other))
  }

  @Test("The same request again completes it, also beside others who do, and has one effect", arguments: steps)
  func again(steps: Int) async throws {
    let half = try await Half(after: steps)
    let store = half.ward.store
    let items = try await half.queues()
    async let one = store.mutualAid(half.aid, as: half.request)
    async let two = store.mutualAid(half.aid, as: half.request)
    async let settled = store.settleHandOvers(in: items, by: Ward.agent, at: Self.later)
    let (first, second) = (try await one.result.id, try await two.result.id)
    _ = await settled
    #expect(first == half.other)
    #expect(second == half.other)
    #expect(try await half.requireSettled().task == half.other)
  }

  @Test("The desk that claims it after a minute gets it, and the other nation's is gone", arguments: steps)
  func claimedHere(steps: Int) async throws {
    for isOther in [false, true] {
      let half = try await Half(after: steps)
      let wanted = isOther ? half.other : half.task
      let isThere = isOther ? steps >= 2 : steps < 3
      #expect(try await half.claimed([wanted], at: Self.later) == (isThere ? [wanted] : []))
      // The claim resolves the interrupted handover, unless it asked a nation that did not have the task.
      guard isThere else { continue }
      #expect(try await half.queues().map(\.task) == [wanted])
      #expect(try await half.ward.store.check().faults.isEmpty)
    }
  }

  @Test("One completes it while another takes it back: one of the two has its way", arguments: 1...2)
  func bothWays(steps: Int) async throws {
    let half = try await Half(after: steps)
    let store = half.ward.store
    async let completing = store.settleHandOvers(in: half.queues(), by: Ward.agent, at: Self.later)
    async let takingBack: Void = store.settleHandOver(of: half.task, by: Ward.agent, at: Self.later)
    _ = try await (completing, takingBack)
    _ = try await half.requireSettled()
  }

  @Test("What has become of the task meanwhile goes with it; a stand-down ends both", arguments: 1...3)
  func changed(steps: Int) async throws {
    let worse = try await Half(after: steps)
    if steps < 3 {
      try await worse.ward.run(UpgradePriority(of: worse.task, to: priority(.england, "C1"), reason: "worse"))
      try await worse.ward.settleAll(at: Self.later)
      #expect(try await worse.requireSettled().rank == 0)
    }
    let recovered = try await Half(after: steps)
    try await recovered.ward.run(StandDown(steps < 3 ? recovered.task : recovered.other, reason: "went by car"))
    try await recovered.ward.settleAll(at: Self.later)
    #expect(try await recovered.queues().isEmpty)
    #expect(try await recovered.ward.store.check().faults.isEmpty)
  }

  @Test("While the other nation is silent the task stays here, for a claim after a minute", arguments: [false, true])
  func silent(isListed: Bool) async throws {
    let half = try await Half(after: 2)
    half.ward.keyspace(.wales).intercept { _ in .refused }
    if isListed {
      let items = try await half.ward.store.dispatchQueue(of: Ward.ambulance)
      #expect(await half.ward.store.settleHandOvers(in: items, by: Ward.agent, at: Self.later))
      #expect(try await half.ward.store.dispatchQueue(of: Ward.ambulance).map(\.isBeingHandedOver) == [false])
    }
    #expect(try await half.claimed([half.task], at: Self.later) == [half.task])
    half.ward.keyspace(.wales).intercept(nil)
    // The task that was created in Wales is rolled back, and retrying the request changes nothing.
    #expect(try await half.claimed([half.other], at: Self.later) == [])
    try await half.ward.settleAll(at: Self.later)
    await #expect(throws: EncounterError.self) { try await half.ward.store.mutualAid(half.aid, as: half.request) }
    #expect(try await half.queues().map(\.task) == [half.task])
    #expect(try await half.ward.store.check().faults.isEmpty)
  }

  // MARK: Compatibility with the previous release

  /// The previous release's first handover step. It creates a task that can be claimed at once, without marking the
  /// original task.
  private struct PreviousTakeOver: EncounterOperation {
    static let name = CreateReplacementTask.name
    static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
    var origin: ResourceID
    var service: Service
    var reason: String
    var home: Nation? { service.nation }

    func decide(_ view: inout DecisionView) throws(DecisionStop) -> VersionedID {
      let other = try view.evidence(R4.Task.self, origin)
      guard let encounter = other.encounter else { throw .refused(.notFound("Encounter", origin)) }
      var task = R4.Task(.dispatch, encounter: encounter, patient: other.json["for"], at: view.at)
      for member in ["focus", "executionPeriod", "restriction", "priority", "input"] {
        task.json.setMember(member, to: other.json[member])
      }
      task.setService(service.code)
      task.json.setMember("partOf", to: [.reference(R4.Task.type, origin)])
      task.setReason(reason)
      return try view.create(task, role: "task")
    }
  }

  @Test("What the version before left half done is found, and completed by the same request", arguments: [false, true])
  func leftByThePrevious(isServed: Bool) async throws {
    let half = try await Half(after: 0)
    let store = half.ward.store
    try await store.perform(
      PreviousTakeOver(origin: half.task, service: Self.wales, reason: half.aid.reason),
      as: half.request.step("take-over"))
    if isServed {
      let crew = unit("W1", of: Self.wales)
      try await half.ward.dispatch(crew, to: half.other)
      for status in [UnitStatus.onScene, .clear] {
        try await half.ward.run(UpdateUnitStatus(crew, on: half.other, status))
      }
    }
    let faults = try await store.check().faults.filter { !$0.isNote }
    #expect(faults.map(\.rule) == [4])
    #expect(faults.first?.about == ["Task/\(half.other)", "Task/\(half.task)"])
    #expect(try await store.mutualAid(half.aid, as: half.request).result.id == half.other)
    #expect(try await half.queues().map(\.task) == (isServed ? [] : [half.other]))
    #expect(try await store.check().faults.isEmpty)
  }

  /// A claim as the previous release implements it, which checks only the lease and knows nothing of pending handovers.
  private struct PreviousClaim: EncounterOperation {
    static let name = ClaimTask.name
    static let traits: OperationTraits<Self> = OperationTraits(creates: [], readsAllergies: false, lifts: nil)
    var task: ResourceID
    var home: Nation? { task.home }

    func decide(_ view: inout DecisionView) throws(DecisionStop) -> Claimed {
      let loaded = try view.task(task, .dispatch)
      let status = try view.next(LifeCycles.dispatch, loaded.resource.status, .claim, of: loaded.reference)
      var lease = loaded.resource.lease
      lease?.intent = nil
      let next = try view.claim(after: lease, holder: "an old desk", seconds: 60, of: loaded.reference)
      return Claimed(
        item: try view.advance((loaded, status)) { $0.setLease(next) }, lease: next.number, until: next.until)
    }
  }

  @Test("Nor can desks of the version before claim it twice", arguments: 1...3)
  func claimedByThePrevious(steps: Int) async throws {
    let half = try await Half(after: steps)
    let muchLater = Ward.morning.adding(seconds: 20 * 86_400)
    if steps > 1 {
      let refusal = try await half.ward.refusal(of: PreviousClaim(task: half.other), at: muchLater)
      #expect(refusal.code == .conflict)
    }
    let early = try await half.ward.refusal(of: PreviousClaim(task: half.task), at: Self.soon)
    #expect(early.code == (steps < 3 ? .conflict : .invalidTransition))
    guard steps < 3 else { return }
    try await half.ward.run(PreviousClaim(task: half.task), at: Self.later)
    try await half.ward.settleAll(at: Self.later)
    #expect(try await half.queues().map(\.task) == [half.task])
    #expect(try await half.ward.store.check().faults.isEmpty)
  }
}
