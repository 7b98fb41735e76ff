import QuartetBase
import QuartetEncounters

/// The result of comparing the calls in one archive file with the cluster.
struct ContentCheck {
  /// The calls whose stub names this file.
  private(set) var archived: [ResourceAddress] = []
  /// The calls that are in the cluster, but lack resources in another nation. A restore or revert causes this if it
  /// takes the call's nation back to before the archiving, while the resources in the other nation stay deleted.
  private(set) var incomplete: [ResourceAddress] = []
  /// The erased patients of whom the file still has a call.
  private(set) var erased: Set<ResourceAddress> = []

  init(_ contents: ArchiveContents, named name: String, in cluster: RetentionClient) async throws {
    let current: RowSet = try await cluster.read(resources: Array(contents.calls.keys))
    for (address, rows) in contents.calls.sorted(by: { $0.key < $1.key }) {
      guard let call = current.resource(address) else {
        for patient in rows.patients where try await cluster.isErased(patient) { erased.insert(patient) }
        continue
      }
      if call.archiveFile == name { archived.append(address) }
      guard call.archiveFile == nil else { continue }
      let abroad: [ResourceAddress] = rows.addresses.filter { $0.nation != address.nation && $0.type != R4.Slot.type }
      let found: RowSet = try await cluster.read(abroad.flatMap { [$0.head, cluster.tombstone(of: $0)] })
      if abroad.contains(where: { found[$0.head] == nil && found[cluster.tombstone(of: $0)] == nil }) {
        incomplete.append(address)
      }
    }
  }

  func erasureProblems(in file: ArchiveFile) -> [String] {
    erased.sorted().map { "'\(file.path)' still contains a call of \($0), who was erased: erase the patient again" }
  }

  func problems(in file: ArchiveFile) -> [String] {
    guard let example = incomplete.first else { return erasureProblems(in: file) }
    return erasureProblems(in: file) + [
      "\(incomplete.count) call(s) in the cluster, such as \(example), have resources in another nation that are only "
        + "in the archive: run 'quartet archive recall' with --file \(file.name)"
    ]
  }
}
