import QuartetJSON
import Testing

@testable import QuartetCLI

/// Any read or write that a role refuses fails these tests. Checking the command's result would not be enough, because
/// commands ignore some refusals, such as that of a read made only to produce a warning.
@Suite("The commands of each desk, with its role alone")
struct DeskRoleTests {
  private let shift = Shift()

  private func desk(_ role: String) -> Shift {
    var desk = shift
    desk.role = role
    desk.refusals = { Issue.record("\(role): \($0)") }
    return desk
  }

  @Test func callHandlingAndDispatch() async throws {
    let (calls, dispatch) = (desk("call-handling"), desk("dispatch"))
    let call = try await calls.call(at: "england/X26", "--number", "9434765919", "--new")
    try await calls.json("patient", "find", "9434765919")
    try await calls.json("encounter", "triage", call, "--disposition", "Dx06", "--priority", "callback-1h")
    try await calls.json("callback", "request", call, "--service", "england/CAS01", "--priority", "callback-1h")
    try await calls.json("callback", "list", "england/CAS01")
    let task = try await calls.ambulance(for: call)
    try await calls.json("encounter", "list", "--open", "england/X26")
    try await calls.json("encounter", "show", call)
    for words in [["queues"], ["list", "england/RX6"], ["units", "england/RX6"]] {
      try await dispatch.json(words: ["dispatch"] + words)
    }
    try await dispatch.json("encounter", "allocate", task, "--unit", "A1")
    try await dispatch.json("dispatch", "reject", task, "--unit", "A1", "--reason", "a flat tyre")
    try await dispatch.json("dispatch", "move", task, "--to-service", "wales/RT4", "--reason", "nearer")
    let moved = try #require(try await dispatch.json("dispatch", "list", "wales/RT4")["queue"]?[0]?["task"]).id()
    try await dispatch.json("dispatch", "stand-down", moved, "--reason", "went by car")
    try await dispatch.json("encounter", "show", call)
    #expect(try await desk("auditor").result("encounters", "check").exit == .ok)
    #expect(try await desk("records").result("encounters", "rebuild").exit == .ok)
  }

  @Test func bookingAndPrescribing() async throws {
    let (booking, prescribing) = (desk("booking"), desk("prescribing"))
    let call = try await shift.call(at: "england/X26", "--number", "9434765919", "--new")
    let slot = try await booking.slot(in: "wales").slot
    try await booking.json("appointment", "search", "2000777", "--nation", "wales", "--at", "1/7/2090 00:00")
    let appointment = try await booking.text("encounter", "book", slot, "--encounter", call).split(separator: "\n")[0]
    try await booking.json("appointment", "cancel", String(appointment), "--reason", "better now")
    let item = try await prescribing.item(for: call)
    try await prescribing.json("prescription", "list", "FQ111")
    try await prescribing.json("prescription", "dispense", item, "--pharmacy", "FQ111")
    try await prescribing.json(
      "prescription", "cancel", try await prescribing.item(for: call), "--reason", "wrong dose")

    var limited = shift
    limited.role = "booking"
    let shown = try await limited.json("encounter", "show", call)
    #expect(shown["withheld"] == ["Communication", "MedicationDispense", "MedicationRequest"])
    #expect(shown["resources"]?.array?.compactMap { $0["resourceType"]?.string } == ["Patient", "Appointment"])
    #expect(try await limited.failure("prescription", "list", "FQ111").code == "unauthorised")
  }
}
