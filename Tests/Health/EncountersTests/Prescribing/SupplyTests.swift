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
  /// A prescription item with a quantity of seven.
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
    try await ward.run(dispense(nil), at: Ward.morning.adding(seconds: -30))
    #expect(try await ward.perform(dispense(5)).codes == [.overSupplied])
    #expect(try await listed().supplied == "part: 3 tablets + an unstated quantity + 5 tablets")
  }

  @Test("A dispense is refused once the parts add up to the whole")
  func unstatedExcess() async throws {
    #expect(try await ward.perform(dispense(7)).codes == [])
    #expect(try await ward.refusal(of: dispense(nil, isWhole: true)).code == .invalidTransition)
  }

  @Test("A list warns of an expired item before it is dispensed")
  func expired() async throws {
    for (hours, codes) in [(Int64(1), []), (5_000, [EncounterWarning.Code.notValid])] {
      let store = EncounterStore(clock: { Ward.morning.hours(hours) }, keyspace: ward.keyspace)
      let order = try await store.orders("MedicationRequest", [item], timeout: .seconds(600))[0]
      #expect(order.warnings.map(\.code) == codes)
    }
  }

  @Test("Claiming a prescription's message names the items that no longer go to its pharmacy")
  func superseded() async throws {
    let token = try PrescriptionNumber(first: 1, organisation: "A83008", last: 1).text
    let call = try await ward.openCall().encounter.id
    let made = try await ward.run(
      IssuePrescription(for: call, number: token, .electronic, [Ward.item, Ward.item, Ward.item], to: "FA001")
    ).resources
    try await ward.run(RecordDispense(made[0].id, by: "FA001"))
    try await ward.run(RecordDispense(made[1].id, by: "FA002"))
    try await ward.run(CancelItem(made[2].id, reason: "allergy"))
    let claimed = try await ward.perform(ClaimMessage(made[3].id, holder: "sender"), role: "prescribing")
    #expect(Set(claimed.named(by: .superseded)) == [made[1].reference, made[2].reference])
  }

  @Test("Entered in error names the other part of a reopened call", arguments: [0, 1])
  func otherPart(marked: Int) async throws {
    let first = try await ward.openCall().encounter.id
    try await ward.run(CancelEncounter(first, reason: "hung up"))
    let parts = [first, try await ward.run(ReopenEncounter(first, status: .inProgress)).encounter.id]
    let marking = try await ward.perform(MarkEnteredInError(parts[marked], reason: "wrong patient"))
    #expect(marking.named(by: .notMarked) == ["Encounter/\(parts[1 - marked])"])
    #expect(try await ward.perform(MarkEnteredInError(parts[1 - marked], reason: "wrong patient")).codes == [])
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
    #expect(try await ward.perform(dispense(7, isWhole: true, by: "FA002")).codes == [.pastSupply])
    #expect(try await listed().supplied == "past supply: 7 tablets by FA002; a dispense was voided")
    #expect(try await ward.refusal(of: dispense(nil)).code == .invalidTransition)
    #expect(try await ward.store.check().faults.isEmpty)
  }
}
