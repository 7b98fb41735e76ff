import QuartetBase
import QuartetEncounters
import QuartetModel
import QuartetRestore

extension RestoredStates {
  /// Says why services could not work on these states with a key file.
  ///
  /// - Parameter readsAllRows: otherwise only the fingerprints are checked, which tell the newest data key.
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
