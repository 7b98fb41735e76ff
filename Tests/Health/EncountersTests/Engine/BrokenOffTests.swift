import QuartetBase
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

/// Tests rebooking and merging across nations, with the caller crashing after each transaction in turn.
@Suite("Bookings and merges between nations, broken off")
struct BrokenOffTests {
  private static let later = Ward.morning.minutes(2)

  @Test("A patient always has a slot, and in the end one", arguments: 0...3)
  func bookings(steps: Int) async throws {
    for isCancelledMeanwhile in [false, true] {
      let ward = Ward()
      let slots = [try await ward.publishSlots(1)[0], try await ward.publishSlots(1, at: .wales)[0]]
      let old = try await ward.run(BookAppointment(slots[0], for: ward.openCall().encounter.id)).id
      let request = ward.request()
      let move = RebookAppointment(old, to: slots[1], reason: "nearer")
      #expect(try await ward.dying(after: steps) { _ = try await $0.rebook(move, as: request) } == (steps == 3))
      func busy() async throws -> [Bool] {
        var busy: [Bool] = []
        for slot in slots { busy.append(try await ward.store.read(R4.Slot.self, slot).resource.status == .busy) }
        return busy
      }
      #expect(try await busy() == [[true, false], [true, false], [true, true], [false, true]][steps])
      #expect(try await ward.store.check().unfinished.count == ((1...2).contains(steps) ? 1 : 0))
      let isCancelled = isCancelledMeanwhile && steps < 3
      if isCancelled { try await ward.run(CancelAppointment(old, reason: "better")) }
      try await ward.settleAll(at: Self.later)
      #expect(try await busy() == (isCancelled ? [false, false] : steps == 0 ? [true, false] : [false, true]))
      let report = try await ward.store.check()
      #expect(report.faults.isEmpty, "\(report.faults)")
      guard !isCancelled else { continue }
      #expect(try await ward.store.rebook(move, as: request).result.resources.count == 2)
      #expect(try await busy() == [false, true])
      #expect(try await ward.store.check().faults.isEmpty)
    }
  }

  @Test("A booking that another request left half way is settled before it is moved again")
  func movedAgain() async throws {
    let ward = Ward()
    let here = try await ward.publishSlots(1)
    let there = try await ward.publishSlots(2, at: .wales)
    let old = try await ward.run(BookAppointment(here[0], for: ward.openCall().encounter.id)).id
    let first = RebookAppointment(old, to: there[0], reason: "nearer")
    let request = ward.request()
    #expect(try await !ward.dying(after: 2) { _ = try await $0.rebook(first, as: request) })
    let second = RebookAppointment(old, to: there[1], reason: "later")
    func refusal(at: Instant) async throws -> EncounterError {
      try await #require(throws: EncounterError.self) { try await ward.store.rebook(second, as: ward.request(at: at)) }
    }
    #expect(try await refusal(at: Ward.morning).code == .conflict)
    #expect(try await ward.store.check().unfinished.count == 1)
    // Once it is overdue, the first rebooking is completed. The original booking has then ended, so it cannot be moved
    // again.
    #expect(try await refusal(at: Self.later).code == .invalidTransition)
    #expect(try await ward.store.read(R4.Slot.self, there[0]).resource.status == .busy)
    #expect(try await ward.store.read(R4.Slot.self, there[1]).resource.status == .free)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("Of two records one stays active, and in the end one leads to the other", arguments: 0...3)
  func merges(steps: Int) async throws {
    let ward = Ward()
    let survivor = try await ward.run(RegisterPatient(at: .england, R4.Patient(unknown: nil))).id
    let duplicate = try await ward.run(RegisterPatient(at: .scotland, R4.Patient(unknown: nil))).id
    let request = ward.request()
    let merge = MergePatients(duplicate, into: survivor)
    #expect(try await ward.dying(after: steps) { try await $0.merge(merge, as: request) } == (steps == 3))
    #expect(try await ward.store.read(R4.Patient.self, survivor).resource.isActive)
    // Amending the duplicate's demographics must not lose the pending merge.
    if steps < 3 { try await ward.run(ward.amending(duplicate, to: R4.Patient(unknown: nil))) }
    try await ward.settleAll(at: Self.later)
    let merged = try await ward.store.read(R4.Patient.self, duplicate).resource
    #expect(merged.replacedBy == (steps == 0 ? nil : survivor))
    #expect(merged.intent == nil)
    #expect(try await ward.store.read(R4.Patient.self, survivor).resource.replaces(duplicate) == (steps > 0))
    #expect(try await ward.store.check().faults.isEmpty)
    try await ward.store.merge(merge, as: request)
    #expect(try await ward.store.read(R4.Patient.self, duplicate).resource.replacedBy == survivor)
  }

  @Test("Two bookings and an announced merge that the version before left half done are noted")
  func leftByThePrevious() async throws {
    let ward = Ward()
    let slots = [try await ward.publishSlots(1)[0], try await ward.publishSlots(1, at: .wales)[0]]
    let old = try await ward.run(BookAppointment(slots[0], for: ward.openCall().encounter.id)).id
    let new = try await ward.run(CreateReplacementBooking(origin: old, slot: slots[1])).id
    let patients = [
      try await ward.run(RegisterPatient(at: .england, R4.Patient(unknown: nil))).id,
      try await ward.run(RegisterPatient(at: .scotland, R4.Patient(unknown: nil))).id,
    ]
    try await ward.run(AnnounceMerge(of: patients[1], into: patients[0]))
    let report = try await ward.store.check()
    #expect(report.isClean)
    #expect(report.faults.map(\.rule) == [2, 10])
    #expect(report.faults.first?.about == ["Appointment/\(new)", "Appointment/\(old)"])
    try await ward.run(CancelAppointment(old, reason: "one is enough"))
    try await ward.store.merge(MergePatients(patients[1], into: patients[0]), as: ward.request())
    #expect(try await ward.store.check().faults.isEmpty)
  }
}
