import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetClient
import QuartetTesting
import Synchronization
import Testing
import QuartetWire

@Suite("Deadlines")
struct DeadlineTests {
  /// A keyspace in memory that notes how long each call may take.
  private struct TimedKeyspace: KeyValueStore {
    final class Notes: Sendable {
      let timeouts = Mutex<[Interval]>([])
    }

    let base: MemoryKeyspace
    let notes: Notes
    var name: String { base.name }

    private func note(_ timeout: Interval?) { notes.timeouts.withLock { $0.append(timeout ?? .seconds(1 << 30)) } }

    func read(_ query: ReadRequest.Query, options: ReadOptions) async throws(QuartetError) -> Reply<ReadResult.Value> {
      note(options.timeout)
      return try await base.read(query, options: options)
    }

    func readStale(
      _ query: ReadRequest.Query, within bound: StaleBound, options: ReadOptions
    ) async throws(QuartetError) -> StaleReply<ReadResult.Value> {
      note(options.timeout)
      return try await base.readStale(query, within: bound, options: options)
    }

    func write(_ command: CommandBody, options: WriteOptions) async throws(QuartetError) -> Reply<CommandResult> {
      note(options.timeout)
      return try await base.write(command, options: options)
    }
  }

  private let ward = Ward()
  private let notes = TimedKeyspace.Notes()
  private var store: EncounterStore<TimedKeyspace> {
    EncounterStore(clock: { Ward.now }) { TimedKeyspace(base: ward.keyspace($0), notes: notes) }
  }

  /// How long the calls since the last time might take; without those that wait for another nation for two seconds at most.
  private func timeouts() -> [Interval] {
    notes.timeouts.withLock { timeouts in
      defer { timeouts = [] }
      return timeouts.filter { $0 > .seconds(2) }
    }
  }

  /// Whether no call got as much time as the first. Later calls can run side by side, so their order is open.
  private func isShared(_ timeouts: [Interval]) -> Bool { timeouts.dropFirst().allSatisfy { $0 < timeouts[0] } }

  @Test("An operation in several steps gives each what the ones before have left")
  func steps() async throws {
    let task = try await ward.openIncident("C1").task
    _ = try await store.mutualAid(MutualAid(task, to: service(.wales, "7A1AU"), reason: "nearer"), as: ward.request())
    let aid = timeouts()
    #expect(aid.count > 3)
    #expect(isShared(aid))

    let here = try await ward.publishSlots(1)
    let there = try await ward.publishSlots(1, at: .wales)
    let booked = try await ward.run(BookAppointment(here[0], for: ward.openCall().encounter.id)).id
    _ = try await store.rebook(RebookAppointment(booked, to: there[0], reason: "nearer"), as: ward.request())
    let rebooking = timeouts()
    #expect(rebooking.count > 3)
    #expect(isShared(rebooking))
  }

  @Test("A search that asks many questions gives each what the ones before have left")
  func searches() async throws {
    let opened = try await ward.openCall()
    let time = Interval.seconds(600)
    _ = try await store.everything(of: opened.encounter.id, timeout: time)
    _ = try await store.history("Encounter", opened.encounter.id, timeout: time)
    _ = try await store.read(R4.Patient.self, opened.patient, timeout: time)
    _ = try await store.openEncounters(at: Ward.service111, timeout: time)
    _ = try await store.matchPatients(Demographics(given: "Gwenda", family: "Llanfiction", gender: "female"), timeout: time)
    let seen = timeouts()
    #expect(seen.count > 10)
    #expect(seen.allSatisfy { $0 < time })
  }
}
