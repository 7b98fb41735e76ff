import QuartetBase
package import QuartetModel

/// Classifies the rows of one revision, to distinguish this library's writes from other writes.
package enum LibraryWriteKind: Hashable {
  /// The rows hold the new record of the request with this id.
  case request(String)
  /// The rows are number reservations, fences or markers, which operations write in separate, auxiliary transactions.
  case beside
  /// The rows are one step of archiving, recalling or erasing.
  case jobStep

  /// Returns nil if no operation has written the rows.
  package init?(_ rows: [StateRow]) {
    if let record = rows.first(where: { $0.version == 1 && Keys.requests.contains($0.key) }) {
      let id = String(decoding: record.key.bytes.dropFirst(Keys.requests.start.bytes.count), as: UTF8.self)
      // Require a well-formed request key, so that other writes cannot pass as an operation by adding an arbitrary one.
      if let request = Identifier(id), Keys.request(request) == record.key {
        self = .request(id)
        return
      }
    }
    let others: [StateRow] = rows.filter { $0.version != 1 || !Keys.jobSteps.contains($0.key) }
    if others.count < rows.count {
      // Treat a step that only sets the archive horizon as auxiliary, so that a revert keeps it. Calls may stay
      // archived after a revert, and reads need the horizon to warn of that.
      self = others.allSatisfy { $0.key == Keys.archiveHorizon && $0.value != nil } ? .beside : .jobStep
      return
    }
    let ranges: [KeyRange] =
      ["un/pid/", "un/rx/", "un/fence/", "quartet/"].map { KeyRange(prefix: Key($0)) }
      + [Keys.indexKeys, Keys.lastArchiveFile, Keys.lastArchiveRun].map { KeyRange(only: $0) }
    guard rows.allSatisfy({ row in row.version == 1 && ranges.contains { $0.contains(row.key) } }) else { return nil }
    self = .beside
  }
}
