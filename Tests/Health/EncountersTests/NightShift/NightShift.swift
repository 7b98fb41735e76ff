import QuartetBase
import QuartetEncounters
import QuartetJSON

@testable import QuartetGateway

/// A model-based test that simulates a night shift. It runs random steps from one seed against both a cluster and
/// `ShiftModel`, and compares them. Every request is valid, so a refusal is a failure too.
final class NightShift {
  typealias Call = ShiftModel.Call
  typealias Job = ShiftModel.Job
  typealias Order = ShiftModel.Order

  /// Thrown to skip a step that has nothing to act on yet.
  private struct NoCandidate: Error {}

  /// A long timeout, so that a busy test machine does not cause `unchecked` warnings.
  static let patience = Interval.seconds(600)

  var random: SplitMix64
  var model = ShiftModel()
  private(set) var desks = ShiftDesks()
  private(set) var now = instant("2026-01-10T22:00:00Z")
  /// The warnings that the current step has produced.
  private(set) var warnings: [EncounterWarning] = []
  private(set) var played: [ShiftStep: Int] = [:]
  private(set) var log: [String] = []
  var archive: TestArchive
  /// Closures that each retry one of the shift's requests.
  private(set) var repeats: [() async throws -> Void] = []
  /// How often each operation was repeated on copies of the cluster, with its caller killed after each commit.
  var killed: [String: Int] = [:]
  /// The maximum number of crash tests for each kind of operation. Copying the cluster is slow, so only a long run
  /// lifts this limit.
  var killsMax = 0
  private var serial: UInt32 = 0

  init(seed: UInt64) throws {
    random = SplitMix64(seed: seed)
    archive = try TestArchive(desks.ward)
  }

  func run(steps: Int) async throws {
    try await registerPeople()
    for count in 1...steps { try await playNext(count) }
    try await checkCopy()
    for (call, _) in model.archived { try await checked("the morning's recall") { try await recall(call) } }
    for call in model.calls where call.record != call.truth {
      try await checked("the morning's correction") { try await link(call, to: call.truth) }
    }
    try await repair()
    begin("a year later")
    try await archiveEverything()
  }

  /// Runs the next step. Prefers the steps that have run least often, because a uniform choice would need far more
  /// seeds to cover them all.
  private func playNext(_ count: Int) async throws {
    var ranked: [(step: ShiftStep, turn: Double)] = []
    for step in ShiftStep.allCases where step.isCorrection == count.isMultiple(of: 3) {
      let jitter = Double(random.below(1_000)) / 1_000
      ranked.append((step, (Double(played[step] ?? 0) + jitter) / step.weight))
    }
    for (step, _) in ranked.sorted(by: { $0.turn < $1.turn }) {
      do {
        try await checked("\(count). \(step)") { try await play(step) }
        played[step, default: 0] += 1
        return
      } catch is NoCandidate {
        log.removeLast()
      }
    }
    throw Unexpected("no step is possible")
  }

  private func play(_ step: ShiftStep) async throws {
    let live = model.calls.filter { $0.isOpen }
    let idle = live.filter { !model.hasJob($0) }
    let waiting = model.jobs.filter { $0.crew.isEmpty }
    let crewed = model.jobs.filter { !$0.crew.isEmpty }
    switch step {
    case .knownCaller: try await answerKnownCaller()
    case .wrongRecord: try await answerOnWrongRecord()
    case .nickname: try await answerNickname()
    case .unknownCaller: try await answer(pick(model.people), as: R4.Patient(unknown: nil))
    case .close: try await close(pickWithOrder(idle))
    case .archive:
      // Leave at least one other call open, because the correction steps need one.
      let spare = model.calls.filter { call in live.contains { $0 !== call } }
      try await archiveEndedCalls(closing: [pick(spare.filter { !model.hasJob($0) && !model.hasItem($0) })])
    case .recall: try await recall(pick(model.archived).call)
    case .allergyInCall: try await learnAllergy(in: pick(live), namingCall: true)
    case .allergyWithoutCall: try await learnAllergy(in: pick(live), namingCall: false)
    case .lateAllergy: try await learnAllergy(in: pick(live.filter(model.hasItem)), namingCall: random.oneIn(2))
    case .link: try await linkRightly(oneOf: live)
    case .linkAgain: try await linkRightly(oneOf: model.calls.filter { $0.wasLinked })
    case .linkWrongly: try await linkWrongly(pickWithOrder(model.calls))
    case .linkAfterClosing: try await linkElsewhere(pickWithOrder(model.calls.filter { !$0.isOpen }))
    case .prescribe: try await prescribe(in: pick(live))
    case .book, .bookOverBorder: try await book(for: pick(live), overBorder: step == .bookOverBorder)
    case .carryOutOrder: try await carryOut(pick(model.orders.filter { !$0.wasLinked }))
    case .dispenseAfterLink: try await carryOut(pick(model.orders.filter { $0.wasLinked && $0.isItem }))
    case .attendAfterLink: try await carryOut(pick(model.orders.filter { $0.wasLinked && !$0.isItem }))
    case .request: try await requestAmbulance(for: pick(idle), overBorder: false)
    case .requestOverBorder: try await requestAmbulance(for: pick(idle), overBorder: true)
    case .secondNeed: try await requestAmbulance(for: pick(model.jobs).call, overBorder: random.oneIn(2))
    case .requestAgain: try await requestAgain(pick(model.jobs))
    case .amend: try await amend(pick(model.jobs).call)
    case .upgrade: try await upgrade(pick(model.jobs.filter { $0.rank > 0 }))
    case .duplicate: try await cancelDuplicate(of: pick(model.jobs.filter { $0.rank > 0 }))
    case .handOver: try await handOver(pick(waiting))
    case .dispatch: try await sendUnit(to: pick(waiting))
    case .support: try await sendUnit(to: pick(crewed.filter { $0.crew.count == 1 }))
    case .progress: try await progress(pick(crewed.filter { !$0.isLoaded }))
    case .clear: try await clear(pick(crewed), leading: random.oneIn(2))
    case .reject: try await reject(pick(crewed.filter { !$0.crew[0].isLoaded }))
    case .takeOver: try await takeOver(pick(crewed.filter { !$0.isLoaded }))
    case .standDownLoaded: try await standDownLoaded(pick(crewed.filter { $0.isLoaded }))
    }
  }

