package import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

extension StoreContext {
  private static var accessesAtOnce: Int { 500 }
  private static var badCursor: EncounterError {
    EncounterError(.invalid, "the cursor does not come from this search: start again without it")
  }

  package func accesses(to patient: ResourceID, limit: Int = .max)
    async throws(EncounterError) -> [RecordedAccess]
  {
    var query = AccessQuery(patient: patient)
    query.kinds.remove(.refusal)
    var all = AccessPage()
    while all.accesses.count < limit {
      let page = try await accesses(
        matching: query, after: all.next, limit: min(limit - all.accesses.count, 1_000))
      all = AccessPage(accesses: all.accesses + page.accesses, next: page.next, archivings: page.archivings)
      if page.next == nil { break }
    }
    guard !all.archivings.isEmpty else { return all.accesses }
    return Array((all.accesses + all.archivings).sorted { $0.at > $1.at }.prefix(limit))
  }

  /// Returns one page of the access log. If the query names a patient, the latest entry comes first. Otherwise entries
  /// are grouped by nation, in the order in which they were stored.
  package func accesses(
    matching query: AccessQuery, after cursor: String?, limit: Int, without silent: [Nation] = []
  ) async throws(EncounterError) -> AccessPage {
    var page: AccessPage
    if let patient = query.patient {
      page = try await without(silent).listAccesses(of: patient, query, after: cursor, limit: limit)
    } else {
      page = try await scanAccesses(query, after: cursor, limit: limit, without: silent)
    }
    if query.patient == nil || query.patient?.text == Access.everybody {
      page.warnings = try await without(silent).archiveWarnings(
        in: Nation.allCases, since: query.from)
    }
    guard query.patient != nil else { return page }
    // Fill in missing certificate names from the rows' history. The record of a write by a command or the library holds
    // only the user name that the caller claimed.
    let listed = page.accesses
    let writers = await Set(listed.indices.filter { listed[$0].certificate == nil }).results { place in
      await unlessFailed { try await allowingEachRead(timeout / 2).firstWriter(of: listed[place]) }
    }
    for (place, writer) in writers { page.accesses[place].certificate = writer }
    // Sort again: the index orders a request from a paper form by the time on the form, not by when it was entered.
    page.accesses.sort { ($0.at, $0.request.hex) > ($1.at, $1.request.hex) }
    return page
  }

  package func access(_ request: Identifier) async throws(EncounterError) -> RecordedAccess? {
    let answers = try await inEachNation { (nation) async throws(QuartetError) in
      try await store(of: nation).get(Keys.request(request), options: clock.reading).value
    }
    let found = answers.heard.compactMap { access(in: $0.value, request, of: $0.nation) }
    if found.isEmpty { _ = try answers.all() }
    return found.first
  }

  // MARK: By patient

  /// The Patient records and calls whose access log entries belong to one person.
  private struct PersonLogScope {
    var records: Set<ResourceID> = []
    var possible: [ResourceID] = []
    var calls: Set<ResourceID> = []
    var archived: [ResourceID: RecordedAccess] = [:]
    /// The patients that this person's calls referred to before they were relinked. Log entries from that time are
    /// indexed under these ids.
    var formerPatients: Set<ResourceID> = []
    var warnings: [EncounterWarning] = []

    func has(_ access: RecordedAccess) -> Bool {
      records.contains(access.patient) || access.encounter.map(calls.contains) == true
    }
  }

  private func loggedPerson(_ patient: ResourceID) async throws(EncounterError) -> PersonLogScope {
    guard patient.text != Access.everybody else { return PersonLogScope(records: [patient]) }
    let located = try await read(R4.Patient.self, patient, includingHidden: true).id
    let related = try await RecordSearch(self, located, withRelated: true, scanning: []).related
    var person = PersonLogScope(possible: related.filter { !$0.isCertain && !$0.isCaller }.map(\.record.id))
    for id in [located] + related.filter(\.isCertain).map(\.record.id) {
      var search = try await RecordSearch(self, id, scanning: [])
      // Include the Patient record that was created with each call, because linking the call may have left it unmerged.
      let calls = try await search.encounters(limit: .max).map(\.encounter)
      person.records.formUnion(search.ids + (try await RecordReader(self).callers(of: calls)))
      person.calls.formUnion(calls)
      person.warnings += search.warnings
      for call in try await current(calls.map { (R4.Encounter.type, $0) }) {
        person.archived[call.name.id] = RecordedAccess(archivingOf: call, patient: id)
        let earlier = try await versions(Array(1..<max(call.name.version, 1)), upTo: call)
        person.formerPatients.formUnion(earlier.compactMap { R4.Encounter(json: $0.json)?.patient })
      }
    }
    return person
  }

