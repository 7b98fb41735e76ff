import QuartetBase
import QuartetEncounters
import QuartetModel

/// Archives one nation's old data that belongs to no call: past unbooked slots, and access log entries for reads of
/// lists.
///
/// Each item is deleted in a single transaction, so an interrupted run leaves nothing half archived.
final class SlotAndListReadArchiver {
  /// The number of items that count as one call for rate limiting, because they take about as much work.
  private static var itemsPerTurn: Int { 10 }

  private let owner: ArchiveRun
  private let nation: Nation
  private var collected: RowSet = RowSet()
  private var slots: [[RowEdit]] = []
  private var reads: [[RowEdit]] = []

  init(_ owner: ArchiveRun, _ nation: Nation) {
    self.owner = owner
    self.nation = nation
  }

  private var cluster: RetentionClient { owner.cluster }
  private var limit: ArchiveAgeLimit { owner.limit }

  func run() async throws {
    try await cluster.scan(KeyRange(prefix: Key("r/\(R4.Slot.type)/")), of: nation) { page in
      let past: [KeyValue] = page.filter { row in
        let end: Instant = row.json.flatMap { R4.Slot(json: $0) }?.end ?? limit.now
        return end <= limit.cutoff
      }
      try await collect(slots: past.compactMap { ResourceAddress(endOf: $0.key, in: nation) })
    }
    guard let everybody = ResourceID(Access.everybody) else {
      preconditionFailure("Access.everybody is not a valid resource id")
    }
    try await cluster.scanAccessLog(of: everybody, in: nation, before: limit.cutoff) { page in
      let old: [StoredRequest] = page.requests.filter {
        $0.record.operation == Access.operation && limit.isCompacted($0.row, in: page)
      }
      reads += old.map { [.request(RequestRecordEdit(kind: .archive, request: $0, resources: []))] }
      try await add(page.only(old.map(\.row)))
    }
    try await moveCollected()
  }

  private func collect(slots addresses: [ResourceAddress]) async throws {
    func holder(_ slot: ResourceAddress) -> RowAddress { RowAddress(nation, Keys.holder(ofSlot: slot.id)) }
    var rows: RowSet = try await cluster.read(addresses.flatMap { [$0.head, $0.body, holder($0)] })
    let free: [CurrentResource] = rows.resources.filter { rows[holder($0.address)] == nil }
    try await cluster.addHistory(of: free, to: &rows)
    let edits: ResourceEdits = ResourceEdits(rows: rows, secrets: cluster.secrets)
    var leaving: [RowAddress] = []
    for slot in free {
      do throws(ArchiveSkipReason) {
        try limit.requireOld(slot, in: rows)
        try limit.requireOldHistory(of: slot, in: rows)
      } catch { continue }
      let records: [RowEdit] = rows.requestRows(of: slot).compactMap(rows.request).map {
        .request(RequestRecordEdit(kind: .archive, request: $0, resources: [slot.address]))
      }
      let batch: EditBatch = EditBatch(edits.removal(of: slot) + edits.historyRemoval(of: slot) + records)
      guard batch.rows.count <= EditBatch.rowsMax else { continue }
      slots.append(batch.edits)
      leaving += batch.rows
    }
    try await add(rows.only(leaving))
  }

  private func add(_ found: RowSet) async throws {
    var rows: RowSet = found
    if owner.job != nil { try await cluster.addWriters(to: &rows) }
    collected.add(rows)
    try await owner.pace.wait(for: rows.rows.count / Self.itemsPerTurn)
    if collected.byteCount >= ArchiveRun.fileBytes / 4 { try await moveCollected() }
  }

  private func moveCollected() async throws {
    let contents: ArchiveContents = ArchiveContents(others: exchange(&collected, with: RowSet()))
    if let job = owner.job, !contents.isEmpty { _ = try await owner.write(contents, job) }
    try await remove(exchange(&slots, with: []), counting: \.slots)
    try await remove(exchange(&reads, with: []), counting: \.listReads)
  }

  private func remove(_ items: [[RowEdit]], counting counter: WritableKeyPath<ArchiveReport, Int>) async throws {
    for start in stride(from: 0, to: items.count, by: Self.itemsPerTurn) {
      let groups: [[RowEdit]] = Array(items[start...].prefix(Self.itemsPerTurn))
      try await owner.pace.wait()
      // Skip these items if one has changed meanwhile. The next run examines them again.
      do { try await owner.job?.apply(groups) } catch is ConcurrentChangeError { continue }
      owner.report[keyPath: counter] += groups.count
    }
  }
}
