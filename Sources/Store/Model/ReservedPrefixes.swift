import QuartetBase

/// The key prefixes that the encounters use in each nation's keyspace, and that other applications must avoid.
package enum ReservedPrefixes {
  /// The first parts of the keys that encounter operations write.
  package static let ofOperations: [String] = ["h", "hv", "ix", "meta", "ob", "q", "r", "rc", "rq", "u", "un", "v"]
  package static let encrypted: [String] = (ofOperations + ["quartet"]).map { "\($0)/" }
  package static let all: [String] = encrypted + ["quartet-retention/"]
  private static let keys: [Key] = all.map { Key($0) }

  private static func overlaps(_ range: KeyRange, _ prefix: Key) -> Bool {
    !range.isEmpty && (range.start.bytes.starts(with: prefix.bytes) || range.contains(prefix))
  }

  /// Returns a prefix under which the command may put or delete. Every write of a service passes here, so it allocates
  /// nothing.
  package static func first(writtenBy command: CommandBody) -> String? {
    guard case .transaction(let transaction) = command else { return nil }
    func place(in branch: [Operation]) -> Int? {
      for operation in branch {
        let found: Int? =
          switch operation {
          case .put(let key, _, _): keys.firstIndex { key.bytes.starts(with: $0.bytes) }
          case .delete(let range, _): keys.firstIndex { overlaps(range, $0) }
          case .range: nil
          }
        if found != nil { return found }
      }
      return nil
    }
    return (place(in: transaction.success) ?? place(in: transaction.failure)).map { all[$0] }
  }
}
