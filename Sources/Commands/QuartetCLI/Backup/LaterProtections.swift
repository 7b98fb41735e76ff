import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetNetwork
import QuartetRestore
import QuartetRetention

/// The restrictions, erasures and legal holds from after a restore's recovery point, which the restore keeps in force.
///
/// A protection also covers merged and related records. The restore undoes later merges and changes of details, so each
/// record that was covered through one of those gets the protection itself.
final class LaterProtections {
  /// The last restricted version of each patient. A lifted restriction counts, because a thief may have lifted it.
  private var restricted: [ResourceID: R4.Patient] = [:]
  /// The patients who were erased, by the key of the erasure's request record. A reverted erasure is not among them.
  private var erasures: [Key: ResourceID] = [:]
  /// The rows of the legal holds that were placed. A released one is kept too, because a thief may have released it.
  private var holds: [Key: Value] = [:]
  /// The patients with such a hold, and their last versions. `system` is read first, so the holds are known by then.
  private var held: Set<ResourceID> = []
  private var heldVersions: [ResourceID: R4.Patient] = [:]
  /// For each record, those that it was merged with.
  private var merges: [ResourceID: Set<ResourceID>] = [:]
  /// The erased records that the restored state lacks, because they were created after the recovery point.
  private var absent: Set<ResourceID> = []
  /// A sentence for each protection that was added to the restored state, and a warning if some may be missing.
  private(set) var notes: [String] = []
  private let keys: IndexKeys

  init(keys: IndexKeys) { self.keys = keys }

  var erased: [ResourceAddress] { addresses(withMerged(erasures.values).subtracting(absent)) }

  func add(systemRows rows: [StateRow]) {
    for row in rows {
      guard let patient = LegalHoldStore.patient(heldBy: row.key), let value = row.value else { continue }
      holds[row.key] = value
      held.insert(patient.id)
    }
  }

  /// - Parameter rows: the decrypted rows of one revision, which `operation` wrote.
  func add(_ rows: [StateRow], of operation: UndoneOperation?, in nation: Nation) {
    for row in rows where row.value == nil { erasures[row.key] = nil }
    for (id, patient) in rows.compactMap({ RestoredPatients.version(in: $0, of: nation) }) {
      if patient.alerts.contains(.restricted) { restricted[id] = patient }
      if held.contains(id) { heldVersions[id] = patient }
      guard let link = patient.replacedBy, let survivor = link.home == nil ? ResourceID(link.text, at: nation) : link
      else { continue }
      merges[id, default: []].insert(survivor)
      merges[survivor, default: []].insert(id)
    }
    guard let operation, let name = operation.erased?.split(separator: "/").last else { return }
    erasures[Keys.request(operation.request)] = ResourceID(String(name), at: nation)
  }

  /// Returns the revisions that the restored states lack.
  func rows(stored: RestoreJob.RowReader) throws -> [(keyspace: String, rows: RestoreJob.Rows)] {
    guard let now = Instant(milliseconds: Clock.wall().milliseconds) else { return [] }
    return try withoutActuallyEscaping(stored) { stored in
      let patients = RestoredPatients(keys: keys, at: now) { try stored("\($0)", $1) }
      absent = try withMerged(erasures.values).filter { try !patients.contains($0) }
      let needsKeys: Bool = !restricted.isEmpty || !heldVersions.isEmpty
      if needsKeys, try !keysFit(stored) {
        notes.append(
          "the later restrictions and holds may miss records, because the key file is missing or does not fit: "
            + "restore again with --index-keys all-keys.json")
      }
      return try restrictions(in: patients) + holds(besides: stored(Self.system, LegalHoldStore.range), in: patients)
    }
  }

  private static let system: String = "system"

  /// Returns true if the keys match each nation's key fingerprint. Related records are found through the index keys, so
  /// other keys find none, even in a cluster that is not encrypted.
  private func keysFit(_ stored: RestoreJob.RowReader) throws -> Bool {
    for nation in Nation.allCases {
      guard let seal = try stored("\(nation)", KeyRange(only: IndexKeys.sealKey)).first?.value else { continue }
      if keys.misfit(with: seal, at: IndexKeys.sealKey, of: nation) != nil { return false }
    }
    return true
  }

  private func restrictions(in patients: RestoredPatients) throws -> [(keyspace: String, rows: RestoreJob.Rows)] {
    let related: [ResourceID] = try restricted.flatMap { try patients.recordsRelated(onlyTo: $1, of: $0) }
    let covered: Set<ResourceID> = withMerged(restricted.keys + related)
    return try addresses(covered.union(withMerged(erasures.values))).compactMap { patient in
      let rows: RestoreJob.Rows = try patients.rows(restricting: patient.id)
      guard !rows.isEmpty else { return nil }
      if covered.contains(patient.id) { notes.append("the later restriction of \(patient) is kept") }
      return ("\(patient.nation)", rows)
    }
  }

  private func holds(besides stored: [KeyValue], in patients: RestoredPatients) throws
    -> [(keyspace: String, rows: RestoreJob.Rows)]
  {
    var all: [Key: Value] = holds
    for row in stored { all[row.key] = row.value }
    var missing: [Key: Value] = [:]
    for (key, value) in all {
      guard let id = LegalHoldStore.patient(heldBy: key)?.id else { continue }
      let related: Set<ResourceID> = try heldVersions[id].map { try patients.recordsRelated(onlyTo: $0, of: id) } ?? []
      for patient in addresses(try withMerged(related.union([id])).filter(patients.contains)) {
        missing[LegalHoldStore.key(of: key, on: patient)] = value
      }
    }
    for row in stored { missing[row.key] = nil }
    notes += Set(missing.keys.compactMap(LegalHoldStore.patient)).sorted().map { "the later hold on \($0) is kept" }
    return missing.sorted { $0.key < $1.key }.map { (Self.system, [$0]) }
  }

  private func withMerged(_ records: some Sequence<ResourceID>) -> Set<ResourceID> {
    var found: Set<ResourceID> = []
    var waiting: [ResourceID] = Array(records)
    while let id = waiting.popLast() {
      if found.insert(id).inserted { waiting += merges[id] ?? [] }
    }
    return found
  }

  private func addresses(_ records: Set<ResourceID>) -> [ResourceAddress] {
    records.compactMap { id in id.home.map { ResourceAddress(R4.Patient.type, id, in: $0) } }.sorted()
  }
}
