import QuartetBase
import QuartetModel
import QuartetWire

/// A permission that one part of a request requires: an access level on a key or key range.
struct RequiredPermission {
  enum Keys {
    case one(Key)
    case range(KeyRange)
  }

  let access: Right.Access
  let keys: Keys
  /// Whether the permission is required because the request may overwrite a write-once row.
  private(set) var isReplacement: Bool = false

  init(_ access: Right.Access, _ key: Key) {
    self.access = access
    keys = .one(key)
  }

  init(_ access: Right.Access, _ range: KeyRange) {
    self.access = access
    keys = .range(range)
  }

  /// Requires delete permission, because overwriting a write-once row does as much harm as deleting it.
  fileprivate init(replacing key: Key) {
    self.init(.delete, key)
    isReplacement = true
  }

  fileprivate init(_ operation: Operation) {
    switch operation {
    case .put(let key, _, _):
      self.init(.write, key)
    case .range(let query):
      self.init(.read, query.range)
    case .delete(let range, _):
      let isOneKey = range.end == range.start.successor
      self.init(isOneKey ? .delete : .deleteRanges, range)
    }
  }
}

extension AccessRules.Act {
  /// Calls `visit` for each permission that the action requires. Both branches of a transaction are included, whichever
  /// will run.
  func forEachRequiredPermission(restoreRevisions: ClosedRange<Revision>?, _ visit: (RequiredPermission) -> Void) {
    switch self {
    case .read(.range(let query)):
      visit(RequiredPermission(.read, query.range))
    case .read(.history(let key, _, _)):
      visit(RequiredPermission(.read, key))
    case .read(.rows(let keys, _)):
      for key in keys { visit(RequiredPermission(.read, key)) }
    case .write(.transaction(let transaction)):
      for operation in [transaction.success, transaction.failure].joined() {
        visit(RequiredPermission(operation))
        if let resource = operation.listedResource { visit(RequiredPermission(.write, resource)) }
      }
      for compare in transaction.compares { visit(RequiredPermission(.read, compare.key)) }
      for key in transaction.replacedWriteOnceKeys(restoreRevisions: restoreRevisions) {
        visit(RequiredPermission(replacing: key))
      }
      // Attaching a lease requires delete permission, because the key is deleted when the lease ends.
      for key in transaction.leases.keys { visit(RequiredPermission(.delete, key)) }
    case .see(.applied(_, _, _, let bytes)):
      guard case .transaction(let result)? = try? CommandResult(bytes: bytes) else { return }
      for row in result.responses.flatMap(\.rows) { visit(RequiredPermission(.read, row.key)) }
    case .read(.outcome), .read(.sessionOutcome), .see(.notRemembered), .write, .seeStatus,
      .transferLeadership, .steer:
      break
    }
  }
}

extension OperationResult {
  fileprivate var rows: [KeyValue] {
    switch self {
    case .put(let previous?): [previous]
    case .put(nil): []
    case .delete(_, let previous): previous
    case .range(let result): result.items
    }
  }
}
