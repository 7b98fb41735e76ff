import QuartetBase
import QuartetJSON
import QuartetRights
import QuartetTesting
import Testing

@testable import QuartetEncounters
@testable import QuartetGateway

extension Ward {
  @discardableResult
  func perform<Work: EncounterOperation>(_ work: Work, role: String) async throws -> Performed<Work.Result> {
    try await desk(role: role).perform(work, as: request())
  }

  func desk(role: String) throws -> EncounterStore<CallersKeyspace> {
    let caller = Caller(try #require(Principal("a/service/\(role)")))
    let rules = AccessRules(grants: ["\(caller.principal)": [role]])
    return EncounterStore(clock: { Ward.now }) {
      CallersKeyspace(store: keyspace($0), caller: caller, rules: rules, noteRefusal: { _ in })
    }
  }

  /// An allergy to the medicine that ``item`` prescribes.
  static let allergy = R4.AllergyIntolerance(
    to: Coding(system: "https://dmd.nhs.uk", code: "322236009"), text: "paracetamol")

  func allergyCount(of patient: ResourceID) async throws -> Int {
    try await store.record(of: patient, only: "AllergyIntolerance", timeout: .seconds(600)).allergies.count
  }

  func owner(_ name: VersionedID) async throws -> ResourceID? { PatientReference(in: try await body(name))?.record }
}

extension Performed {
  func named(by code: EncounterWarning.Code) -> [String] { warnings.filter { $0.code == code }.flatMap(\.about) }
}
