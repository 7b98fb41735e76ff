import QuartetBase

extension Operation {
  /// Whether it reads a range of several keys.
  package var isWideRead: Bool { if case .range(let query) = self { query.range.onlyKey == nil } else { false } }

  fileprivate var isWide: Bool { if case .delete(let range, _) = self { range.onlyKey == nil } else { isWideRead } }

  fileprivate var returnsRows: Bool {
    switch self {
    case .put(_, _, let wantsPrevious), .delete(_, let wantsPrevious): wantsPrevious
    case .range: true
    }
  }
}

/// What can be told of a transaction's cost without the state.
extension Transaction {
  /// Whether it reads or deletes a range of several keys, and so may visit thousands.
  package var isWide: Bool { hasOperation { $0.isWide } }

  /// Whether its answer may hold values, and so megabytes.
  package var returnsRows: Bool { hasOperation { $0.returnsRows } }

  /// Whether either branch has such an operation.
  @inline(__always)
  func hasOperation(where isWanted: (Operation) -> Bool) -> Bool {
    success.contains(where: isWanted) || failure.contains(where: isWanted)
  }
}
