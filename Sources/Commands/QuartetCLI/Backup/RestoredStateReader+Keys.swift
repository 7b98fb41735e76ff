import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetRestore

extension RestoredStateReader {
  /// Checks the key file against the restored data, and returns a message for each mismatch that would stop services.
  /// - Parameter readsAllRows: if true, scans all rows to check every data key in use. If false, checks only each
  ///   nation's key fingerprint, which identifies the newest data key.
  func misfits(of file: IndexKeyFile, readsAllRows: Bool) throws -> [String] {
    guard let path = file.path else { return [] }
    var misfits: [String] = []
    for nation in Nation.allCases {
      var rows = readsAllRows ? try rowsByDataKey(in: "\(nation)") : []
      if let seal = try value(of: IndexKeys.sealKey, in: "\(nation)") { rows.append((IndexKeys.sealKey, seal)) }
      let reasons = Set(rows.compactMap { file.keys.misfit(with: $0.value, at: $0.key, of: nation) })
      misfits += reasons.sorted().map { "the key file '\(path)' \($0): find the file that the services used" }
    }
    return misfits
  }

  /// Returns a message for each retired data key that the file lacks, although the repository can restore to a time when
  /// that key was in use.
  func missingRetiredKeys(of file: IndexKeyFile, _ repository: BackupRepository) throws -> [String] {
    guard let path = file.path else { return [] }
    var missing: Set<String> = []
    for nation in Nation.allCases {
      let oldest: Revision = repository.oldestRevision(of: "\(nation)")
      for row in try rows(in: Keys.retiredKeys, of: "\(nation)") where row.createRevision > oldest {
        missing.formUnion([file.keys.missingKey(retiredBy: row, in: nation)].compactMap(\.self))
      }
    }
    return missing.sorted().map {
      "the key file '\(path)' lacks the retired data key \($0), which earlier recovery points need: use all-keys.json"
    }
  }
}