  private func checked(_ title: String, _ work: () async throws -> Void) async throws {
    let (risks, owners) = (model.risks, model.allergies.map(\.owner) + model.calls.map(\.record))
    begin(title)
    try await work()
    try checkWarned(of: model.risks.subtracting(risks))
    try await checkOrders(allowingExcuses: true)
    try await checkDispatch()
    // Checking every patient's allergies is the slowest check, so run it only if an allergy's or call's owner has
    // changed.
    if owners != model.allergies.map(\.owner) + model.calls.map(\.record) { try await checkAllergyLists() }
  }

  /// Exports the cluster, imports it into a new one, and checks that copy. The copy has no history or warnings, so no
  /// mismatch is excused there.
  private func checkCopy() async throws {
    let original = (desks, model)
    defer { (desks, model) = original }
    begin("export and import")
    desks = try await desks.exportedAndImported()
    try await checkOrders(allowingExcuses: false)
    try await checkDispatch()
    try await checkAllergyLists()
    for order in model.orders where order.isItem {
      begin("dispensing in the copy")
      try await carryOut(order)
    }
  }

  private func repair() async throws {
    begin("repair")
    for call in try await desks[.records].unfinishedLinks(timeout: Self.patience) {
      try await perform(FinishLink(of: call), as: .records)
    }
    try await checkOrders(allowingExcuses: false)
    try await checkAllergyLists()
    let report = try await desks[.auditor].check(timeout: Self.patience)
    try require(report.isClean, "the checker found \(report.faults)")
  }

  private func begin(_ title: String) {
    log.append(title)
    warnings = []
  }

  // MARK: Support for the steps

  /// Picks a random candidate, or throws `NoCandidate`. A step must pick before it changes anything, so that it can be
  /// skipped.
  func pick<Element>(_ candidates: [Element]) throws -> Element {
    guard !candidates.isEmpty else { throw NoCandidate() }
    return candidates[random.below(candidates.count)]
  }

  /// Picks a call, preferring those with a prescription or booking, because relinking these has more ways to go wrong.
  func pickWithOrder(_ calls: [Call]) throws -> Call {
    let preferred = calls.filter(model.hasOrder)
    return try pick(preferred.isEmpty || random.oneIn(4) ? calls : preferred)
  }

  func nextSerial() -> UInt32 {
    serial += 1
    return serial
  }

  /// Returns a request whose id comes from the seed. Resource ids are derived from it, so they are reproducible too.
  func nextRequest() -> Request {
    now = now.adding(seconds: 30)
    return Request(
      Identifier(high: random.next(), low: random.next()), by: Ward.agent, at: now, deadline: Self.patience)
  }

  @discardableResult
  func perform<Work: EncounterOperation>(_ work: Work, as role: ShiftDesks.Role) async throws -> Work.Result {
    note("\(role.rawValue): \(Work.name)")
    let request = nextRequest()
    repeats.append { [desk = desks[role]] in try await desk.perform(work, as: request) }
    return try await performWithKills(Work.name, as: role) { try await $0.perform(work, as: request) }
  }

  func take<Value: RecordedResult>(_ performed: Performed<Value>) -> Value {
    warnings += performed.warnings
    note("  \(performed.result.recorded.text())")
    for warning in performed.warnings { note("  \(warning.code) \(warning.about)") }
    return performed.result
  }

  func note(_ text: String) { log.append("  \(text)") }
}
