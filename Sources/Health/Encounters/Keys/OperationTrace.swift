import QuartetBase
package import QuartetModel

/// Tells the work of this library from other writes, by the rows of one revision.
package enum OperationTrace {
  /// Returns the request's id if the rows hold a new request record, and nil if no operation has written them.
  /// An operation puts its claims and markers in transactions of their own; those are named by their revision.
  package static func name(of rows: [StateRow]) -> String? {
    if let record = rows.first(where: { $0.version == 1 && Keys.requests.contains($0.key) }) {
      let id = String(decoding: record.key.bytes.dropFirst(Keys.requests.start.bytes.count), as: UTF8.self)
      // A record that the library cannot have written hides nothing.
      if let request = Identifier(id), Keys.request(request) == record.key { return id }
    }
    let beside = ["un/pid/", "un/rx/", "quartet/"].map { KeyRange(prefix: Key($0)) } + [KeyRange(only: Keys.indexKeys)]
    let isBeside = rows.allSatisfy { row in row.version == 1 && beside.contains { $0.contains(row.key) } }
    return isBeside ? rows.first?.revision.description : nil
  }
}
