import QuartetBase
import QuartetEncounters
import QuartetJSON

/// Derives the edits that remove a resource or put it back, from the rows that were read.
struct ResourceEdits {
  let rows: RowSet
  let secrets: IndexKeys

  /// Removes the current version, unless it has changed. The head comes last, in case the group must be divided.
  func removal(of resource: Resource) -> [RowEdit] {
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

  func sideRowRemoval(of resource: Resource) -> [RowEdit] {
    resource.sideRows.flatMap { row -> [RowEdit] in
      guard let value = rows[row] else { return [] }
      let recentCalls: [IndexEntry] =
        CallerMarks.read(value).map { $0.marks.entries(of: resource.address.id, at: $0.at) } ?? []
      return recentCalls.map { .removeEntry($0, of: resource.address) } + [
        .replaceIfUnchanged(row, old: value, new: nil)
      ]
    }
  }

  func historyRemoval(of resource: Resource) -> [RowEdit] {
    (resource.oldBodies + resource.oldHeads).map { .replaceIfUnchanged($0, old: rows[$0], new: nil) }
  }

  func historyRestoration(of resource: Resource) -> [RowEdit] {
    (resource.oldBodies + resource.oldHeads).map { .replaceIfUnchanged($0, old: nil, new: rows[$0]) }
  }

  /// Writes the current version over what `replaced` has of it.
  func restoration(of resource: Resource, over replaced: RowSet) -> [RowEdit] {
    let address: ResourceAddress = resource.address
    let needsFiling: Bool = !IndexEntries.isFoundByEncounter(resource.json, isImported: resource.head.isImported)
    let outdated: [IndexEntry] = replaced.resource(address).map(entries) ?? []
    var edits: [RowEdit] = [address.head, address.body].map { .replace($0, old: replaced[$0], new: rows[$0]) }
    edits += outdated.map { .removeEntry($0, of: address) }
    edits += entries(of: resource).filter { needsFiling || !$0.key.isPatientFiling }.map { .addEntry($0, of: address) }
    // An archived call is too old to count for a repeat caller.
    guard address.type != R4.Encounter.type else { return edits }
    return edits + resource.sideRows.map { .replaceIfUnchanged($0, old: nil, new: rows[$0]) }
  }

  /// The rows that register a prescription's number for this item. They may be in another nation.
  func claims(of resource: Resource) -> [RowAddress] {
    guard let item = R4.MedicationRequest(json: resource.json), item.item == 1 else { return [] }
    return IndexEntries(home: resource.address.nation, secrets: secrets).claims(of: item)
  }

  private func entries(of resource: Resource) -> [IndexEntry] {
    let address: ResourceAddress = resource.address
    return IndexEntries(home: address.nation, secrets: secrets).of(address.type, address.id, resource.json)
  }
}

extension ResourceAddress {
  /// What stays may refer to this id, and other files may use it for other patients. A generated id is never used twice.
  func reservingID(_ isReserved: Bool) -> [RowEdit] {
    id.isMadeHere ? [] : [.set(RowAddress(nation, Keys.archivedID(type, id)), isReserved ? [] : nil)]
  }
}

extension Nation {
  /// Owns the number of a prescription that has left, so that it is never used again.
  var archiveOwner: String { "\(self)/archive" }
}
