import QuartetBase
import QuartetEncounters

/// Plays moves against a cluster in memory, and checks the contract's properties after each.
///
/// A move need not be valid. If it is refused, the record stays as it was, and the properties must hold all the same.
final class ContractShift {
  typealias Call = ShiftRecord.Call
  typealias Job = ShiftRecord.Job
  typealias Item = ShiftRecord.Item

  enum Property: String {
    case inSight = "no open call is out of sight"
    case place = "nobody loses their place or their help in silence"
    case supply = "a supply that happened can be recorded"
    case lateFacts = "a fact can be recorded late or corrected, and the history keeps both versions"
    case views = "every view shows what is recorded, or names what it left out"
    case failedReads = "after a failed read, the answer is the same, an error, or names what is missing"
    case invariants = "the checker finds no fault"
  }

  struct Violation: Error, CustomStringConvertible {
    let property: Property
    let detail: String

    var description: String { "\(property.rawValue): \(detail)" }
  }

  /// Ends a move that has nothing to act on.
  struct NoCandidate: Error {}

  /// Ends a move whose request was refused.
  struct Refused: Error { let error: EncounterError }

  static let services = [Ward.service111, Ward.ambulance, Ward.welsh]
  static let patience = NightShift.patience

  let desks = ShiftDesks()
  var record = ShiftRecord()
  var random = SplitMix64(seed: 0)
  /// Each service's list lasts for the whole shift, as it does in a server.
  var lists: [Service: OpenCallList] = [:]
  private(set) var now = instant("2026-01-10T22:00:00Z")
  /// When the present move happened. It is before `now` if the move is entered from paper.
  private(set) var at = instant("2026-01-10T22:00:00Z")
  /// The warnings of the present move.
  private(set) var warnings: [EncounterWarning] = []
  /// The role that got them.
  private(set) var role = ShiftDesks.Role.records
  /// The call that the present move is about.
  var subject: Call?
  /// The downgraded tasks whose priority the present move has raised.
  var raisedAfterDowngrade: [Job] = []
  private(set) var log: [String] = []
  /// Set if the shift fails the reads of some of its operations and views.
  var failedReads: FailedReads?
  /// The names of the operations that were carried out.
  private(set) var performed: Set<String> = []
  private var repeats: [() async throws -> Void] = []
  private var serial: UInt32 = 0

  var isFromPaper: Bool { at != now }
  var store: EncounterStore<some KeyValueStore> { desks.ward.store }

  func run(_ moves: [ContractMove]) async throws {
    try await registerPeople()
    for move in moves {
      random = SplitMix64(seed: move.seed)
      now = now.adding(seconds: 45)
      at =
        random.oneIn(move.kind == .dispense ? 2 : 6)
        ? Instant(milliseconds: now.milliseconds - Int64(1 + random.below(900_000)))! : now
      (warnings, subject) = ([], nil)
      log.append("\(move) at \(at)\(isFromPaper ? ", from paper" : "")")
      do {
        try await play(move.kind)
      } catch is NoCandidate {
        log.removeLast()
        continue
      } catch let refused as Refused {
        note("refused: \(refused.error)")
      }
      try await checkBoards()
      try await checkPlaces()
      try await checkNotMoved()
      try await checkViews()
      try await checkNotes()
      try await failReadsOfViews()
    }
    let faults = try await store.check().faults.filter { !$0.isNote }
    try require(.invariants, faults.isEmpty, "\(faults)")
  }

  private func play(_ kind: ContractMove.Kind) async throws {
    guard kind == .repeatRequest else {
      try await playCall(kind)
      try await playTask(kind)
      try await playOrder(kind)
      try await playLateFact(kind)
      return
    }
    try await pick(repeats)()
  }

  /// Removes moves for as long as the same property fails. Returns the shortest failing shift, with its violation.
  static func shrink(_ moves: [ContractMove], failing first: Violation) async -> (log: [String], violation: Violation) {
    func outcome(_ moves: [ContractMove]) async -> (log: [String], violation: Violation)? {
      let shift = ContractShift()
      do { try await shift.run(moves) } catch let violation as Violation where violation.property == first.property {
        return (shift.log, violation)
      } catch {}
      return nil
    }
    var (kept, shortest) = (moves, await outcome(moves) ?? ([], first))
    var width = max(moves.count / 2, 1)
    while width > 0 {
      var start = 0
      while start < kept.count {
        let fewer = Array(kept[..<start] + kept.dropFirst(start + width))
        if let failure = await outcome(fewer) { (kept, shortest) = (fewer, failure) } else { start += width }
      }
      width /= 2
    }
    return shortest
  }

  // MARK: Support for moves and properties

  /// Makes the present move a paper form with this time.
  func backdate(to time: Instant) { at = time }

  func pick<Element>(_ candidates: [Element]) throws -> Element {
    guard !candidates.isEmpty else { throw NoCandidate() }
    return candidates[random.below(candidates.count)]
  }

  func pickCall(_ candidates: [Call]) throws -> Call {
    let call = try pick(candidates)
    subject = call
    return call
  }

  func pickJob(_ candidates: [Job]) throws -> Job {
    let job = try pick(candidates)
    subject = job.call
    note("\(job.id) of \(job.call.id)")
    return job
  }

  func nextSerial() -> UInt32 {
    serial += 1
    return serial
  }

  @discardableResult
  func perform<Work: EncounterOperation>(_ work: Work, as role: ShiftDesks.Role) async throws -> Work.Result {
    try await perform(Work.name, as: role) { desk, request throws(EncounterError) in
      try await desk.perform(work, as: request)
    }
  }

  func perform<Result>(
    _ name: String, as role: ShiftDesks.Role,
    _ work: @escaping (NightShift.Desk, Request) async throws(EncounterError) -> Performed<Result>
  ) async throws -> Result {
    let id = Identifier(high: random.next(), low: random.next())
    var request = Request(id, by: Ward.agent, at: at, deadline: Self.patience)
    request.isFromPaper = isFromPaper
    try await failReads(ofOperation: name, as: role) { [request] in try await work($0, request) }
    let done: Performed<Result>
    do { done = try await work(desks[role], request) } catch { throw Refused(error: error) }
    repeats.append { [desk = desks[role], request] in _ = try await work(desk, request) }
    performed.insert(name)
    warnings += done.warnings
    self.role = role
    note("\(name): \(done.result.recorded.text())")
    for warning in done.warnings { note("  \(warning.code) \(warning.about)") }
    return done.result
  }

  func note(_ text: String) { log.append("  \(text)") }

  func require(_ property: Property, _ condition: Bool, _ detail: @autoclosure () -> String) throws {
    if !condition { throw Violation(property: property, detail: detail()) }
  }

  /// The resources that the present move's warnings of one code name, as `Type/id`.
  func named(by code: EncounterWarning.Code) -> Set<String> {
    Set(warnings.filter { $0.code == code }.flatMap(\.about))
  }

  /// Requires a warning if it is true, and forbids it otherwise.
  func require(_ property: Property, _ code: EncounterWarning.Code, isTrue: Bool) throws {
    let isGiven = warnings.contains { $0.code == code }
    try require(property, isGiven == isTrue, "the warning '\(code)' is \(isGiven ? "untrue" : "missing")")
  }
}
