import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetTestSupport
import QuartetTesting
import Testing

@testable import QuartetCLI
@testable import QuartetServe
@testable import QuartetServerSupport

/// Three clusters get the same requests, each through one interface.
@Suite("Every operation gives the same result or refusal through Swift, FHIR and the command line")
struct OperationParityTests {
  private enum Answer: Equatable {
    case done(warnings: Set<String>)
    case refused(code: String)
  }

  private static let stepsPerWalk = 40
  private static let areas = [
    ["Patient"], ["Encounter", "Patient"], ["Task"], ["Task"], ["Task"], ["Task", "Encounter"], ["Slot"],
    ["MedicationRequest", "Communication"],
  ]

  @Test("Seeded walks through all operations")
  func walks() async throws {
    var succeeded: Set<String> = []
    for seed in ChosenSeeds.or(1...36) { succeeded.formUnion(try await walk(seed)) }
    guard !ChosenSeeds.exist else { return }
    #expect(Set(FHIROperation.all.map(\.name)).subtracting(succeeded) == [])
  }

  /// - Returns: the operations that succeeded.
  private func walk(_ seed: UInt64) async throws -> Set<String> {
    let (swift, fhir, command) = (Shelf(), Shelf(), Shelf())
    let start = Instant.now.adding(seconds: -86_400)
    var walk = OperationWalk(seed: seed, end: start.adding(seconds: 43_200))
    var succeeded: Set<String> = []
    var order: [String] = []
    for number in 1...Self.stepsPerWalk {
      let step = try walk.next(in: Self.areas[Int(seed % UInt64(Self.areas.count))])
      // Each step has new clients and a later cluster time, so that the order of events never depends on the real clock.
      let now = WallTime(milliseconds: start.adding(seconds: Int64(number) * 600).milliseconds)
      for nation in swift.nations + fhir.nations + command.nations { nation.tellTime { now } }
      let caller = try FHIRCaller.with(role: "records", on: Shift(fhir.nations).store.context)
      let id = Identifier(high: seed + 1, low: UInt64(number))
      let context = "seed \(seed), step \(number), \(step.name)"
      let expected = await perform(step.work, id, on: swift)
      if case .done = expected { succeeded.insert(step.name) }
      let answers = [
        ("FHIR", try await call(step, id, as: caller), fhir),
        ("the command", try await run(step, id, on: command), command),
      ]
      let resources = try Self.resources(in: swift)
      for (interface, answer, shelf) in answers {
        let differences = Self.differences(resources, try Self.resources(in: shelf))
        guard answer == expected, differences.isEmpty else {
          Issue.record("\(context): Swift gives \(expected), and \(interface) \(answer). \(differences)")
          return succeeded
        }
      }
      order += resources.keys.filter { !order.contains($0) }.sorted()
      walk.stored = Dictionary(grouping: order.compactMap { resources[$0] }) { $0["resourceType"]!.string! }
    }
    return succeeded
  }

  private func perform(_ work: some EncounterOperation, _ id: Identifier, on shelf: Shelf) async -> Answer {
    let agent = Agent(user: OperationWalk.user, role: "records", organisation: "", software: OperationWalk.user)
    do {
      let performed = try await Shift(shelf.nations).store.perform(
        work, as: Request(id, by: agent, at: .now, deadline: .seconds(600)))
      return .done(warnings: Set(performed.warnings.map(\.code.name)))
    } catch { return .refused(code: error.code.name) }
  }

  private func call(_ step: OperationStep, _ id: Identifier, as caller: FHIRCaller) async throws -> Answer {
    let answer = try await caller.call("\(step.path)/$\(step.name)", step.values, as: id)
    // FHIR has a code of its own for a missing version.
    if answer.verdict.hasSuffix("no-version") { return .refused(code: "invalid") }
    guard answer.status == 200 else { return .refused(code: String(answer.verdict.dropFirst(4))) }
    return .done(warnings: Set(answer.values("warning").compactMap { $0["code"]?.string }))
  }

  private func run(_ step: OperationStep, _ id: Identifier, on shelf: Shelf) async throws -> Answer {
    guard let given = step.words else { return await perform(step.work, id, on: shelf) }
    let folder = try TemporaryDirectory()
    let words = try given.map { $0 == "FILE" ? try folder.file("given.json", step.file!.text()) : $0 }
    do {
      let output = try await Shift(shelf.nations).json(
        words: words + ["--request-id", id.hex, "--user", OperationWalk.user])
      return .done(warnings: Set(output.elements("warnings").compactMap { $0["code"]?.string }))
    } catch { return .refused(code: CommandFailure(error).code) }
  }

  private static func resources(in shelf: Shelf) throws -> [String: JSONValue] {
    let rows = shelf.rows.joined().filter { $0.key.bytes.starts(with: "r/".utf8) }
    return Dictionary(uniqueKeysWithValues: try rows.map { ("\($0.key)", try JSONValue(parsing: $0.value!.bytes)) })
  }

  /// Compares the resources without the times of the present, which each client reads for itself.
  private static func differences(_ expected: [String: JSONValue], _ found: [String: JSONValue]) -> [String] {
    func timeless(_ json: JSONValue?) -> String {
      (json?.withSortedMembers.text() ?? "none").replacing(/20[0-8]\d-\d\d-\d\dT[\d:.]+Z/, with: "TIME")
    }
    return Set(expected.keys).union(found.keys).sorted().compactMap { key in
      guard expected[key] != found[key], timeless(expected[key]) != timeless(found[key]) else { return nil }
      return "\(timeless(expected[key])) is \(timeless(found[key]))"
    }
  }
}
