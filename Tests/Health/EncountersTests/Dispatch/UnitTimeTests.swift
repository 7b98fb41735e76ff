import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Units' times can be put right, and the report has them")
struct UnitTimeTests {
  private let ward = Ward()
  private let start = Ward.morning

  @discardableResult
  private func paper<Work: EncounterOperation>(_ work: Work, at time: Instant) async throws -> Performed<Work.Result> {
    var request = ward.request(at: time)
    request.isFromPaper = true
    return try await ward.store.perform(work, as: request)
  }

  private func report() async throws -> CallReport {
    try await ward.store.context.allowingEachRead(.seconds(600)).report(
      of: Ward.ambulance, since: start.hours(-24), before: nil)
  }

  private func times(on task: ResourceID) async throws -> [[UnitStatus?: Instant]] {
    try await report().rows.compactMap(\.work).filter { $0.id == task }.flatMap(\.attendances).map(\.times)
  }

  @Test("After any steps, corrections and withdrawals, the report has the true times", arguments: UInt64(1)...6)
  func seeded(seed: UInt64) async throws {
    var random = SplitMix64(seed: seed)
    var responses: [String: [Int64]] = [:]
    for number in 0..<12 {
      let (category, opened) = (["C1", "C2"][random.below(2)], start.hours(Int64(number * 10)))
      let task = try await ward.openIncident(category, on: opened).task
      var (now, expected) = (opened, [[UnitStatus?: Instant]]())
      func later() -> Instant {
        now = now.adding(seconds: Int64(120 + random.below(900)))
        return now
      }
      while try await ward.task(task).status?.isOpen == true {
        let crew = unit("A\(expected.count)")
        var truth: [UnitStatus?: Instant] = [nil: later()]
        try await ward.dispatch(crew, to: task, at: now)
        if random.oneIn(3) {
          truth[nil] = now.minutes(-1)
          try await paper(AllocateUnit(crew, to: task, lease: nil), at: now.minutes(-1))
        }
        if random.oneIn(3) {
          try await ward.run(UpdateUnitStatus(crew, on: task, .onScene), at: later())
          try await ward.run(WithdrawUnitStatus(crew, on: task, .onScene), at: later())
          #expect(try await !ward.task(task).hasReachedPatient)
        }
        let isDiverted = random.oneIn(3)
        for status in isDiverted ? [.mobile] : UnitStatus.allCases where status == .onScene || !random.oneIn(4) {
          truth[status] = later()
          try await ward.run(UpdateUnitStatus(crew, on: task, status), at: now)
          guard random.oneIn(3) else { continue }
          truth[status] = now.minutes(-1)
          try await paper(UpdateUnitStatus(crew, on: task, status), at: now.minutes(-1))
        }
        if truth[.clear] == nil {
          truth[.clear] = later()
          if isDiverted {
            try await ward.run(RejectTask(task, reason: "diverted", unit: crew), at: now)
          } else {
            try await ward.run(StandDown(task, reason: "treated"), at: now)
          }
        }
        expected.append(truth)
        if let arrival = truth[.onScene] { responses[category, default: []].append(arrival.seconds(since: opened)) }
      }
      #expect(try await times(on: task) == expected)
    }
    let figures = try await report().figures
    #expect(figures.map(\.category) == responses.keys.sorted())
    for one in figures {
      let all = try #require(responses[one.category])
      #expect(one.answeredCount == all.count)
      #expect(one.meanSeconds == Int64((Double(all.reduce(0, +)) / Double(all.count)).rounded()))
      #expect(one.centile90Seconds == all.filter { time in all.count { $0 <= time } * 10 >= all.count * 9 }.min())
    }
    #expect(try await ward.store.check().faults.filter { !$0.isNote }.isEmpty)
  }