  /// Returns one page of a patient's entries. The cursor is the suffix (time and request id) of the last index key
  /// examined.
  private func listAccesses(
    of patient: ResourceID, _ query: AccessQuery, after cursor: String?, limit: Int
  ) async throws(EncounterError) -> AccessPage {
    if let cursor, cursor.wholeMatch(of: /\d{15}\/[0-9a-f]{32}/) == nil { throw Self.badCursor }
    let person = try await loggedPerson(patient)
    let clock = Deadline(timeout / 2)
    var page = AccessPage(
      next: cursor, possible: person.possible,
      warnings: person.warnings + EncounterWarning.archived(Array(person.archived.keys)),
      archivings: Array(person.archived.values))
    repeat {
      let lines = try await auditLines(of: person.records.union(person.formerPatients), before: page.next)
      var found: [Key: RecordedAccess] = [:]
      for (nation, lines) in Dictionary(grouping: lines, by: \.nation) {
        let read = try await accesses(at: lines.map(\.key), in: nation)
        for line in lines where read[line.key] == nil {
          reportDamage(Keys.request(ofAudit: line.key).map(Keys.request) ?? line.key, of: nation)
        }
        found.merge(read) { first, _ in first }
      }
      for line in lines {
        if var access = found[line.key], person.has(access) {
          if access.certificate == nil, query.admitsForAnyReader(access), !query.admitsReader(of: access) {
            access.certificate = try await firstWriter(of: access)
          }
          if query.admits(access) {
            // Stop at the limit, unless this row has the same cursor as the previous one. A request can have audit rows
            // in two nations, and the next page could not resume between them.
            guard page.accesses.count < limit || line.cursor == page.next else { return page }
            page.accesses.append(access)
          }
        }
        page.next = line.cursor
      }
      if lines.count < Self.accessesAtOnce || query.excludesEntries(before: page.next) { page.next = nil }
    } while page.next != nil && clock.left != nil
    return page
  }

  private func auditLines(of ids: Set<ResourceID>, before cursor: String?)
    async throws(EncounterError) -> [(cursor: String, key: Key, nation: Nation)]
  {
    let answers = try await inEachNation { (nation) async throws(QuartetError) in
      var lines: [(cursor: String, key: Key, nation: Nation)] = []
      for whole in ids.map(Keys.audit) {
        let start = whole.start.bytes
        let range = cursor.map { KeyRange(start: whole.start, end: Key(start + $0.utf8)) } ?? whole
        var pages = store(of: nation).pages(
          RangeQuery(range: range, reverse: true), size: Self.accessesAtOnce, options: clock.reading
        ).makeAsyncIterator()
        var keys: [Key] = []
        while keys.count < Self.accessesAtOnce, let page = try await pages.next() {
          keys += page.value.items.map(\.key)
        }
        lines += keys.map { (String(decoding: $0.bytes.dropFirst(start.count), as: UTF8.self), $0, nation) }
      }
      return lines
    }
    let lines = try answers.all().flatMap(\.value).sorted { $0.cursor > $1.cursor }
    let last = lines.prefix(Self.accessesAtOnce).last?.cursor ?? ""
    return lines.filter { $0.cursor >= last }
  }

  /// Returns the name in the certificate that first wrote the request record. Falls back to the audit index row,
  /// because archiving may have rewritten the record but does not rewrite that row.
  private func firstWriter(of access: RecordedAccess) async throws(EncounterError) -> String? {
    guard access.isRecalled.value != true else { return nil }
    for key in [Keys.request(access.request), access.line] {
      let first = try await reading { () async throws(QuartetError) in
        try await rawStore(of: access.nation).history(key, options: clock.reading).value.items.last
      }
      if let first, first.item.version == 1 { return first.stamp?.certificate }
    }
    return nil
  }

  // MARK: By time

