package import QuartetBase
package import QuartetModel
package import QuartetReplica
import QuartetSQLite

/// The rows, idempotency keys and compactions of the revisions in `(after, through]`, in order. Sessions are not
/// included.
package struct RowBatch: Sendable {
  package var after: Revision
  package var through: Revision
  package var rows: [StateRow] = []
  package var requests: [(id: Identifier, remembered: Remembered)] = []
  package var compactions: [Compaction] = []

  package init(after: Revision, through: Revision) {
    self.after = after
    self.through = through
  }

  /// The batch's approximate size in memory.
  package var byteCount: Int {
    rows.reduce(0) { $0 + 200 + $1.key.bytes.count + ($1.value?.bytes.count ?? 0) }
      + requests.reduce(0) { $0 + 100 + $1.remembered.result.count }
  }

  package mutating func append(_ next: RowBatch) {
    through = next.through
    rows += next.rows
    requests += next.requests
    compactions += next.compactions
  }

  /// Returns the part of the batch with revisions in `(start, end]`.
  package func part(after start: Revision, through end: Revision) -> RowBatch {
    guard start > after || end < through else { return self }
    var part = RowBatch(after: max(after, start), through: min(through, end))
    part.rows = rows.filter { $0.revision > start && $0.revision <= end }
    part.requests = requests.filter { $0.remembered.revision > start && $0.remembered.revision <= end }
    part.compactions = compactions.filter { $0.revision > start && $0.revision <= end }
    return part
  }
}

/// The data read from a state file for a backup, in one read transaction.
package struct RowExport {
  /// The id and checksum of the newest row at or before a revision. Different fingerprints reveal divergent histories.
  package struct RowFingerprint: Hashable, Sendable {
    package var id = RowID(rawValue: 0)
    package var checksum: UInt64 = 0

    package init() {}

    package init(_ row: StateRow) {
      var sum = Checksum(seed: 0)
      sum.update(row)
      id = row.id
      checksum = sum.value
    }
  }

  package var batch: RowBatch
  package var header: StateHeader
  /// The last row that compaction has processed. No later row has been deleted.
  package var swept: RowID
  /// The row fingerprints at the two ends of the batch.
  package var start: RowFingerprint
  package var end: RowFingerprint
}

/// A reader of a state that can be backed up.
package protocol RowExporter: StateReader {
  /// Returns as many whole revisions after `revision` as fit in a short transaction. The batch is empty if there are
  /// none.
  func export(after revision: Revision) throws(ReadError) -> RowExport
}

extension SQLiteStateReader: RowExporter {
  func export(after revision: Revision) throws(ReadError) -> RowExport {
    try slice("rows for a backup", .long) { (header) throws(SQLiteError) in
      var batch = RowBatch(after: revision, through: max(header.revision, revision))
      batch.requests = try requests(after: revision)
      if batch.requests.count == Slice.rowsMax, let last = batch.requests.last {
        batch.through = last.remembered.revision
      }
      var bytes = 0
      try rows.rows(after: RowID(lastOf: revision), limit: .max) { (id, _, row) throws(SQLiteError) in
        guard let row else { throw .damaged }
        if batch.rows.count >= Slice.rowsMax || bytes >= Slice.bytesMax / 2, let last = batch.rows.last {
          batch.through = last.revision
        }
        guard id.revision <= batch.through else { return false }
        batch.rows.append(row)
        bytes += row.value?.bytes.count ?? 0
        return true
      }
      let through = batch.through
      batch.requests.removeAll { $0.remembered.revision > through }
      batch.compactions = try rows.stamps.compactions(after: revision, through: through)
      return RowExport(
        batch: batch, header: header, swept: try meta.swept(), start: try anchor(at: revision),
        end: try anchor(at: through))
    }
  }

  private func anchor(at revision: Revision) throws(SQLiteError) -> RowExport.RowFingerprint {
    let newest = try connection.prepare("SELECT id FROM rows WHERE id <= ?1 ORDER BY id DESC LIMIT 1")
    try newest.bind(1, RowID(lastOf: revision).rawValue)
    guard try newest.step() else { return RowExport.RowFingerprint() }
    return RowExport.RowFingerprint(try rows.row(RowID(rawValue: newest.int64(0))))
  }

  /// Returns the idempotency keys stored after `revision`. SQLite gives each new row the highest rowid, so the table is
  /// in revision order and can be binary-searched.
  private func requests(after revision: Revision) throws(SQLiteError) -> [(id: Identifier, remembered: Remembered)] {
    let select = try connection.prepare(
      "SELECT rowid, request, until, content, seal FROM requests WHERE rowid > ?1 ORDER BY rowid")
    func next() throws(SQLiteError) -> (number: Int64, id: Identifier, remembered: Remembered)? {
      guard try select.step() else { return nil }
      guard let id = Identifier(bytes: select.bytes(1)) else { throw .damaged }
      let content = select.bytes(3)
      let seal = RequestTable.seal(id, select.int64(2), content)
      return (select.int64(0), id, try Remembered(sealed: content, select.int64(4), seal))
    }
    var (low, high) = (Int64(0), Int64(1) << 48)
    while low < high {
      let middle = (low + high) / 2
      try select.bind(1, middle)
      if let found = try next(), found.remembered.revision <= revision { low = found.number } else { high = middle }
      select.reset()
    }
    try select.bind(1, low)
    var found: [(id: Identifier, remembered: Remembered)] = []
    while found.count < Slice.rowsMax, let request = try next() { found.append((request.id, request.remembered)) }
    return found
  }
}

extension Checksum {
  /// Hashes fields of a row that are identical on every replica. The row's stored checksum is unsuitable, because it
  /// covers a writer number that is local to the file.
  mutating func update(_ row: StateRow) {
    update(UInt64(bitPattern: row.id.rawValue))
    update(row.key.bytes)
    update(row.value?.digest ?? .zero)
    update(UInt64(bitPattern: row.stamp?.time.milliseconds ?? 0))
  }
}
