package import QuartetBase
package import QuartetModel
package import QuartetReplica
package import QuartetWire

/// Builds one ``QuartetWire/ChangePage`` from a state's rows, which must be supplied in revision order.
package struct ChangeGathering {
  private static let answerBytesMax = 256 << 10
  /// The approximate overhead of a row in a reply, in addition to its key and value.
  private static let rowBytes = 128

  private var query: ChangeQuery
  /// The page being built. Apart from its `compactions`, it is complete once ``take(_:_:_:row:previous:)`` returns
  /// false or the rows run out.
  package var page: ChangePage
  private var looked = 0
  private var bytesRead = 0
  private var bytesAnswered = 0

  /// - Throws: `compacted` if the query starts in compacted history and has not set `takesCompacted`. Compaction also
  ///   removes deletions, so the caller could not detect the gap.
  package init(_ query: ChangeQuery, _ header: StateHeader) throws(ReadError) {
    if !query.takesCompacted, let known = header.replacement(for: query.after) { throw .compacted(known) }
    self.query = query
    // Omit previous values, which compaction may have removed.
    if query.takesCompacted { self.query.wantsPrevious = false }
    let end = query.through == .zero ? header.revision : min(query.through, header.revision)
    page = ChangePage(through: max(end, query.after), compacted: header.compacted)
    // The client may already have part of the next revision (`skip`). If this node has nothing newer to send, return
    // that offset unchanged, because resetting it would make the client fetch those rows again.
    if end <= query.after { page.skip = query.skip }
  }

  /// Adds one change, and returns whether to continue. `row` is called only for keys in the range, and `previous` only
  /// if the change replaced a row.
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
