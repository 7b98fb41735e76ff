import QuartetBase
package import QuartetModel

/// Classifies the rows of one revision, to distinguish this library's writes from other writes.
package enum LibraryWriteKind: Hashable {
  /// The rows hold the new record of the request with this id.
  case request(String)
  /// The rows are bookkeeping that is written outside an operation's main transaction, such as the reservation of a
  /// patient's number, or the key fingerprint.
  case beside
  /// The rows are one step of archiving, recalling or erasing.
  case jobStep

  /// Classifies the rows of one revision. Returns nil if they do not look like a write by this library.
  package init?(_ rows: [StateRow]) {
    if let record = rows.first(where: { $0.version == 1 && Keys.requests.contains($0.key) }) {
      let id = String(decoding: record.key.bytes.dropFirst(Keys.requests.start.bytes.count), as: UTF8.self)
      // Require the key to hold a valid request id. Otherwise any write could pass as an operation, just by including
      // some key with the prefix of request records.
      if let request = Identifier(id), Keys.request(request) == record.key {
        self = .request(id)
        return
      }
    }
    let others: [StateRow] = rows.filter { $0.version != 1 || !Keys.jobSteps.contains($0.key) }
    if others.count < rows.count {
      // The rows are a step of a retention job. If it only sets the archive horizon (the time before which data may be
      // archived), classify it as bookkeeping (`beside`), which a revert keeps. Calls can stay archived after a revert,
      // and reads need the horizon to warn that their results may be incomplete.
      self = others.allSatisfy { $0.key == Keys.archiveHorizon && $0.value != nil } ? .beside : .jobStep
      return
    }
    let ranges: [KeyRange] =
      ["un/pid/", "un/rx/", "un/fence/", "quartet/"].map { KeyRange(prefix: Key($0)) }
      + [Keys.indexKeys, Keys.lastArchiveFile, Keys.lastArchiveRun].map { KeyRange(only: $0) } + [Keys.archiveInventory]
    guard rows.allSatisfy({ row in row.version == 1 && ranges.contains { $0.contains(row.key) } }) else { return nil }
    self = .beside
  }
}
