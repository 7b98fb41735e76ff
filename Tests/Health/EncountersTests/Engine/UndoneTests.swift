import QuartetBase
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Requests that a restore has undone")
struct UndoneTests {
  /// Rolls the keyspaces back to `point`, as a restore does, and returns the operations that this undid.
  @discardableResult
  private func restore(_ ward: Ward, to point: [[KeyValue]]) -> [UndoneOperation] {
    zip(Nation.allCases, point).flatMap { nation, before in
      let (keyspace, last) = (ward.keyspace(nation), before.map(\.modRevision).max() ?? .zero)
      let later = keyspace.rows.filter { $0.modRevision > last }.map {
        StateRow(
          revision: $0.modRevision, ordinal: 0, key: $0.key, value: $0.value, createRevision: $0.createRevision,
          version: $0.version)
      }
      let undone = Dictionary(grouping: later, by: \.revision).sorted { $0.key < $1.key }.compactMap {
        UndoneOperation($1, in: nation)
      }
      keyspace.damage([.delete(.all, wantsPrevious: false)])
      for (key, value) in before.map({ ($0.key, $0.value ?? "") }) + undone.compactMap(\.marker) {
        keyspace.damage([.put(key: key, value: value, wantsPrevious: false)])
      }
      return undone
    }
  }

  @Test("A restriction or death needs follow-up, and another amendment does not", arguments: 0...2)
  func patientAlerts(index: Int) async throws {
    let ward = Ward()
    let record = R4.Patient(Demographics(given: "Ada", family: "Quillfeather"))
    let patient = try await ward.run(RegisterPatient(at: .wales, record)).id
    let amended = [record.with(.restricted), record.with(.dead), record.with(["gender": "female"])][index]
    let point = ward.keyspaces.map(\.rows)
    try await ward.run(ward.amending(patient, to: amended))
    let expected: [[UndoneOperation.RealWorldEffect]] = [[.restriction], [.death], []]
    #expect(restore(ward, to: point).map(\.effects) == [expected[index]])
  }

  @Test("A booking is listed and refused, and an import runs again")
  func listed() async throws {
    let ward = Ward()
    let book = BookAppointment(try await ward.publishSlots(1)[0], for: try await ward.openCall().encounter.id)
    let store = StoreResources(at: .england, [["resourceType": "Patient", "id": "p1"]])
    let (point, requests) = (ward.keyspaces.map(\.rows), [ward.request(), ward.request()])
    try await ward.store.perform(book, as: requests[0])
    try await ward.store.perform(store, as: requests[1])
    #expect(restore(ward, to: point).map(\.effects) == [[.booking], []])
    let error = await #expect(throws: EncounterError.self) { try await ward.store.perform(book, as: requests[0]) }
    #expect(error?.code == .undone && error?.outcome == .notApplied)
    #expect(try await !ward.store.perform(store, as: requests[1]).isRepeat)
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test(
    "A request over a border that the point cuts in two is taken back, and holds nothing for ever", arguments: 0...2)
  func cut(steps: Int) async throws {
    let ward = Ward()
    let slots = [try await ward.publishSlots(1)[0], try await ward.publishSlots(1, at: .wales)[0]]
    let old = try await ward.run(BookAppointment(slots[0], for: ward.openCall().encounter.id)).id
    let (move, request) = (RebookAppointment(old, to: slots[1], reason: "nearer"), ward.request())
    _ = try await ward.dying(after: steps) { _ = try await $0.rebook(move, as: request) }
    let point = ward.keyspaces.map(\.rows)
    _ = try await ward.store.rebook(move, as: request)
    restore(ward, to: point)
    try await ward.settleAll(at: Ward.morning.minutes(2))
    await #expect(throws: EncounterError.self) { try await ward.store.rebook(move, as: request) }
    #expect(try await ward.store.read(R4.Slot.self, slots[0]).resource.status == .busy)
    #expect(try await ward.store.read(R4.Slot.self, slots[1]).resource.status == .free)
    let report = try await ward.store.check()
    #expect(report.faults.isEmpty && report.unfinished.isEmpty, "\(report.faults)")
  }
}