  @Test("A finished job can name a unit that is on a later task, in either order", arguments: [false, true])
  func busyUnit(isClearFirst: Bool) async throws {
    let tonight = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: tonight)
    let before = try await ward.store.busyUnits(of: Ward.ambulance)
    let job = try await ward.openIncident(on: start.hours(-5)).task
    await #expect(throws: EncounterError.self) {
      try await paper(AllocateUnit(unit("A1"), to: job, lease: nil), at: start.minutes(5))
    }
    #expect(try await paper(AllocateUnit(unit("A-1"), to: job, lease: nil), at: start.hours(-4)).codes == [.taskStands])
    let steps: [(UnitStatus, Int64)] = [(.onScene, -3), (.clear, -2)]
    for (status, hours) in isClearFirst ? steps.reversed() : steps {
      #expect(try await ward.task(job).status == .requested)
      try await paper(UpdateUnitStatus(unit("A1"), on: job, status), at: start.hours(hours))
    }
    #expect(try await ward.task(job).status == .completed)
    #expect(try await times(on: job) == [[nil: start.hours(-4), .onScene: start.hours(-3), .clear: start.hours(-2)]])
    #expect(try await ward.store.busyUnits(of: Ward.ambulance) == before)
    #expect(try await ward.store.check().faults.filter { !$0.isNote }.isEmpty)
  }

  @Test("A past job takes further units, also after it has ended, and loses a wrong one")
  func severalUnits() async throws {
    try await ward.dispatch(unit("A1"), to: ward.openIncident().task)
    let job = try await ward.openIncident(on: start.hours(-5)).task
    try await paper(AllocateUnit(unit("A1"), to: job, lease: nil), at: start.hours(-4))
    try await paper(AllocateUnit(unit("A2"), to: job, as: .support, lease: nil), at: start.hours(-4))
    try await paper(UpdateUnitStatus(unit("A2"), on: job, .onScene), at: start.hours(-3))
    try await paper(UpdateUnitStatus(unit("A2"), on: job, .clear), at: start.hours(-2))
    try await paper(AllocateUnit(unit("A3"), to: job, as: .support, lease: nil), at: start.hours(-3))
    try await ward.run(WithdrawUnitStatus(unit("A1"), on: job, nil))
    let work = try #require(try await report().rows.first?.work)
    #expect(work.attendances.map(\.callsign) == ["A2", "A3"])
    #expect(work.status == .completed && work.responseSeconds == 7_200)
  }

  @Test("A withdrawn arrival no longer counts, also on a task that has ended")
  func withdrawnArrival() async throws {
    let task = try await ward.openIncident().task
    try await ward.dispatch(unit("A1"), to: task)
    try await ward.run(RejectTask(task, reason: "diverted", unit: unit("A1")), at: start.minutes(9))
    #expect(
      try await paper(UpdateUnitStatus(unit("A1"), on: task, .onScene), at: start.minutes(5)).codes == [.contradiction])
    try await ward.run(WithdrawUnitStatus(unit("A1"), on: task, .onScene), at: start.minutes(10))
    #expect(try await ward.refusal(of: WithdrawUnitStatus(unit("A1"), on: task, .onScene)).code == .conflict)
    #expect(try await !ward.task(task).hasReachedPatient)
    try await ward.dispatch(unit("A2"), to: task, at: start.minutes(11))
    for status in [UnitStatus.onScene, .clear] {
      try await ward.run(UpdateUnitStatus(unit("A2"), on: task, status), at: start.minutes(12))
    }
    #expect(try await ward.refusal(of: WithdrawUnitStatus(unit("A2"), on: task, .clear)).code == .invalidTransition)
    #expect(try await ward.perform(WithdrawUnitStatus(unit("A2"), on: task, .onScene)).codes == [.notReached])
    #expect(try await ward.task(task).hasEndedInVain)
  }

  @Test("A corrected start moves the tasks that waited since then", arguments: [Int64(-120), 120])
  func correctedStart(minutes: Int64) async throws {
    let (call, task) = try await ward.openIncident("C3")
    let other = try await ward.openIncident("C3", on: start.minutes(minutes / 2)).task
    let due = try #require(try await ward.task(task).deadline)
    try await ward.run(
      AmendEncounter.Correction(call, reason: "mistyped", start: start.minutes(minutes)), at: start.hours(3))
    #expect(
      try await ward.store.dispatchQueue(of: Ward.ambulance).map(\.task)
        == (minutes < 0 ? [task, other] : [other, task]))
    #expect(try await ward.task(task).deadline == due.minutes(minutes))
    #expect(try await ward.store.check().faults.filter { !$0.isNote }.isEmpty)
  }
}
