import QuartetBase

extension Evaluation.Cost {
  /// The work of one search in the index of keys. Work is measured in bytes: copying this many takes about as long.
  package static let lookupWork: Int = 256

  /// The work of a command with this cost, apart from its own bytes. Every command has one lookup for its session.
  /// Changing a row takes as long as two lookups, and sixteen keys can be visited in the time of one.
  package var work: Int { bytes + Self.lookupWork * (1 + lookups + 2 * changes) + Self.lookupWork * keys / 16 }
}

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

  /// Whether its answer may be left open, for the leader to complete.
  package var hasWideRead: Bool { hasOperation { $0.isWideRead } }

  /// Whether its answer may hold values, and so megabytes.
  package var returnsRows: Bool { hasOperation { $0.returnsRows } }

  /// Whether either branch has such an operation.
  @inline(__always)
  func hasOperation(where isWanted: (Operation) -> Bool) -> Bool {
    success.contains(where: isWanted) || failure.contains(where: isWanted)
  }

  /// Its ``Evaluation/Cost/work`` if each operation concerns one key, and no row is returned.
  package var plainWork: Int {
    var cost = Evaluation.Cost()
    cost.changes = max(success.count, failure.count)
    cost.lookups = compares.count + cost.changes
    return cost.work
  }

  /// An upper bound on its ``Evaluation/Cost/work``, from feature level 5 on.
  package var workBound: Int {
    func bound(of branch: [Operation]) -> Int {
      var cost: Evaluation.Cost = Self.costBound(of: branch)
      cost.lookups += compares.count + (leases.count > 1 ? Set(leases.values).count : leases.count) * LeaseState.keysMax
      switch leaseStep {
      case .revoke, .inspect: (cost.lookups, cost.changes) = (LeaseState.keysMax, LeaseState.keysMax)
      case .list: cost.keys = Limits.sessionsMax
      case .grant, .renew, .expire, nil: break
      }
      return cost.work
    }
    return failure.isEmpty ? bound(of: success) : max(bound(of: success), bound(of: failure))
  }

  private static func costBound(of branch: [Operation]) -> Evaluation.Cost {
    let valueBytes: Int = Limits.valueBytesMax
    var cost = Evaluation.Cost()
    var (counted, deleted): (Int, Int) = (0, 0)
    func fetch(_ rows: Int, valueBytes: Int) {
      cost.keys += rows
      cost.bytes += rows * (valueBytes + Limits.keyBytesMax + Evaluation.Cost.lookupWork)
    }
    for (earlierSteps, operation) in branch.enumerated() {
      let isWide: Bool = operation.isWide
      // Each earlier step can split a range into two further parts.
      cost.lookups += isWide ? 2 + 2 * earlierSteps : 1
      switch operation {
      case .put(_, _, let wantsPrevious):
        cost.changes += 1
        if wantsPrevious { fetch(1, valueBytes: valueBytes) }
      case .delete(_, let wantsPrevious):
        let rows: Int = isWide ? Limits.rangeDeleteKeysMax + 1 : 1
        deleted = min(deleted + rows, Limits.rangeDeleteKeysMax + 1)
        if wantsPrevious { fetch(rows, valueBytes: valueBytes) }
      case .range(let query):
        // The count that exceeds the limit is charged too, with at least a hundredth of the limit.
        if isWide { counted = Limits.countedKeysMax + Limits.countedKeysMax / 100 } else { cost.keys += 1 }
        let rows: Int = query.countOnly ? 0 : query.rowsWanted(of: isWide ? .max : 1)
        fetch(rows, valueBytes: query.keysOnly ? 0 : valueBytes)
      }
    }
    cost.keys += counted + deleted
    cost.changes += deleted
    // The row that makes the result too large is the last to be fetched.
    cost.bytes = min(cost.bytes, Limits.rangeBytesMax + Limits.keyBytesMax + Limits.valueBytesMax)
    return cost
  }
}
