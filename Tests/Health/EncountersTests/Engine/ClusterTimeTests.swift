import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetEncounters

/// Tests clients with wrong clocks against nodes that report the cluster time.
@Suite("The cluster's time decides")
struct ClusterTimeTests {
  /// The nodes' clock, which only the test moves.
  final class Clock: Sendable {
    private let passed = Mutex<Int64>(0)
    var now: Instant { Ward.morning.adding(seconds: passed.withLock { $0 }) }
    func pass(_ seconds: Int64) { passed.withLock { $0 += seconds } }
  }

  private let ward = Ward()
  private let clock = Clock()

  init() {
    let clock = clock
    for keyspace in ward.keyspaces { keyspace.tellTime { WallTime(milliseconds: clock.now.milliseconds) } }
  }

  /// Performs an operation through a new client whose clock is `ahead` seconds fast. A new client has no cached cluster
  /// time, which matters because tests advance the clock between requests.
  private func perform<Work: EncounterOperation>(
    _ work: Work, clock ahead: Int64 = 0, isFromPaper: Bool = false
  ) async throws -> Performed<Work.Result> {
    let keyspaces = ward.keyspaces
    let desk = EncounterStore { keyspaces[Int($0.rawValue) - 1] }
    var request = ward.request(at: clock.now.adding(seconds: ahead))
    request.isFromPaper = isFromPaper
    return try await desk.perform(work, as: request)
  }

  private func incident(clock ahead: Int64) async throws -> ResourceID {
    let open = OpenEncounter(
      at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual), status: .inProgress)
    let encounter = try await perform(open, clock: ahead).result.encounter.id
    let ambulance = RequestAmbulance(
      for: encounter, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("by the bandstand"))
    return try #require(try await perform(ambulance, clock: ahead).result.task)
  }

  @Test(
    "Fifty desks with clocks from two years slow to two years fast work one queue: in order, and no task is held twice")
  func desks() async throws {
    let years: Int64 = 2 * 365 * 86_400
    let clocks = (0..<50).map { place in (Int64(place * 37 % 50) - 25) * years / 25 }
    var tasks: [ResourceID] = []
    for ahead in clocks {
      tasks.append(try await incident(clock: ahead))
      clock.pass(2)
    }
    let queue = try await ward.store.dispatchQueue(of: Ward.ambulance)
    #expect(queue.map(\.task) == tasks)
    var held: [ResourceID: Instant] = [:]
    var claims = 0
    for (place, ahead) in clocks.enumerated() {
      for task in tasks.prefix(3) {
        let claim = ClaimTask(task, holder: "desk \(place)", seconds: 60)
        let isFree = held[task].map { $0 <= clock.now } ?? true
        do {
          held[task] = try await perform(claim, clock: ahead).result.until
          claims += 1
          #expect(isFree, "desk \(place) took what another held")
        } catch let error as EncounterError {
          #expect(error.code == .conflict && !isFree)
        }
      }
      clock.pass(7)
    }
    #expect(claims >= 9)
  }

  @Test("A repeat caller is known whatever the clocks of the desks show")
  func repeatCaller() async throws {
    let patient = try await perform(RegisterPatient(at: .england, R4.Patient(number("9434765919"), isVerified: true)))
      .result.id
    var answers: [RepeatCaller.Answer] = []
    for days in [0, 0, 5, -5, 0] as [Int64] {
      let open = OpenEncounter(at: Ward.service111, for: .patient(patient), R4.Encounter(.virtual))
      answers.append(try await perform(open, clock: days * 86_400).result.repeatCaller.answer)
      clock.pass(60)
    }
    #expect(answers == [.no, .no, .yes, .yes, .yes])
  }

  @Test(
    "An answer says what the caller's clock showed if that is more than a minute off, and the request's record keeps it"
  )
  func stated() async throws {
    let open = OpenEncounter(at: Ward.service111, for: .new(R4.Patient(unknown: nil)), R4.Encounter(.virtual))
    let wrong = try await perform(open, clock: 3_600)
    #expect(wrong.statedTime == clock.now.hours(1))
    let told = try #require(wrong.clusterTime)
    #expect(abs(told.seconds(since: clock.now)) <= 60)
    let version = try await ward.store.read(R4.Encounter.self, wrong.result.encounter.id)
    #expect(version.at == told)
    let row = try #require(ward.keyspace(.england).rows.first { $0.key == Keys.request(version.request) })
    let record = try #require(RequestRecord(row.value?.bytes ?? [], request: version.request, home: .england))
    #expect(record.statedTime == clock.now.hours(1) && record.clusterTime == told && !record.isFromPaper)
    #expect(try await perform(open, clock: 50).statedTime == nil)
  }

  @Test("While no node tells the time, a desk's own clock does not make others' work look as if it had been left")
  func silent() async throws {
    let desk = EncounterStore { ward.keyspace($0) }
    let fast = clock.now.hours(1)
    ward.keyspace(.england).intercept { _ in .refused }
    #expect(await desk.context.within(.seconds(5)).now(orElse: fast, of: .england) == nil)
    ward.keyspace(.england).intercept(nil)
    let told = try #require(await desk.context.within(.seconds(5)).now(orElse: fast, of: .england))
    #expect(told < fast)
    // Nodes of an earlier release report no cluster time, so the client falls back to its own clock.
    ward.keyspace(.wales).tellTime(nil)
    #expect(await desk.context.within(.seconds(5)).now(orElse: fast, of: .wales) == fast)
  }

  @Test(
    "Of what is typed in from paper the time on the form counts, for targets and for repeat callers; but not for claims"
  )
  func paper() async throws {
    let day: Int64 = 86_400
    func caller(_ place: Int) -> OpenEncounter {
      let person = Demographics(
        given: "Given\(place)", family: "Family\(place)", birthDate: "19\(10 + place % 90)-04-12", gender: "female")
      return OpenEncounter(
        at: Ward.service111, for: .new(R4.Patient(person)), R4.Encounter(.virtual), status: .inProgress)
    }
    var forms: [Opened] = []
    for place in 0..<500 {
      forms.append(try await perform(caller(place), clock: -day, isFromPaper: true).result)
    }
    #expect(forms.allSatisfy { $0.repeatCaller.answer == .no })
    #expect(try await perform(caller(7)).result.repeatCaller.answer == .no)
    #expect(try await ward.encounter(forms[7].encounter.id).start == clock.now.adding(seconds: -day))
    // Paper forms from five days ago fall outside the 96-hour repeat caller window, although they are entered today.
    for _ in 0..<3 { _ = try await perform(caller(600), clock: -5 * day, isFromPaper: true) }
    #expect(try await perform(caller(600)).result.repeatCaller.answer == .no)

    let ambulance = RequestAmbulance(
      for: forms[0].encounter.id, from: Ward.ambulance, priority(.england, "C2"), at: R4.Location("here"))
    let task = try #require(try await perform(ambulance, clock: -600, isFromPaper: true).result.task)
    let item = try #require(try await ward.store.dispatchQueue(of: Ward.ambulance).first)
    #expect(item.clockStart == clock.now.adding(seconds: -600))
    let claim = try await perform(ClaimTask(task, holder: "desk 1"), clock: -600, isFromPaper: true)
    #expect(claim.result.until > clock.now)
    await #expect(throws: EncounterError.self) { try await perform(caller(1), clock: 3_600, isFromPaper: true) }
  }
}
