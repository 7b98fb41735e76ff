import QuartetWire

package enum FeatureLevel {
  /// The level that all nodes can apply, if all run the same program.
  package static func common(to nodes: [NodeAnswer]) throws(OperatingError) -> UInt16 {
    let silent = nodes.filter { $0.status == nil }.map(\.file.name)
    guard silent.isEmpty else {
      throw .refused("no answer from \(WriteProblem.list(silent)): start, replace or remove, then repeat")
    }
    let highest = nodes.compactMap(\.status?.detail?.featureLevel).max() ?? 1
    let older = nodes.filter { $0.status?.detail?.featureLevel != highest }.map(\.file.name)
    guard older.isEmpty else { throw .refused("upgrade \(WriteProblem.list(older)) first") }
    return highest
  }
}
