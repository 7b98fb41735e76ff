package import QuartetBase
package import QuartetModel
package import QuartetReplica
package import QuartetWire

/// Fills one ``QuartetWire/ChangePage`` from a state's rows, which are shown to it in the order of their changes.
package struct ChangeGathering {
  private static let answerBytesMax = 256 << 10
  /// What a row adds to an answer besides its key and value, about.
  private static let rowBytes = 128

  private var query: ChangeQuery
  /// It is complete, but for its compactions, when ``take(_:_:_:row:previous:)`` has returned false or the rows have ended.
  package var page: ChangePage
  private var looked = 0
  private var bytesRead = 0
  private var bytesAnswered = 0

  /// - Throws: `compacted` unless the query takes that. Compaction also removes deletions, so a gap would not show.
  package init(_ query: ChangeQuery, _ header: StateHeader) throws(ReadError) {
    if !query.takesCompacted, let known = header.replacement(for: query.after) { throw .compacted(known) }
    self.query = query
    // What a compacted change replaced may be gone.
    if query.takesCompacted { self.query.wantsPrevious = false }
    let end = query.through == .zero ? header.revision : min(query.through, header.revision)
    page = ChangePage(through: max(end, query.after), compacted: header.compacted)
    // A node that is behind its client must not take the client back to the start of a revision.
    if end <= query.after { page.skip = query.skip }
  }

  /// Returns whether further rows are wanted. `row` is asked only for keys of the range, and `previous` only if the row
  /// replaced one.
  package mutating func take<Failure: Error>(
    _ revision: Revision, _ ordinal: UInt32, _ key: Key, row: () throws(Failure) -> StateRow,
    previous: () throws(Failure) -> StateRow
  ) throws(Failure) -> Bool {
    guard revision <= page.through else { return false }
    guard revision.rawValue > query.after.rawValue + 1 || ordinal >= query.skip else { return true }
    guard looked < SQLiteStateReader.Slice.entriesMax, bytesRead < SQLiteStateReader.Slice.bytesMax,
      bytesAnswered < Self.answerBytesMax, query.limit == 0 || page.rows.count < query.limit
    else {
      (page.through, page.skip, page.more) = (Revision(revision.rawValue - 1), ordinal, true)
      return false
    }
    looked += 1
    guard query.range.contains(key) else { return true }
    let found = try row()
    page.rows.append(counted(found))
    if query.wantsPrevious, found.version != 1 { page.previous.append(counted(try previous())) }
    return true
  }

  private mutating func counted(_ row: StateRow) -> StateRow {
    var row = row
    bytesRead += row.value?.bytes.count ?? 0
    if query.keysOnly { row.value?.bytes = [] }
    bytesAnswered += Self.rowBytes + row.key.bytes.count + (row.value?.bytes.count ?? 0)
    return row
  }
}
