import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Testing

@testable import QuartetEncounters

@Suite("A check that cannot read says so, whatever its step does with the result")
struct CheckReaderTests {
  private let ward = Ward()
  private let check = Check(subject: "kites", advice: "look up")

  private func warnings(of reader: CheckReader, after own: [EncounterWarning] = []) -> [String] {
    var all = own
    all.append(gaps: reader.gaps)
    return all.map { "\($0.code): \($0.message)" }
  }

  @Test("A failure that the step swallows makes the result stale, and is named once")
  func swallowed() async throws {
    ward.keyspace(.wales).intercept { _ in .refused }
    let reader = CheckReader(ward.store.context, home: .england, Deadline(.seconds(600)))
    for _ in 1...2 {
      let result = await reader.read(check) { store in try? await store.store(of: .wales).get(Key("a")).value }
      guard case .stale = result else { throw Unexpected("\(result)") }
    }
    #expect(
      warnings(of: reader) == [
        "unchecked: the check for kites is incomplete, because a nation did not answer in time: look up"
      ])
  }

  @Test("A corrupt row and a refusal are named as such")
  func causes() async throws {
    let call = try await ward.openCall().encounter.id
    ward.keyspace(.england).damage([.put(key: Keys.body("Encounter", call), value: Value([0]), wantsPrevious: false)])
    let reader = CheckReader(ward.store.context, home: .england, Deadline(.seconds(600)))
    _ = await reader.read(check) { try await $0.bodies("Encounter", [call], near: .england) }
    #expect(warnings(of: reader).count { $0.contains("a row is corrupt") } == 1)

    let booking = CheckReader(ShiftDesks(ward)[.booking].context, home: .england, Deadline(.seconds(600)))
    _ = await booking.read(check) { try await $0.bodies("MedicationRequest", [call], near: .england) }
    #expect(warnings(of: booking).count { $0.contains("you lack permission") } == 1)
  }

  @Test("A step's own warning replaces 'unchecked' only if the step gives it")
  func ownWarning() async throws {
    ward.keyspace(.england).intercept { _ in .refused }
    let reader = CheckReader(ward.store.context, home: .england, Deadline(.seconds(600)))
    let explained = Check(subject: "kites", advice: "look up", ownCodes: [.notMoved])
    _ = await reader.read(explained) { store in try await store.store(of: .england).get(Key("a")).value }
    #expect(warnings(of: reader, after: [EncounterWarning(.notMoved, "own")]) == ["not-moved: own"])
    #expect(warnings(of: reader).count == 1)
  }

  @Test("A check cannot write")
  func readOnly() async throws {
    let reader = CheckReader(ward.store.context, home: .england, Deadline(.seconds(600)))
    _ = await reader.read(check) { store in _ = try await store.store(of: .england).put(Key("a"), [1]) }
    #expect(ward.keyspace(.england).rows.isEmpty)
  }

  @Test("The repeat of a booking still says that the call's other bookings were not checked")
  func repeated() async throws {
    let call = try await ward.openCall().encounter.id
    let times = [SlotTimes(Ward.morning.hours(1), Ward.morning.hours(2))]
    let plan = R4.Schedule(dosService: "2000099999", "Walk-in centre")
    let slot = try await ward.run(PublishSlots(at: .england, of: .new(plan), times)).resources[1].id
    ward.keyspace(.england).intercept {
      if case .read(.range(let query)) = $0, query.range.start.bytes.starts(with: "ix/enc/".utf8) {
        .refused
      } else {
        .normal
      }
    }
    let (booking, request) = (BookAppointment(slot, for: call), ward.request())
    let first = try await ward.store.perform(booking, as: request)
    ward.keyspace(.england).intercept(nil)
    let again = try await ward.store.perform(booking, as: request)
    #expect(first.warnings.map(\.code) == [.unchecked] && first.warnings[0].message.contains("other bookings"))
    #expect(again.isRepeat && again.warnings == first.warnings)
  }
}
