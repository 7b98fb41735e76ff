import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetImport
import QuartetModel
import QuartetTesting
import Testing

@Suite("Imports and exports of an encrypted store")
struct EncryptedImportTests {
  private let shelf = Shelf()
  private let number = Person.ada.number

  private var input: TextInput {
    lines(
      "a", Person.ada.patient(number), allergy("a1", "nuts", of: "Patient/\(number)"),
      encounter("e1", of: "Patient/\(number)"))
  }

  private var keys: [String] { shelf.nations.flatMap(\.rows).map { String(decoding: $0.key.bytes, as: UTF8.self) } }
  private var resourceKeys: [String] { keys.filter { $0.hasPrefix("r/") || $0.hasPrefix("h/") } }

  @Test(
    "No key gives away a number that a source uses as an id", arguments: [[], ["supplier"], ["https://a.example/fhir"]])
  func numberAsID(sources: [String]) async throws {
    _ = try await shelf.store.context.allowingEachRead(.seconds(60)).encrypt()
    #expect(try await shelf.take(input, from: sources).isAllIn)
    let stored = resourceKeys
    let guess = ResourceID(home: .england, SourceID(source: sources.first ?? "", type: "Patient", id: number))
    #expect(stored.count == 3 && !keys.contains { $0.contains(number) || $0.contains(guess.text) })
    #expect(try await shelf.take(input, from: sources).isAllIn && resourceKeys == stored)
    #expect(try await shelf.take(lines("b", allergy("a2", "bees", of: "Patient/\(number)")), from: sources).isAllIn)
    let patient = try await shelf.store.find("Patient", called: number)
    #expect(try await shelf.store.record(of: patient, only: "AllergyIntolerance").resources.count == 2)
    #expect(try await shelf.store.check().faults.isEmpty)
  }

  @Test(
    "An import from before the switch stores nothing twice, and the checker notes its id",
    arguments: [[], ["supplier"]])
  func repeated(sources: [String]) async throws {
    try await shelf.take(input, from: sources)
    let stored = resourceKeys
    _ = try await shelf.store.context.allowingEachRead(.seconds(60)).encrypt()
    #expect(try await shelf.take(input, from: sources).isAllIn && resourceKeys == stored)
    #expect(try await shelf.store.check().faults.map(\.isNote) == (sources.isEmpty ? [true] : []))
  }

  @Test("An export refuses encrypted values, and writes those of the opened keyspace")
  func export() async throws {
    _ = try await shelf.store.context.allowingEachRead(.seconds(60)).encrypt()
    try await shelf.take(input)
    let raw = Exporter<MemoryKeyspace>(selection: .init(), timeout: .seconds(60), write: { _ in })
    await #expect(throws: EncounterError.self) { try await raw.export(shelf.nations[0], asOf: .zero) }
    var text = ""
    let opened = Exporter<EncryptedKeyspace>(
      selection: .init(), timeout: .seconds(60), write: { text += String(decoding: $0, as: UTF8.self) })
    #expect(
      try await opened.export(shelf.store.store(of: .england), asOf: .zero).count == 3 && text.contains("Mockley"))
  }
}
