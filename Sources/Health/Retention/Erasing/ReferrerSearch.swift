import QuartetBase
import QuartetEncounters
import QuartetJSON
import QuartetModel

extension RetentionClient {
  /// Finds the resources outside the plan that refer to one in it, and so the places and attachments that must stay.
  /// This reads every resource in the cluster, because no index leads from a resource to its referrers.
  func findReferrers(for plan: inout ErasurePlan, in storage: ArchiveStorage, progress: (String) -> Void) async throws {
    try await collectRecord(into: &plan)
    let own: Set<ResourceAddress> = Set(plan.resources + plan.archivedResources)
    guard !own.isEmpty else { return }
    let byName: [String: [ResourceAddress]] = Dictionary(grouping: own, by: \.description)
    let shareable: Set<ResourceAddress> = Set(plan.resources.filter(\.isShareable))

    func targets(of referrer: ResourceAddress, _ json: JSONValue?) async throws -> Set<ResourceAddress> {
      guard !own.contains(referrer), let json else { return [] }
      var found: Set<ResourceAddress> = []
      for target in json.linkTargets.flatMap({ byName["\($0.type)/\($0.id)"] ?? [] })
      where try await nations(meaning: target).contains(referrer.nation) {
        found.insert(target)
      }
      return found
    }

    var count: Int = 0
    for nation in Nation.allCases {
      try await scan(KeyRange(prefix: Key("r/")), of: nation) { rows in
        for row in rows {
          guard let referrer = ResourceAddress(endOf: row.key, in: nation) else { continue }
          let found: Set<ResourceAddress> = try await targets(of: referrer, row.json)
          plan.usedByOthers.formUnion(found.intersection(shareable))
          if !found.isSubset(of: shareable) { plan.referrers.append(referrer) }
        }
        count += rows.count
        progress("searching for resources that refer to the patient's: \(count)")
      }
    }

    guard !shareable.isEmpty else { return }
    let hashes: Set<UInt64> = Set(shareable.map { ArchiveFileMetadata.hash(ofSubject: "\($0)", secrets) })
    try await storage.forEachName(including: []) { name, copies in
      progress(
        "searching for archived calls that use the patient's places and attachments: \(ArchiveFile.day(of: name))")
      guard copies.contains(where: { !hashes.isDisjoint(with: (try? storage.label(of: $0))?.subjects ?? []) }) else {
        return
      }
      for resource in try storage.read(name).calls.values.flatMap(\.resources) {
        plan.usedByOthers.formUnion(try await targets(of: resource.address, resource.json).intersection(shareable))
      }
    }
  }
}
