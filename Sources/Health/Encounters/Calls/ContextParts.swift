import QuartetBase
import QuartetJSON

extension JSONValue {
  /// These name their encounter in `context`. The index of a call's parts lacks them, so they do not follow the call.
  fileprivate static let typesWithContext: [String] = [
    "DocumentReference", "MedicationStatement", "MedicationAdministration", "ChargeItem",
  ]

  var contextEncounters: [ResourceID] {
    guard Self.typesWithContext.contains(resourceType ?? ""), let context = self["context"] else { return [] }
    return ([context] + context.elements("encounter")).compactMap { $0.referenced(R4.Encounter.type) }
  }
}

extension EncounterStore {
  /// Returns a patient's resources that have the encounter as their context, or that the caller may not read to tell.
  func contextParts(of encounter: ResourceID, filedUnder patient: ResourceID, _ clock: Deadline)
    async throws(EncounterError) -> [String]
  {
    var parts: [String] = []
    for nation in Set([encounter.home, patient.home].compactMap(\.self)) {
      for type in JSONValue.typesWithContext {
        var ids: [ResourceID] = []
        try await scan(KeyRange(prefix: Key("\(Keys.filing(patient))\(type)/")), of: nation, clock.rest) { row in
          if let name = row.key.resource(at: nation) { ids.append(name.id) }
        }
        guard !ids.isEmpty else { continue }
        let found: [ResourceID: JSONValue] = (try? await bodies(type, ids, near: nation, clock)) ?? [:]
        parts += ids.filter {
          found[$0].map { $0.contextEncounters.contains(encounter) && !$0.isEnteredInError } ?? true
        }
        .map { "\(type)/\($0)" }
      }
    }
    return parts.sorted()
  }
}
