import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetGateway

@Suite("The tutorial's services, each with its own role alone")
struct RoleTests {
  private let ward = Ward()
  private let agent = Ward.agent
  private let at = Ward.morning

  private func store(_ role: String) throws -> EncounterStore<CallersKeyspace> {
    let caller = Caller(try #require(Principal("a/service/\(role)")))
    let rules = AccessRules(grants: ["\(caller.principal)": [role]])
    return EncounterStore(clock: { Ward.now }) {
      CallersKeyspace(store: ward.keyspace($0), caller: caller, rules: rules, noteRefusal: { _ in })
    }
  }

  /// Checks that the other roles are refused without changing any row, and then runs `work` with `role`.
  @discardableResult
  private func only<Value>(_ role: String, _ work: (EncounterStore<CallersKeyspace>) async throws -> Value) async throws
    -> Value
  {
    for other in ["call-handling", "dispatch", "booking", "prescribing", "auditor"] where other != role {
      let before = ward.keyspaces.map(\.rows)
      let error = await #expect(throws: EncounterError.self) { _ = try await work(try store(other)) }
      #expect(error?.code == .unauthorised && error?.outcome == .notApplied, "\(other) for \(role)")
      #expect(error?.message.contains("a/service/\(other) may not") == true)
      #expect(ward.keyspaces.map(\.rows) == before)
    }
    return try await work(try store(role))
  }

  @Test("A custom role that cannot read claims learns that a number is unused, until there is an archive")
  func customRole() async throws {
    let caller = Caller(try #require(Principal("a/service/pharmacy")))
    let rights = ["r/", "v/", "ix/", "meta/", "quartet/"].map { Right(.read, $0) }
    let rules = AccessRules(grants: ["\(caller.principal)": ["own"]], roles: [Role("own", rights)])
    let store = EncounterStore {
      CallersKeyspace(store: ward.keyspace($0), caller: caller, rules: rules, noteRefusal: { _ in })
    }
    _ = try await ward.endedCall(of: ward.register(.england, "9434765919"))
    #expect(try await store.prescription("24F5DA-A83008-7EFE6Z", .electronic).isEmpty)
    try await TestArchive(ward).run()
    let error = await #expect(throws: EncounterError.self) {
      try await store.prescription("24F5DA-A83008-7EFE6Z", .electronic)
    }
    #expect(error?.code == .unauthorised)
  }

  @Test("They work together, and none can do another's work")
  func together() async throws {
    func calls(_ store: EncounterStore<CallersKeyspace>) -> Tutorial.UrgentCareService<CallersKeyspace> {
      Tutorial.UrgentCareService(store: store, service: service(.england, "X26"), agent: agent)
    }
    func booking(_ store: EncounterStore<CallersKeyspace>) -> Tutorial.BookingService<CallersKeyspace> {
      Tutorial.BookingService(store: store, nation: .england, dosService: "2000099999", agent: agent)
    }
    let call = try await only("call-handling") { try await calls($0).answer(number("9434765919"), at: at) }.encounter.id
    try await only("call-handling") { try await calls($0).triage(call, at: at) }
    try await only("booking") { try await booking($0).open(from: at.adding(seconds: 3_600), count: 3) }
    #expect(try await only("booking") { try await booking($0).bookFirst(for: call, from: at, at: at) } != nil)
    try await only("prescribing") {
      try await Tutorial.PrescribingService(store: $0, agent: agent).issue(
        PrescriptionNumber("24F5DA-A83008-7EFE6Z"), for: call, to: "FH542", at: at)
    }
    try await calls(try store("call-handling")).close(call, practice: "A83008", at: at.adding(seconds: 99))

    let (handler, trust) = (calls(try store("call-handling")), service(.england, "RX6"))
    let incident = try await handler.answer(number("9434765870"), at: at).encounter.id
    #expect(try await handler.sendToClinician(incident, service(.england, "CAS01"), at: at) != nil)
    try await handler.store.perform(
      RequestAmbulance(for: incident, from: trust, priority(.england, "C2"), at: R4.Location("by the bandstand")),
      as: ward.request())
    let desk = Tutorial.DispatchDesk(store: try store("dispatch"), service: trust, name: "desk 1", agent: agent)
    let task = try #require(try await desk.send(unit("A1"), toFirstOf: desk.store.dispatchQueue(of: trust), at: at))
    for status in [UnitStatus.mobile, .onScene] { try await desk.report(unit("A1"), on: task, status, at: at) }
    try await only("dispatch") {
      try await $0.perform(UpdateUnitStatus(unit("A1"), on: task, .clear), as: ward.request())
    }
    #expect(try await store("auditor").check().faults.isEmpty)
  }
}
