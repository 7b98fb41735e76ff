import QuartetBase
import QuartetEncounters

@testable import QuartetGateway

// The steps that concern tasks and units.
extension NightShift {
  /// The priority ranks for which both England and Wales have a code.
  private static let ranks = [0, 2, 3, 4]

  private func category(_ rank: Int, in nation: Nation) -> Priority {
    let codes = nation == .england ? ["C1", "C2", "C3", "C4"] : ["purple", "orange", "yellow", "green"]
    return priority(nation, codes[Self.ranks.firstIndex(of: rank)!])
  }

  private func newAddress() -> String { "\(nextSerial()) Border Road" }

  private func ask(_ nation: Nation, for call: ResourceID, need: String, rank: Int, at address: String?) async throws
    -> ResourceID
  {
    note("\(need) from \(nation), rank \(rank), at \(address ?? "no address")")
    let place = address.map { R4.Location($0) } ?? R4.Location.unstated
    let asking = RequestAmbulance(
      for: call, from: ShiftDesks.trust(of: nation), category(rank, in: nation), at: place, need: need)
    guard let task = try await perform(asking, as: .callHandling).task else { throw Unexpected("no task was made") }
    return task
  }

  /// Requests an ambulance below the highest priority, so that later steps can upgrade it.
  func requestAmbulance(for call: Call, overBorder: Bool) async throws {
    let nation = overBorder ? ShiftDesks.neighbour(of: call.nation) : call.nation
    let rank = try pick(Self.ranks.filter { $0 > 0 })
    let (need, address) = ("need-\(nextSerial())", newAddress())
    let id = try await ask(nation, for: call.id, need: need, rank: rank, at: address)
    model.spread(address: address, rank: rank, in: call)
    model.jobs.append(Job(id, in: nation, call: call, need: need, address: address, rank: rank))
  }

  func requestAgain(_ job: Job) async throws {
    let rank = try pick(Self.ranks)
    let address: String? = random.oneIn(2) ? newAddress() : nil
    _ = try await ask(job.nation, for: job.call.id, need: job.need, rank: rank, at: address)
    model.spread(address: address, rank: rank, in: job.call)
  }

  func amend(_ call: Call) async throws {
    let address = newAddress()
    note("to \(address)")
    try await perform(AmendEncounter(call.id, location: R4.Location(address), note: "misheard"), as: .callHandling)
    model.spread(address: address, in: call)
  }

  func upgrade(_ job: Job) async throws {
    let rank = try pick(Self.ranks.filter { $0 < job.rank })
    note("\(job.id) to rank \(rank)")
    try await perform(UpgradePriority(of: job.id, to: category(rank, in: job.nation), reason: "worse"), as: .dispatch)
    model.spread(rank: rank, in: job.call)
  }

  /// Simulates a passer-by who reports the same incident as more urgent, and cancels that call as a duplicate.
  func cancelDuplicate(of job: Job) async throws {
    let rank = try pick(Self.ranks.filter { $0 < job.rank })
    note("of \(job.call.id)")
    let taking = TakeCall(
      at: ShiftDesks.trust(of: job.call.nation), about: R4.Patient(unknown: nil), R4.Encounter(.virtual))
    let second = try await perform(taking, as: .callHandling).encounter.id
    let task = try await ask(job.nation, for: second, need: job.need, rank: rank, at: job.address)
    try await perform(StandDown(task, reason: "duplicate"), as: .dispatch)
    try await perform(CancelEncounter(second, reason: "duplicate", duplicateOf: job.call.id), as: .dispatch)
    model.spread(rank: rank, in: job.call)
  }

  func handOver(_ job: Job) async throws {
    job.nation = ShiftDesks.neighbour(of: job.nation)
    note("\(job.id) to \(job.nation)")
    let aid = MutualAid(job.id, to: ShiftDesks.trust(of: job.nation), reason: "nearer")
    let request = nextRequest()
    job.id = try await performWithKills("mutualAid", as: .dispatch) { try await $0.mutualAid(aid, as: request) }.id
  }

  // MARK: Units

  private func vehicle(_ index: Int, of job: Job) -> QuartetEncounters.Unit {
    unit(job.crew[index].callsign, of: ShiftDesks.trust(of: job.nation))
  }

  /// Sends the first free unit, so that units that have cleared are reused.
  func sendUnit(to job: Job) async throws {
    let busy: [String] = model.jobs.flatMap { $0.crew }.map { $0.callsign }
    let callsign = (1...busy.count + 1).map { "A\($0)" }.first { !busy.contains($0) }!
    job.crew.append(ShiftModel.Vehicle(callsign: callsign))
    note(callsign)
    if job.crew.count == 1 {
      let claim = try await perform(ClaimTask(job.id, holder: "desk 1"), as: .dispatch)
      try await perform(AllocateUnit(vehicle(0, of: job), to: job.id, lease: claim.lease), as: .dispatch)
    } else {
      try await perform(AllocateUnit(vehicle(1, of: job), to: job.id, as: .support, lease: nil), as: .dispatch)
    }
  }

  private func report(_ status: UnitStatus, by index: Int, on job: Job) async throws {
    note("\(job.crew[index].callsign) is \(status)")
    try await perform(UpdateUnitStatus(vehicle(index, of: job), on: job.id, status), as: .dispatch)
    job.crew[index].status = status
    if status != .clear { job.wasReached = true }
  }

  func progress(_ job: Job) async throws {
    let index = random.below(job.crew.count)
    let arrives = job.crew[index].status == nil && random.oneIn(2)
    try await report(arrives ? .onScene : .conveying, by: index, on: job)
  }

  func clear(_ job: Job, leading: Bool) async throws {
    let index = leading ? 0 : job.crew.count - 1
    let wasLoaded = job.crew[index].isLoaded
    try await report(.clear, by: index, on: job)
    if wasLoaded { try requireWarning(.patientOnBoard, naming: job.id) }
    job.crew.remove(at: index)
    guard job.crew.isEmpty else { return }
    guard job.wasReached else { return try requireWarning(.notReached, naming: job.id) }
    model.jobs.removeAll { $0 === job }
  }

  func reject(_ job: Job) async throws {
    try await perform(RejectTask(job.id, reason: "diverted", unit: vehicle(0, of: job)), as: .dispatch)
    job.crew.removeFirst()
  }

  /// Simulates the leading unit leaving the task while a second vehicle conveys the patient.
  func takeOver(_ job: Job) async throws {
    if job.crew.count == 1 { try await sendUnit(to: job) }
    try await report(.conveying, by: 1, on: job)
    if random.oneIn(2) { try await reject(job) } else { try await clear(job, leading: true) }
  }

  func standDownLoaded(_ job: Job) async throws {
    try await perform(StandDown(job.id, reason: "the caller rang back"), as: .dispatch)
    try requireWarning(.patientOnBoard, naming: job.id)
    model.jobs.removeAll { $0 === job }
  }
}
