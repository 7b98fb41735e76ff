import QuartetBase
import QuartetEncounters
import QuartetIdentifiers
import QuartetJSON
import QuartetSystem
import QuartetTestSupport
import QuartetTesting
import Synchronization
import Testing

@testable import QuartetServe
@testable import QuartetServerSupport

@Suite("If any one read fails, a query fails, gives the same answer, or names a gap")
struct FailedReadTests {
  /// The public functions that are no queries: they change something, or only choose how other queries read.
  private static let others: Set<String> = [
    "perform", "merge", "rebook", "mutualAid", "settle", "settleHandOver", "settleHandOvers", "releaseClaim",
    "rebuildIndexes", "store", "despiteSilence", "lastKnown", "reportingDamage",
  ]

  @Test("Every public query and every FHIR route, on the records of seeded walks")
  func queries() async throws {
    var tried: Set<String> = []
    for seed in ChosenSeeds.or(1...2) {
      var trial = try await FailedReadTrial(seed: seed)
      try await trial.tryQueries()
      try await trial.tryRoutes()
      tried.formUnion(trial.tried)
    }
    guard !ChosenSeeds.exist else { return }
    let declared = try Self.publicFunctions(under: ProjectFiles.root + "/Sources/Health/Encounters")
    #expect(declared.count > 40)
    #expect(declared.subtracting(tried).subtracting(Self.others) == [], "give these queries a trial")
    let searches = FailedReadTrial.searchedTypes.flatMap { type in
      SearchDefinition.all(of: type).map { "\(type)?\($0.parameters[0].name)" }
    }
    #expect(Set(searches).subtracting(tried) == [], "give these searches a trial")
  }

  private static func publicFunctions(under path: String) throws -> Set<String> {
    if LocalFiles.isDirectory(path) {
      return Set(try LocalFiles.names(in: path).flatMap { try publicFunctions(under: "\(path)/\($0)") })
    }
    guard path.hasSuffix(".swift") else { return [] }
    let blocks = try LocalFiles.text(of: path).split(separator: "\n}\n").filter {
      $0.contains("extension EncounterStore {") || $0.contains("public struct EncounterStore<")
    }
    return Set(blocks.flatMap { $0.matches(of: /\n  public func (\w+)/).map { String($0.1) } })
  }
}