  /// Returns one page of entries across all patients, by scanning the audit rows in revision order. A keyspace already
  /// stores rows in that order, so no time index is needed, even for entries from earlier releases.
  private func scanAccesses(
    _ query: AccessQuery, after cursor: String?, limit: Int, without silent: [Nation]
  ) async throws(EncounterError) -> AccessPage {
    let parts = cursor?.wholeMatch(of: /([a-z-]+)\.(\d{1,18})\.(\d{1,9})/)
    guard let first = cursor == nil ? .england : parts.flatMap({ Nation(String($0.1)) }) else { throw Self.badCursor }
    let (clock, options) = (Deadline(timeout / 2), self.clock.reading)
    var found: [RecordedAccess] = []
    for nation in Nation.allCases.drop(while: { $0 != first }) where !silent.contains(nation) {
      guard let source = rawStore(of: nation) as? any ChangeSource else {
        throw EncounterError(.unavailable, "searching the access log of all patients needs a quorum")
      }
      var changes = ChangeQuery(range: Keys.audits, after: .zero)
      (changes.keysOnly, changes.takesCompacted, changes.limit) = (true, true, Self.accessesAtOnce)
      if nation == first, let parts {
        (changes.after, changes.skip) = (Revision(UInt64(parts.2) ?? 0), UInt32(parts.3) ?? 0)
      } else if let from = query.from {
        changes.after = try await reading { () async throws(QuartetError) in
          try await source.lastRow(before: WallTime(milliseconds: from.milliseconds), options: options)?.revision
            ?? .zero
        }
      }
      while true {
        let page = try await reading { () async throws(QuartetError) in
          try await source.changes(changes, options: options).page
        }
        // Key rotation rewrites every row, so one log entry can appear several times in the history of changes. To list
        // it once, use the row's first version, and use a later version only if compaction has removed the first.
        let rows = page.rows.filter { $0.version == 1 || $0.value != nil && $0.revision <= page.compacted }
        let read = try await accesses(at: rows.map(\.key), in: nation)
        // A recall creates an entry's row anew. Skip the row's earlier creations, which the history may still hold.
        let recalled: [Key] = read.filter { $0.value.isRecalled.value == true }.map(\.key)
        let current: [KeyValue?] = try await RecordReader(self).rows(recalled, of: nation)
        let created: [Key: Revision] = zip(recalled, current).reduce(into: [:]) { $0[$1.0] = $1.1?.createRevision }
        func creation(of key: Key) -> Revision { created[key] ?? .zero }
        for row in rows where row.revision >= creation(of: row.key) {
          guard var access = read[row.key] else { continue }
          if row.version == 1, access.isRecalled.value != true {
            access.certificate = row.stamp?.certificate ?? access.certificate
          }
          guard query.admits(access) else { continue }
          guard found.count < limit else {
            return AccessPage(accesses: found, next: "\(nation).\(row.revision.rawValue - 1).\(row.ordinal)")
          }
          found.append(access)
        }
        guard page.more else { break }
        guard clock.left != nil else {
          return AccessPage(accesses: found, next: "\(nation).\(page.through.rawValue).\(page.skip)")
        }
        (changes.after, changes.skip) = (page.through, page.skip)
      }
    }
    return AccessPage(accesses: found)
  }

  // MARK: Records

  private func accesses(at lines: [Key], in nation: Nation) async throws(EncounterError)
    -> [Key: RecordedAccess]
  {
    let wanted = lines.compactMap { line in Keys.request(ofAudit: line).map { (line: line, request: $0) } }
    let rows = try await RecordReader(self).rows(wanted.map { Keys.request($0.request) }, of: nation)
    var found: [Key: RecordedAccess] = [:]
    for ((line, request), row) in zip(wanted, rows) {
      if let access = access(in: row, request, of: nation), Keys.audit(access.patient).contains(line) {
        found[line] = access
      }
    }
    // Do not trust a request record's own claim that it was recalled from the archive, because a service could forge
    // it. A recalled record also has a row that names its original writer (`Keys.firstWriter`). Services have no
    // permission to write that row, so check that it exists.
    let recalled = Array(found.values.filter { $0.isRecalled.value == true })
    let writers = await unlessFailed {
      try await RecordReader(self).rows(
        recalled.map { Keys.firstWriter(of: $0.request) }, of: nation)
    }
    for (access, row) in zip(recalled, writers ?? []) {
      found[access.line]?.isRecalled.value = row != nil
      if let name = row?.value?.bytes, !name.isEmpty {
        found[access.line]?.certificate = String(decoding: name, as: UTF8.self)
      }
    }
    return found
  }

  private func access(in row: KeyValue?, _ request: Identifier, of nation: Nation) -> RecordedAccess? {
    guard let row else { return nil }
    guard let record = RequestRecord(row.value?.bytes ?? [], request: request, home: nation) else {
      reportDamage(row.key, of: nation)
      return nil
    }
    return RecordedAccess(record, in: nation)
  }
}

extension Stamp {
  fileprivate var certificate: String? { writer.sender.isEmpty ? nil : writer.sender }
}
