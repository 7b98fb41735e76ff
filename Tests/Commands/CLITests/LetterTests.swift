import Glibc
import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetSystem
import Testing

@testable import QuartetCLI

@Suite("Practices get letters, and the morning has its report")
final class LetterTests {
  private let shift = Shift()
  private let folder = "/tmp/quartet-letters-\(Identifier.random())"
  private let hostile = "=<script>alert(\"x\")</script>&\u{1B}"

  deinit { try? LocalFiles.remove(folder) }

  private func closed(at service: String = "england/X26", _ message: String...) async throws -> String {
    let taken = try await shift.json("encounter", "take", "--service", service, "--complaint", hostile)
    let call = try #require(taken["encounter"]).id()
    _ = try await shift.item(for: call)
    try await shift.json(words: ["encounter", "close", call, "--outcome", "182992009"] + message)
    return call
  }

  private func letters(_ more: String...) async throws -> [String] {
    try await shift.json(words: ["outbox", "letters", "england/X26", "--to", folder] + more).elements("files")
      .compactMap(\.string)
  }

  private func waiting(_ channel: String) async throws -> Int {
    try await shift.json("outbox", "list", "--nation", "england", "--channel", channel).elements("messages").count
  }

  private func mode(of path: String) -> mode_t {
    var status = stat()
    stat(path, &status)
    return status.st_mode & 0o777
  }

  @Test("Each recipient gets the service's letters once, as text in a private file, and the access log says so")
  func written() async throws {
    let call = try await closed("--tell", "A100,B200")
    _ = try await closed(at: "england/Y02", "--tell", "A100")
    let files = try await letters()
    #expect(files.map(LocalFiles.directory) == ["\(folder)/A100", "\(folder)/B200"])
    #expect([folder, "\(folder)/A100", files[0]].map(mode) == [0o700, 0o700, 0o600])
    let page = try LocalFiles.text(of: files[1])
    #expect(page.contains("&lt;script&gt;") && !page.contains("<script") && !page.contains("\u{1B}"))
    #expect(page.contains("two at night") && page.contains("B200, for information"))
    #expect(try await letters() == [])
    #expect(try await (waiting("pem"), waiting("eps")) == (1, 2))
    let patient = try #require(try await shift.json("encounter", "show", call)["encounter"]?["subject"]).id()
    #expect(try await shift.text("patient", "accesses", patient).contains("outbox letters"))

    try await shift.json("encounter", "correct", call, "--clinician", "the duty doctor", "--reason", "a slip")
    let first = try #require(files[0].split(separator: "/").last?.dropLast(5))
    #expect(try await LocalFiles.text(of: letters()[0]).contains("This letter replaces letter \(first)"))
  }

  @Test("A message waits while its file cannot be written")
  func unwritable() async throws {
    _ = try await closed("--tell", "A100")
    try LocalFiles.makeDirectory(folder)
    try LocalFiles.replace("\(folder)/A100", with: [])
    _ = try await shift.failure("outbox", "letters", "england/X26", "--to", folder)
    #expect(try await waiting("pem") == 1)
    try LocalFiles.remove("\(folder)/A100")
    #expect(try await letters().count == 1)
  }

  @Test("A restricted patient's letter needs a reason")
  func restricted() async throws {
    let label: JSONValue = ["system": "http://terminology.hl7.org/CodeSystem/v3-Confidentiality", "code": "R"]
    let patient = try #require(R4.Patient(json: ["resourceType": "Patient", "meta": ["security": [label]]]))
    let opening = OpenEncounter(
      at: Service(.england, "X26")!, for: .new(patient), R4.Encounter(.virtual), status: .inProgress)
    let agent = Agent(user: "desk", role: "", organisation: "", software: "tests")
    let opened = try await shift.store.perform(opening, as: Request(by: agent, at: .now, deadline: .seconds(600)))
      .result
    try await shift.json("encounter", "close", opened.encounter.id.text, "--outcome", "182992009", "--tell", "A100")
    #expect(try await shift.result("outbox", "letters", "england/X26", "--to", folder).exit == .partly)
    #expect(try LocalFiles.names(in: folder) == [])
    #expect(try await letters("--break-glass", "--reason", "the practice must know").count == 1)
    #expect(try await shift.text("patient", "accesses", opened.patient.text).contains("the practice must know"))
  }

  @Test("A call without a practice is listed until its message is queued, and the CSV keeps text as text")
  func untold() async throws {
    let call = try await closed("--tell-nobody", "not known")
    try await shift.json(
      "callback", "request", shift.call(), "--service", "england/X26", "--priority", "callback-1h", "--label", "=1+1, x"
    )
    try LocalFiles.makeDirectory(folder)
    func untold() async throws -> [String] {
      try await shift.json(
        "encounter", "report", "england/X26", "--since", "1/1/2020 00:00", "--out", "\(folder)/r.csv"
      )
      .elements("without_practice").map { try #require($0["encounter"]).id() }
    }
    #expect(try await untold() == [call])
    #expect(try LocalFiles.text(of: "\(folder)/r.csv").contains(",\"'=1+1, x\","))
    for practice in ["A100", "B200", "B200"] {
      try await shift.json("encounter", "correct", call, "--tell", practice, "--reason", "known")
    }
    #expect(try await untold() == [])
    #expect(try await letters().map(LocalFiles.directory) == ["\(folder)/B200"])
  }
}
