import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetTesting
import Testing

@testable import QuartetEncounters

@Suite("Prescriptions are checked again")
struct RecheckTests {
  let ward = Ward()

  @Test("A later allergy warns whoever records it, and the pharmacy")
  func laterAllergy() async throws {
    let patient = try await ward.register()
    let item = try await ward.run(ward.prescribing(for: ward.call(of: patient))).resources[0]
    let recording = RecordAllergy(Ward.allergy, of: patient)
    #expect(try await ward.perform(recording, role: "prescribing").named(by: .allergyToItem) == [item.reference])
    #expect(try await ward.perform(recording, role: "call-handling").named(by: .openPrescription) == [item.reference])
    let posted = SaveResources(at: .england, [.init(Ward.allergy.with(["patient": .patient(patient)]).json)])
    #expect(try await ward.perform(posted).codes == [.allergyToItem])
    #expect(try await ward.perform(RecordDispense(item.id, by: "FA001")).named(by: .allergyToItem).count == 3)
  }

  @Test("The same medicine and missing details are warned of, and an expired item is refused")
  func twice() async throws {
    let patient = try await ward.register()
    let first = try await ward.run(ward.prescribing(for: ward.call(of: patient))).resources[0]
    var item = Ward.item
    item.json.setMember("requester", to: nil)
    item.setValidity(until: Ward.morning.hours(1))
    let second = try await ward.perform(ward.prescribing(item, for: ward.call(of: patient)))
    #expect(second.codes == [.incomplete, .sameMedicine] && second.named(by: .sameMedicine) == [first.reference])
    let dispensing = RecordDispense(second.result.resources[0].id, by: "FA002")
    #expect(try await ward.refusal(of: dispensing, at: Ward.morning.hours(2)).code == .invalidTransition)
    #expect(try await ward.perform(dispensing).codes == [.replaced, .sameMedicine])
    #expect(try await ward.store.read(R4.MedicationRequest.self, dispensing.item).resource.pharmacy == "FA002")
  }

  @Test(
    "A paper form is one form, however its serial is typed", arguments: ["AB1234", "ab 1234"], ["AB1234", "AB-12-34"])
  func serial(first: String, second: String) async throws {
    let call = try await ward.openCall().encounter.id
    let item = try await ward.run(IssuePrescription(for: call, number: first, .paper, [Ward.item], to: nil)).resources[
      0]
    #expect(
      try await ward.refusal(of: IssuePrescription(for: call, number: second, .paper, [Ward.item], to: nil)).rule == 3)
    #expect(try await ward.store.prescription(second, .paper).map(\.id) == [item.id])
    #expect(try await ward.store.check().faults.isEmpty)
  }

  @Test("An allergy in words matches a product's name, and only a whole text says that there is none")
  func words() {
    let product: JSONValue = ["text": "Amoxicillin 250mg capsules"]
    #expect(
      ["amoxicillin", "cillin"].map { R4.AllergyIntolerance(to: nil, text: $0).matchesMedicine(product) } == [
        true, false,
      ])
    #expect(["NKDA.", "NKDA, but latex"].map { R4.AllergyIntolerance(to: nil, text: $0).isActive } == [false, true])
  }

  @Test("A pharmacy's list warns of an allergy before the item is dispensed")
  func listedAllergy() async throws {
    let patient = try await ward.register()
    let item = try await ward.run(ward.prescribing(for: ward.call(of: patient))).resources[0]
    func listed() async throws -> [EncounterWarning] {
      try await ward.store.orders(item.type, [item.id], timeout: .seconds(600)).flatMap(\.warnings)
    }
    #expect(try await listed().isEmpty)
    try await ward.run(RecordAllergy(Ward.allergy, of: patient))
    #expect(try await listed().map(\.code) == [.allergyToItem])
    #expect(try await listed().allSatisfy { $0.substance == nil && $0.about.first == item.reference })
  }

  @Test("An item counts for a week after it was dispensed, however early it was issued")
  func collectedLate() async throws {
    let call = try await ward.call(of: ward.register())
    let early = Ward.morning.hours(-9 * 24)
    let first = try await ward.run(ward.prescribing(for: call), at: early).resources[0]
    let second = try await ward.run(ward.prescribing(for: call), at: early).resources[0]
    try await ward.run(RecordDispense(first.id, by: "FA001"), at: Ward.now)
    #expect(
      try await ward.perform(RecordDispense(second.id, by: "FA001")).named(by: .sameMedicine) == [first.reference])
  }

  @Test("A clinic learns that the call of a booking was entered in error")
  func withdrawnCall() async throws {
    let call = try await ward.openCall().encounter.id
    let booking = try await ward.run(BookAppointment(ward.slot(.wales), for: call))
    try await ward.perform(MarkEnteredInError(call, reason: "a test call"), role: "call-handling")
    let listed = try await ward.store.orders(booking.type, [booking.id], timeout: .seconds(600))
    #expect(listed.flatMap(\.warnings).map(\.code) == [.orderStands])
    #expect(try await ward.perform(MarkAttendance(booking.id, .arrived), role: "booking").codes == [.orderStands])
  }
}
