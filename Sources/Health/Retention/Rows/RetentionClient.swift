package import QuartetBase
import QuartetClient
package import QuartetEncounters
import QuartetJSON
import QuartetModel
import QuartetWire

/// The client through which archive, recall and erasure jobs access the rows of all nations. Every read needs a quorum.
package struct RetentionClient: Sendable {
  let store: StoreContext
  let agent: Agent
  let timeout: Interval

  /// - Parameter timeout: the timeout of each request.
  package init(_ store: StoreContext, as agent: Agent, timeout: Interval) {
    var strict: StoreContext = store
    strict.watchesAbsence = false
    self.store = strict
    self.agent = agent
    self.timeout = timeout
  }

  var options: ReadOptions { ReadOptions(timeout: timeout) }
  var secrets: IndexKeys { store.secrets }

  func now() async throws -> Instant {
    guard let now = try await store.within(timeout).clusterTime(of: .england) else {
      throw EncounterError(.invalid, "the nodes do not report the cluster time: upgrade them first")
    }
    return now
  }

  func read(_ addresses: some Sequence<RowAddress>) async throws -> RowSet {
    var set: RowSet = RowSet()
    for (nation, wanted) in Dictionary(grouping: Set(addresses), by: \.nation) {
      for case let row? in try await store.store(of: nation).get(wanted.map(\.key), options: options).value {
        set.rows[RowAddress(nation, row.key)] = RowSet.Row(
          value: row.value?.bytes ?? [], revision: row.modRevision, version: row.version)
      }
    }
    return set
  }

  func read(resources: [ResourceAddress]) async throws -> RowSet {
    try await read(resources.flatMap { [$0.head, $0.body] })
  }

  func text(_ address: RowAddress) async throws -> String? {
    try await read([address])[address].map { String(decoding: $0, as: UTF8.self) }
  }

  /// Passes a range to `visit` in pages. Each page is read at the latest revision, so compaction cannot abort a long
  /// scan.
  func scan(_ range: KeyRange, of nation: Nation, pageSize: Int = 500, _ visit: ([KeyValue]) async throws -> Void)
    async throws
  {
    var query: RangeQuery = RangeQuery(range: range, limit: pageSize)
    while true {
      let page: RangeResult = try await store.store(of: nation).range(query, options: options).value
      try await visit(page.items)
      guard page.more, let last = page.items.last else { return }
      query.range.start = last.key.successor
    }
  }

  /// Returns the nations in which a reference to `address.id` means this resource. That excludes any nation that has
  /// imported a different resource under the same id.
  func nations(meaning address: ResourceAddress) async throws -> [Nation] {
    let others: [Nation] = try await store.within(timeout).namesakes(of: address.id, address.type)
    return Nation.allCases.filter { !others.contains($0) }
  }

  func parts(of call: ResourceAddress) async throws -> [ResourceAddress] {
    var parts: [ResourceAddress] = []
    for nation in try await nations(meaning: call) {
      try await scan(Keys.ofEncounter(call.id), of: nation) { rows in
        parts += rows.compactMap { ResourceAddress(endOf: $0.key, in: nation) }
      }
    }
    return parts
  }

  /// Adds the earlier versions of resources, and the records of the requests that wrote them.
  func addHistory(of resources: [CurrentResource], to set: inout RowSet) async throws {
    set.add(try await read(resources.flatMap { $0.oldHeads + $0.oldBodies + $0.sideRows }))
    set.add(try await read(resources.flatMap(set.requestRows)))
  }

  /// Returns the slots that these bookings hold. Callers remove each slot together with its booking, because a slot
  /// cannot stay busy without one.
  func slots(heldBy resources: [CurrentResource]) async throws -> [ResourceAddress] {
    var slots: [ResourceAddress] = []
    for booking in resources {
      guard let slot = R4.Appointment(json: booking.json)?.slot else { continue }
      let holder: String? = try await text(RowAddress(booking.address.nation, Keys.holder(ofSlot: slot)))
      if holder == "\(booking.address)" {
        slots.append(ResourceAddress(R4.Slot.type, slot, in: booking.address.nation))
      }
    }
    return slots
  }

  /// Passes the records of a patient's access log in one nation to `visit`, oldest first.
  func scanAccessLog(
    of patient: ResourceID, in nation: Nation, before end: Instant? = nil, _ visit: (RowSet) async throws -> Void
  )
    async throws
  {
    var range: KeyRange = Keys.audit(patient)
    if let end { range.end = Keys.audit(patient, end, .zero) }
    try await scan(range, of: nation) { lines in
      let requests: [Identifier] = lines.compactMap { Keys.request(ofAudit: $0.key) }
      try await visit(read(requests.map { RowAddress(nation, Keys.request($0)) }))
    }
  }

  /// Annotates each row with its writer and the time of the write.
  func addWriters(to set: inout RowSet) async throws {
    for request in set.requests where request.record.isRecalled || set.rows[request.row]?.version != 1 {
      set.add(try await read([request.writerRow, request.auditRow].compactMap(\.self)))
    }
    var stamps: [Nation: [Revision: Stamp?]] = [:]
    for (address, row) in set.rows {
      if stamps[address.nation]?[row.revision] == nil {
        let page: ChangePage = try await firstChange(in: address.nation, after: Revision(row.revision.rawValue - 1))
          .page
        stamps[address.nation, default: [:]].updateValue(
          page.rows.first { $0.revision == row.revision }?.stamp, forKey: row.revision)
      }
      set.rows[address]?.stamp = stamps[address.nation]?[row.revision] ?? nil
    }
  }

  func firstChange(in nation: Nation, after revision: Revision) async throws -> ChangeReply {
    var query: ChangeQuery = ChangeQuery(after: revision)
    query.keysOnly = true
    query.takesCompacted = true
    query.limit = 1
    return try await store.store(of: nation).changes(query, options: options)
  }

  /// Returns the compacted revision, and the time of the oldest change after it.
  func history(of nation: Nation) async throws -> (compacted: Revision, start: Instant?) {
    let compacted: Revision = try await firstChange(in: nation, after: .zero).page.compacted
    let stamp: Stamp? = try await firstChange(in: nation, after: compacted).page.rows.first?.stamp
    return (compacted, stamp.flatMap { Instant(milliseconds: $0.time.milliseconds) })
  }
}
