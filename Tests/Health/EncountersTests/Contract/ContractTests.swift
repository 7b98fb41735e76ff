import QuartetSystem
import QuartetTestSupport
import Testing

@Suite("The clinical contract holds after every step of a shift")
struct ContractTests {
  private static let length = 60

  /// The names of the public operations, from the sources.
  private func publicOperations(under path: String) throws -> [String] {
    if LocalFiles.isDirectory(path) {
      return try LocalFiles.names(in: path).flatMap { try publicOperations(under: "\(path)/\($0)") }
    }
    guard path.hasSuffix(".swift") else { return [] }
    return try LocalFiles.text(of: path).split(separator: "\n")
      .filter { $0.replacing(": String", with: "").contains("public static let name = \"") }
      .map { String($0.split(separator: "\"")[1]) }
  }

  /// Plays moves in a fixed order. Each seed gives them other targets and arguments.
  private func play(_ kinds: [ContractMove.Kind], seeds: ClosedRange<UInt64>) async throws {
    for seed in seeds {
      let moves = zip(kinds, (seed * 100)...).map { ContractMove(kind: $0, seed: $1) }
      do { try await ContractShift().run(moves) } catch let violation as ContractShift.Violation {
        Issue.record("seed \(seed): \(violation)")
      }
    }
  }

  /// Random shifts seldom make these moves within ten minutes.
  @Test("The properties hold when a callback is completed by mistake, and its call is reopened")
  func mistakenCompletion() async throws {
    try await play(
      [.openCall, .requestCallback, .amend, .completeCallback, .close, .reopen, .requestCallback], seeds: 1...4)
  }

  /// Random shifts seldom dispense an item again after one pharmacy's part supply and another's supply from paper.
  @Test("The properties hold when two pharmacies dispense one item again and again")
  func repeatedDispenses() async throws {
    try await play([.openCall, .prescribe] + Array(repeating: .dispense, count: 5), seeds: 1...20)
  }

  @Test("A failed read leaves an answer the same, makes it an error, or is named in it")
  func failedReads() async throws {
    var trials = 0
    for seed in ChosenSeeds.or(1...3) {
      let shift = ContractShift()
      shift.failedReads = FailedReads(seed: seed)
      do { try await shift.run(ContractMove.shift(seed: seed, length: 30)) } catch let fault as ContractShift.Violation
      {
        Issue.record("seed \(seed): \(fault)")
      }
      trials += shift.failedReads?.trials ?? 0
    }
    #expect(trials > 0)
  }

  @Test("The properties hold, and the shifts carry out every public operation")
  func properties() async throws {
    var performed: Set<String> = []
    for seed in ChosenSeeds.or(1...20) {
      let (shift, moves) = (ContractShift(), ContractMove.shift(seed: seed, length: Self.length))
      do { try await shift.run(moves) } catch let first as ContractShift.Violation {
        let (log, violation) = await ContractShift.shrink(moves, failing: first)
        Issue.record("seed \(seed): \(violation)\n\(log.joined(separator: "\n"))")
        return
      }
      performed.formUnion(shift.performed)
    }
    guard !ChosenSeeds.exist else { return }
    let operations = try publicOperations(under: ProjectFiles.root + "/Sources/Health/Encounters")
    #expect(operations.count > 40)
    #expect(operations.filter { !performed.contains($0) } == [], "give these operations a move")
  }
}
