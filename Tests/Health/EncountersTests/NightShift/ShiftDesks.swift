import QuartetBase
import QuartetEncounters
import QuartetRights
import QuartetTesting

@testable import QuartetGateway

/// One cluster, with an `EncounterStore` for each built-in role. The stores are reused, so their caches go stale as in
/// production.
struct ShiftDesks {
  enum Role: String, CaseIterable {
    case callHandling = "call-handling"
    case dispatch, booking, prescribing, records, auditor
  }

  static let nations: [Nation] = [.england, .wales]

  let ward: Ward
  private var stores: [Role: EncounterStore<CallersKeyspace>] = [:]

  init(_ ward: Ward = Ward()) {
    self.ward = ward
    for role in Role.allCases {
      let caller = Caller(Principal("a/service/\(role.rawValue)")!)
      let rules = AccessRules(grants: ["\(caller.principal)": [role.rawValue]])
      stores[role] = EncounterStore(clock: { Ward.now }) {
        CallersKeyspace(store: ward.keyspace($0), caller: caller, rules: rules, noteRefusal: { _ in })
      }
    }
  }

  subscript(role: Role) -> EncounterStore<CallersKeyspace> { stores[role]! }

  static func trust(of nation: Nation) -> Service { nation == .england ? Ward.ambulance : Ward.welsh }
  static func neighbour(of nation: Nation) -> Nation { nation == .england ? .wales : .england }
}
