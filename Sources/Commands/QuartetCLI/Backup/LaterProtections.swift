import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetRestore
import QuartetRetention

/// The restrictions, erasures and legal holds from after a restore's recovery point, which the restore keeps in force.
final class LaterProtections {
  /// The patients who were restricted at any later time. A lifted restriction counts, because a thief may have lifted it.
  private var restricted: Set<ResourceAddress> = []
  /// The patients who were erased, by the key of the erasure's request record. A reverted erasure is not among them.
  private var erasures: [Key: ResourceAddress] = [:]
  /// The rows of the legal holds that were placed. A released one is kept too, for the same reason.
  private var holds: [Key: Value] = [:]
  /// A sentence for each protection that was added to the restored state.
  private(set) var notes: [String] = []
  private let keys: IndexKeys

  init(keys: IndexKeys) { self.keys = keys }

  var erased: [ResourceAddress] { Set(erasures.values).sorted() }

  func add(systemRows rows: [StateRow]) {
    for row in rows where LegalHoldStore.patient(heldBy: row.key) != nil {
      holds[row.key] = row.value ?? holds[row.key]
    }
  }

  /// - Parameter rows: the decrypted rows of one revision, which `operation` wrote.
  func add(_ rows: [StateRow], of operation: UndoneOperation?, in nation: Nation) {
    for row in rows where row.value == nil { erasures[row.key] = nil }
    for id in rows.compactMap(RestoredRestriction.patient) {
      restricted.insert(ResourceAddress(R4.Patient.type, id, in: nation))
    }
    guard let operation, let id = operation.erased?.split(separator: "/").last.flatMap({ ResourceID(String($0)) })
    else {
      return
    }
    erasures[Keys.request(operation.request)] = ResourceAddress(R4.Patient.type, id, in: nation)
  }

  /// Returns the rows that the restored state of a keyspace lacks, with one array for each revision.
  func rows(for keyspace: String, stored: RestoreJob.RowReader) throws -> [[(key: Key, value: Value)]] {
    guard let nation = Nation(keyspace) else {
      let missing = try holds.filter { try stored($0.key) == nil }.sorted { $0.key < $1.key }
      notes += missing.compactMap { LegalHoldStore.patient(heldBy: $0.key) }.map { "the later hold on \($0) is kept" }
      return missing.map { [$0] }
    }
    return try restricted.union(erasures.values).filter { $0.nation == nation }.sorted().compactMap { patient in
      let rows = try RestoredRestriction(of: patient.id, in: nation, keys: keys).rows(at: Clock.wall(), stored: stored)
      guard !rows.isEmpty else { return nil }
      if restricted.contains(patient) { notes.append("the later restriction of \(patient) is kept") }
      return rows
    }
  }
}
