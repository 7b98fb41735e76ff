import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Derives the edits that remove a resource or put it back, from the rows that were read.
struct ResourceEdits {
  let rows: RowSet
  let secrets: IndexKeys

  /// The edits that delete the current version and its index entries. They fail if the resource has changed. The head
  /// row is deleted last, in case the edits must be split across transactions.
  func removal(of resource: CurrentResource) -> [RowEdit] {
    let address: ResourceAddress = resource.address
    var edits: [RowEdit] = entries(of: resource).map { .removeEntry($0, of: address) }
    if let slot = R4.Slot(json: resource.json), let start = slot.start,
      let schedule = slot.json["schedule"]?.referenced("Schedule")
    {
      edits.append(.set(RowAddress(address.nation, Keys.slotStart(schedule, start)), nil))
    }
    return edits + sideRowRemoval(of: resource)
      + [address.body, address.head].map { .replace($0, old: rows[$0], new: nil) }
  }

  func sideRowRemoval(of resource: CurrentResource) -> [RowEdit] {
    resource.sideRows.flatMap { row -> [RowEdit] in
      guard let value = rows[row] else { return [] }
      let recentCalls: [IndexEntry] =
        CallerMarks.read(value).map { $0.marks.entries(of: resource.address.id, at: $0.at) } ?? []
      return recentCalls.map { .removeEntry($0, of: resource.address) } + [
        .replaceIfUnchanged(row, old: value, new: nil)
      ]
    }
  }

  func historyRemoval(of resource: CurrentResource) -> [RowEdit] {
    (resource.oldBodies + resource.oldHeads).map { .replaceIfUnchanged($0, old: rows[$0], new: nil) }
  }

  func historyRestoration(of resource: CurrentResource) -> [RowEdit] {
    (resource.oldBodies + resource.oldHeads).map { .replaceIfUnchanged($0, old: nil, new: rows[$0]) }
  }

  /// The edits that write the resource and its index entries, replacing the version in `replaced`, if there is one.
  func restoration(of resource: CurrentResource, over replaced: RowSet) -> [RowEdit] {
    let address: ResourceAddress = resource.address
    let needsFiling: Bool = !IndexEntries.isFoundByEncounter(resource.json, isImported: resource.head.isImported)
    let outdated: [IndexEntry] = replaced.resource(address).map(entries) ?? []
    var edits: [RowEdit] = [address.head, address.body].map { .replace($0, old: replaced[$0], new: rows[$0]) }
    edits += outdated.map { .removeEntry($0, of: address) }
    edits += entries(of: resource).filter { needsFiling || !$0.key.isPatientFiling }.map { .addEntry($0, of: address) }
    // Restore the auxiliary rows (`sideRows`) too, except for an Encounter. Its auxiliary row serves to detect repeat
    // callers, and a call that was archived is too old to count for that.
    guard address.type != R4.Encounter.type else { return edits }
    return edits + resource.sideRows.map { .replaceIfUnchanged($0, old: nil, new: rows[$0]) }
  }

  /// The edits that store `json` as the resource's next version. It may differ only in its tags, which no index lists.
  func retagging(_ resource: CurrentResource, as json: JSONValue, by request: RequestRecord) -> [RowEdit] {
    let address: ResourceAddress = resource.address
    let old: ResourceHead = resource.head
    let body: [UInt8] = json.serialized()
    let head: ResourceHead = old.next(body: body, by: request)
    return [
      .set(RowAddress(address.nation, Keys.oldHead(address.type, address.id, old.version)), rows[address.head]),
      .set(RowAddress(address.nation, Keys.oldBody(address.type, address.id, old.version)), rows[address.body]),
      .replace(address.head, old: rows[address.head], new: head.bytes),
      .replace(address.body, old: rows[address.body], new: body),
    ]
  }

  /// The rows that reserve a prescription's number, if this resource is its first item. They may be in another nation.
  func claims(of resource: CurrentResource) -> [RowAddress] {
    guard let item = R4.MedicationRequest(json: resource.json), item.item == 1 else { return [] }
    return IndexEntries(home: resource.address.nation, secrets: secrets).claims(of: item)
  }

  private func entries(of resource: CurrentResource) -> [IndexEntry] {
    let address: ResourceAddress = resource.address
    return IndexEntries(home: address.nation, secrets: secrets).of(address.type, address.id, resource.json)
  }
}

extension ResourceAddress {
  /// The edits that reserve or release the id of an archived resource. Remaining resources may still refer to it, so a
  /// later import must not reuse it for another patient. Generated ids are never reused, and need no reservation.
  func reservingID(_ isReserved: Bool) -> [RowEdit] {
    id.isMadeHere ? [] : [.set(RowAddress(nation, Keys.archivedID(type, id)), isReserved ? [] : nil)]
  }
}

extension Nation {
  /// The placeholder owner of an archived or erased prescription's number, which keeps the number from being reused.
  var archiveOwner: String { "\(self)/archive" }
}
