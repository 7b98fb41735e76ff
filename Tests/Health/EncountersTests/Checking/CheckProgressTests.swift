import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetModel
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetEncounters

/// Tests the invariant checker on a large data set: its work grows with the data, its memory use does not, and it can
/// be interrupted.
@Suite("The check of a large store")
struct CheckProgressTests {
  private static let small = CheckLimits(page: 20, lacking: 40, kept: 100)

  @Test("The cache keeps fewer large resources than small ones", arguments: [(10, 200), (150_000, 8)])
  func largeResources(bytes: Int, keptMax: Int) throws {
    let key = [UInt8](repeating: 1, count: 32)
    var rows = CheckedRows(IndexKeys(nations: Array(repeating: key, count: 4), demographics: key), keptMax: 100)
    for number in 0..<400 {
      let name = ResourceName(type: "Binary", id: try #require(ResourceID("b\(number)")))
      let json = #"{"resourceType":"Binary","id":"b\#(number)","data":"\#(String(repeating: "A", count: bytes))"}"#
      let address = RowAddress(.wales, Keys.body(name.type, name.id))
      let value = Value(Array(json.utf8))
      rows.learn(
        address, KeyValue(key: address.key, value: value, createRevision: .zero, modRevision: .zero, version: 1))
      try #require(rows.body(name, of: .wales) != nil)
      rows.forget()
    }
    #expect((keptMax / 2...keptMax + 2).contains(rows.countMax))
  }

  /// Returns a test cluster with calls and their related resources. If `isDamaged`, some rows are corrupt.
  private static func ward(_ calls: Int, isDamaged: Bool = false) async throws -> Ward {
    let ward = Ward()
    let patient = try await ward.run(RegisterPatient(at: .wales, R4.Patient(number("9434765919"), isVerified: true))).id
    for call in 0..<Int64(calls) {
      let (encounter, _) = try await ward.openIncident(on: Ward.morning.minutes(call))
      try await ward.run(BookAppointment(ward.publishSlots(1)[0], for: encounter))
      try await ward.openCall(at: service(.wales, "7A1AU"), of: .patient(patient), on: Ward.morning.hours(call * 3))
    }
    guard isDamaged else { return ward }
    for nation in [Nation.england, .wales] {
      for (place, row) in ward.keyspace(nation).rows.enumerated() where place % 17 == 0 {
        ward.keyspace(nation).damage([.delete(KeyRange(only: row.key), wantsPrevious: false)])
      }
    }
    return ward
  }

  private struct Load {
    var requests = 0
    var rows = 0
    var held = 0
  }

  private static func load(_ calls: Int) async throws -> Load {
    let ward = try await ward(calls)
    let asked = Atomic<Int>(0)
    for keyspace in ward.keyspaces {
      keyspace.intercept { call in
        if case .read(.rows(let keys, _)) = call { asked.add(keys.count, ordering: .relaxed) }
        return .normal
      }
    }
    let before = ward.keyspaces.reduce(0) { $0 + $1.callCount }
    var run = CheckRun(ward.store.context, from: CheckMark(), settler: nil, timeout: .seconds(600), small)
    let report = try await run.finish { _ in }
    #expect(report.faults == [])
    let requests = ward.keyspaces.reduce(0) { $0 + $1.callCount } - before
    return Load(requests: requests, rows: report.rows + asked.load(ordering: .relaxed), held: run.pages.rowsHeldMax)
  }

  @Test("Four times the encounters take four times the requests and rows, and no more memory")
  func linear() async throws {
    let (some, many) = (try await Self.load(15), try await Self.load(60))
    #expect(many.requests < 5 * some.requests, "\(some) \(many)")
    #expect(many.rows < 5 * some.rows, "\(some) \(many)")
    #expect(some.held > Self.small.kept)
    #expect(many.held < 4 * Self.small.kept, "\(some) \(many)")
  }

  @Test("A check that is broken off anywhere goes on there and finds the same")
  func brokenOff() async throws {
    let ward = try await Self.ward(4, isDamaged: true)
    var marks: [[UInt8]] = []
    var run = CheckRun(ward.store.context, from: CheckMark(), settler: nil, timeout: .seconds(600), Self.small)
    let whole = try await run.finish { marks.append($0.mark.bytes) }
    #expect(whole.faultCount > 5)
    #expect(marks.count > 10)
    #expect(try await ward.store.check() == whole)
    for (place, mark) in marks.enumerated() where place % 3 == 0 {
      var rest = CheckRun(
        ward.store.context, from: try CheckMark(mark), settler: nil, timeout: .seconds(600), Self.small)
      #expect(try await rest.finish { _ in } == whole)
    }
  }

  @Test("A check does not go on in a store that was put back, in another cluster, or with another version's rules")
  func otherStore() async throws {
    let ward = try await Self.ward(2)
    var mark = CheckMark()
    _ = try await ward.store.check(from: mark) { mark = $0.mark }
    for (other, word) in [(Ward(), "restored to an earlier state"), (ward, "another cluster")] {
      if other.keyspace(.england) === ward.keyspace(.england) { mark.cluster = Identifier(high: 1, low: 1) }
      let start = mark
      let error = try await #require(throws: EncounterError.self) { try await other.store.check(from: start) }
      #expect(error.message.contains(word))
    }
    let text = String(decoding: mark.bytes, as: UTF8.self)
    let older = text.replacing("quartet \(Versions.program)", with: "quartet 0.0.1")
    #expect(throws: EncounterError.self) { try CheckMark(Array(older.utf8)) }
    for bytes in ["", "{}", "[1]", String(text.dropLast(9))] {
      #expect(throws: EncounterError.self) { try CheckMark(Array(bytes.utf8)) }
    }
  }

  @Test("What changes while it is looked at is no fault")
  func besideOperations() async throws {
    let ward = try await Self.ward(6)
    // Run operations between the checker's reads, to simulate concurrent work.
    let number = Atomic<Int>(0)
    let isBusy = Atomic<Bool>(false)
    for keyspace in ward.keyspaces {
      keyspace.intercept { call in
        guard case .read = call, !isBusy.exchange(true, ordering: .relaxed) else { return .normal }
        let minute = Int64(number.add(1, ordering: .relaxed).newValue)
        if minute < 200, let incident = try? await ward.openIncident(on: Ward.morning.minutes(minute)) {
          try? await ward.dispatch(unit("A\(minute)"), to: incident.task)
          _ = try? await ward.run(StandDown(incident.task, reason: "not needed"))
        }
        isBusy.store(false, ordering: .relaxed)
        return .normal
      }
    }
    var run = CheckRun(ward.store.context, from: CheckMark(), settler: nil, timeout: .seconds(600), Self.small)
    #expect(try await run.finish { _ in }.faults == [])
    #expect(number.load(ordering: .relaxed) > 50)
  }

  @Test("Rows of somebody else are no faults, and their keys are in no mark")
  func others() async throws {
    let ward = try await Self.ward(1)
    for key in ["0", "hello", "ix", "patient 9434765919", "zz/9434765919"] {
      ward.keyspace(.england).damage([.put(key: Key(key), value: Value([1]), wantsPrevious: false)])
    }
    var marks: [[UInt8]] = []
    var run = CheckRun(
      ward.store.context, from: CheckMark(), settler: nil, timeout: .seconds(600),
      CheckLimits(page: 1, lacking: 40, kept: 100))
    #expect(try await run.finish { marks.append($0.mark.bytes) }.faults == [])
    #expect(!marks.contains { String(decoding: $0, as: UTF8.self).contains("9434765919") })
  }
}
