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
}
