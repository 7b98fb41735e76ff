import QuartetJSON
import Testing

@testable import QuartetCLI
@testable import QuartetEncounters

@Suite("Warnings have a level")
struct WarningLevelTests {
  private let shift = Shift()

  private func openCall() async throws -> String {
    let opened = try await shift.text("encounter", "open", "--service", "england/X26")
    return try #require(opened.split(separator: "\n").first.map(String.init))
  }

  @Test("Allergies rank alike, and neither a failed check nor an unknown code is information")
  func table() {
    let codes: [EncounterWarning.Code] = [
      .allergy, .allergyToItem, .unchecked, .init("of-a-later-release"), .newRecord,
    ]
    #expect(codes.map { EncounterWarning($0, "").level } == [.danger, .danger, .action, .action, .information])
  }

  @Test("A request record does not store the level, so it has the form that earlier releases wrote")
  func recorded() {
    let warning = EncounterWarning(.deceased, "text")
    #expect(warning.recorded == ["code": "deceased", "message": "text", "about": []])
    #expect(EncounterWarning(warning.recorded)?.json["level"] == "danger")
  }

  @Test("A command marks a danger and information, after the prefix that scripts look for")
  func commands() async throws {
    let call = try await openCall()
    let ambulance = try await shift.json(
      "encounter", "dispatch", call, "--service", "england/RX6", "--priority", "C3", "--to", "Mill Lane")
    #expect(ambulance["warnings"]?.array?.first { $0["code"] == "first-task" }?["level"] == "action")
    let task = try #require(try ambulance["task"]?.id())
    _ = try await shift.json("encounter", "amend", call, "--danger", "a loose dog")
    let sent = try await shift.result("encounter", "allocate", task, "--unit", "A1")
    #expect(sent.exit == .ok && sent.errors.contains("warning: DANGER: the scene is unsafe"))
    _ = try await shift.json("callback", "request", call, "--service", "england/X26", "--priority", "callback-4h")
    let raised = try await shift.result("dispatch", "upgrade", task, "--priority", "C1", "--reason", "worse")
    #expect(raised.errors.contains("warning: for information: these other tasks"))
  }
}
