import QuartetBase
import QuartetClient
import QuartetIdentifiers
import QuartetJSON
import QuartetModel
import QuartetTesting
import QuartetWire
import Synchronization
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

@Suite("Part supplies and voided dispenses")
struct SupplyTests {
  private let ward = Ward()
  /// Seven are prescribed.
  private let item: ResourceID

  init() async throws { item = try await ward.run(ward.prescribing(for: ward.openCall().encounter.id)).resources[0].id }

  private func dispense(_ count: Int?, isWhole: Bool = false, by pharmacy: String = "FA001") -> RecordDispense {
    var dispense = RecordDispense(item, by: pharmacy, isWhole: isWhole)
    dispense.quantity = count.map { .init(JSONNumber($0), unit: "tablets") }
    return dispense
  }

  private func listed() async throws -> ListedOrder {
    try await ward.store.orders("MedicationRequest", [item], timeout: .seconds(600))[0]
  }

  @Test("Lists show each part, and quantities that do not add up are noticed")
  func quantities() async throws {
    #expect(try await listed().supplied == nil)
    #expect(try await ward.refusal(of: dispense(0)).path == "quantity")
    try await ward.run(dispense(3), at: Ward.morning.minutes(-1))
    #expect(try await ward.refusal(of: dispense(3, isWhole: true)).path == "quantity")
    #expect(try await ward.perform(dispense(5)).codes == [.overSupplied])
    try await ward.run(dispense(nil), at: Ward.morning.minutes(1))
    #expect(try await listed().supplied == "part: 3 tablets + 5 tablets + an unstated quantity")
  }

  @Test("Voiding frees an open item for its first pharmacy, and never reopens an ended one")
  func voiding() async throws {
    let wrong = try await ward.run(dispense(3, by: "FA002")).resources[1]
    #expect(try await ward.refusal(of: RecordDispense.Voiding(wrong.id, reason: " ")).path == "reason")
    let voiding = RecordDispense.Voiding(wrong.id, reason: "wrong patient")
    #expect(try await ward.perform(voiding, role: "prescribing").codes == [])
    #expect(try await ward.refusal(of: voiding).code == .invalidTransition)
    #expect(try await ward.body(wrong)["statusReasonCodeableConcept"] == ["text": "wrong patient"])
    #expect(try await ward.store.prescriptions(forPharmacy: "FA001", issuedIn: .england).map(\.item) == [item])

    let whole = try await ward.run(dispense(7, isWhole: true)).resources[1].id
    #expect(try await ward.perform(RecordDispense.Voiding(whole, reason: "allergic")).codes == [.notReopened])
    let order = try await listed()
    #expect(order.json["status"] == "completed" && order.supplied == "a dispense was voided")
    #expect(try await ward.refusal(of: dispense(nil)).code == .invalidTransition)
    #expect(try await ward.store.check().faults.isEmpty)
  }
}
