import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI

@Suite struct CutOffDeskTests {
  private let shift = Shift()

  private func silence(_ nation: Nation) { shift.nations[Int(nation.rawValue) - 1].intercept { _ in .refused } }

  @Test("Answers name the nation that is silent, and give what the others know")
  func silentNation() async throws {
    let patient = try #require(
      try await shift.json("patient", "register", "--nation", "scotland", "--number", "9434765919")["patient"]
    ).id()
    let call = try await shift.call(at: "england/X26", "--patient", patient)
    let (item, task) = (try await shift.item(for: call), try await shift.ambulance(for: call))
    silence(.scotland)
    for (words, expected) in [
      (["encounter", "show", call], task), (["encounter", "list", "--patient", patient], call),
      (["prescription", "list", "FQ111"], item), (["dispatch", "queues"], "england/RX6"),
    ] {
      let recorder = Recorder()
      #expect(try await shift.run(words, recorder) == .partly)
      #expect(recorder.output.contains(expected) && recorder.errors.contains("scotland did not answer"), "\(words)")
      #expect(try await shift.json(words: words)["silent"] == ["scotland"])
    }
    await #expect(throws: EncounterError.self) { try await shift.store.everything(of: try #require(ResourceID(call))) }
  }

  @Test("The list of open calls answers, and names the nation whose transfers it may lack")
  func openCalls() async throws {
    let call = try await shift.call(at: "england/X26")
    silence(.wales)
    let (words, recorder) = (["encounter", "list", "--open", "england/X26"], Recorder())
    #expect(try await shift.run(words, recorder) == .partly)
    #expect(recorder.output.contains(call) && recorder.errors.contains("'wales' did not answer"))
    #expect(try await shift.json(words: words)["silent"] == ["wales"])
  }

  @Test("A read that gets no answer names --max-age, and a write names paper")
  func advice() async throws {
    silence(.wales)
    #expect(try await shift.failure("dispatch", "list", "wales/RT4").message.contains("--max-age TIME"))
    #expect(
      try await shift.failure("encounter", "open", "--service", "wales/7A1AU").message.contains(
        "use paper records, and enter them later with --at"))
  }

  @Test("A refusal begins with the silent nation, and a wrong priority lists the nation's own")
  func causes() async throws {
    let call = try await shift.call(at: "wales/7A1AU")
    let wrong = try await shift.failure(
      "encounter", "dispatch", call, "--service", "wales/RT4", "--priority", "amber", "--to", "the quay")
    #expect(wrong.message.contains("a code of wales (purple, red, "))
    let registered = try await shift.json("patient", "register", "--nation", "wales", "--number", "9434765919")
    silence(.wales)
    let refusal = try await shift.failure("allergy", "list", try #require(registered["patient"]).id())
    #expect(refusal.message.hasPrefix("'wales' did not answer"), "\(refusal)")
  }

  @Test("Every command that only reads takes --max-age, and says the age first")
  func everyRead() async throws {
    let call = try await shift.call(at: "england/X26", "--number", "9434765919", "--new")
    let patient = try #require(try await shift.json("patient", "find", "9434765919")["patients"]?[0]?["patient"]).id()
    let lines = [
      "patient list \(patient) medicines", "allergy list \(patient)", "patient accesses \(patient)",
      "encounter show \(call)", "encounter list --open england/X26", "patient find 9434765919",
      "patient match --given A --family B --gender male", "dispatch list england/RX6", "dispatch queues",
      "dispatch units england/RX6", "dispatch where england/RX6 A1", "callback list england/X26",
      "appointment search 2000777 --nation wales", "prescription list FQ111", "prescription status 1 --form paper",
      "outbox list --nation wales", "appointment list 2000777 --nation wales", "encounter safety \(call)",
      "prescription safety \(try await shift.item(for: call))",
    ].map { $0.split(separator: " ").map(String.init) }
    let reading = DeskGroup.all.filter { !["encounters", "archive"].contains($0.name) }.flatMap { group in
      group.commands.filter { !$0.spec.options.contains { $0.name == "--request-id" } }.map { [group.name, $0.name] }
    }
    #expect(
      Set(reading).subtracting(lines.map { Array($0.prefix(2)) })
        == Set(["release", "hold", "holds", "erase"].map { ["patient", $0] })
        .union([["outbox", "letters"], ["encounter", "report"]]))
    for words in lines {
      let recorder = Recorder()
      _ = try await shift.run(words + ["--max-age", "1h"], recorder)
      #expect(recorder.output.hasPrefix("Last known state of memory, at most "), "\(words)")
      #expect(try await shift.json(words: words + ["--max-age", "1h"]).members?.first?.name == "age_ms", "\(words)")
    }
  }
}
