import QuartetJSON
import Testing

@Suite("Commands record their reads")
struct AccessCommandTests {
  private let shift = Shift()

  @Test("A page about a patient counts for that patient, and a list for everybody")
  func recording() async throws {
    let call = try await shift.call(at: "england/X26", "--number", "9434765919", "--new")
    let found = try await shift.json("patient", "find", "9434765919", "--purpose", "find", "--user", "ada")
    let patient = try #require(found["patients"]?[0]?["patient"]).id()
    _ = try await shift.json("encounter", "show", call, "--purpose", "show")
    _ = try await shift.json("allergy", "list", patient, "--purpose", "\u{1B}[2J")
    _ = try await shift.json("dispatch", "list", "england/RX6", "--purpose", "queue")
    _ = try await shift.json("dispatch", "list", "england/RX6")

    let listed = try await shift.json("patient", "accesses", patient)["accesses"]?.array ?? []
    #expect(Set(listed.compactMap { $0["purpose"]?.string }) == ["find", "show", "\u{1B}[2J"])
    #expect(listed.contains { $0["user"] == "ada" } && listed.contains { $0["operation"] == "openEncounter" })
    #expect(try await !shift.text("patient", "accesses", patient).contains("\u{1B}"))
    #expect(try await shift.json("patient", "accesses", patient, "--limit", "1")["more"] == true)
    #expect(
      try await shift.json("patient", "accesses", "everybody")["accesses"]?.array?.map { $0["purpose"] } == ["queue"])
  }
}
