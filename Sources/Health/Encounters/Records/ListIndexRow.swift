import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A parsed index row of a list. The row either holds the details to show, or marks that they must be read from the
/// resource.
struct ListIndexRow: Sendable {
  let key: Key
  let nation: Nation
  let id: ResourceID
  /// The key component just before the id, by which the list is sorted.
  let place: String
  /// The row's value, or nil if it is not valid JSON.
  let json: JSONValue?
  let revision: Revision

  fileprivate init?(_ row: KeyValue, at nation: Nation) {
    let parts = row.key.parts
    guard let id = parts.last.flatMap({ ResourceID($0, at: nation) }), let place = parts.dropLast().last else {
      return nil
    }
    key = row.key
    self.nation = nation
    self.id = id
    self.place = place
    json = row.json
    revision = row.modRevision
  }
}

/// The summary of one resource that a list shows.
protocol ListItem: Sendable {
  static var resourceType: String { get }
  /// Creates the item from the index row alone. Returns nil if the row is invalid or lacks the details.
  init?(told row: ListIndexRow)
  /// Creates the item from the resource. Returns nil if the resource is corrupt.
  init?(_ id: ResourceID, resource: JSONValue)
  /// Returns true if this item, built from its index row, lacks details that must be read from the resource.
  func needsResource(for row: ListIndexRow) -> Bool
  /// Decides what the list shows for a "stray" index row: one from which no item can be built, and which also disagrees
  /// with the resource that it points to. Returns nil to leave the row out of the list.
  static func stray(_ row: ListIndexRow, resource: JSONValue) -> Self?
}

extension ListItem {
  func needsResource(for row: ListIndexRow) -> Bool { false }
  static func stray(_ row: ListIndexRow, resource: JSONValue) -> Self? { nil }
}

/// A list item together with the index row that determines its position.
struct ListEntry<Item: ListItem>: Sendable {
  let row: ListIndexRow
  let item: Item
  var isStray = false
}

extension Array {
  /// Removes duplicates caused by stray index rows, which do not match their resource. A stray item is dropped if its
  /// resource also has a regular row in the list, or an earlier stray row.
  func withoutDuplicateEntries<Item>() -> [Element] where Element == ListEntry<Item> {
    guard contains(where: { $0.isStray }) else { return self }
    var shown = Set(filter { !$0.isStray }.map(\.row.id))
    return filter { !$0.isStray || shown.insert($0.row.id).inserted }
  }
}

extension StoreContext {
  /// The items of a list in order. Rows that are left out do not count towards `limit`.
  func list<Item: ListItem>(
    _ type: Item.Type, _ range: KeyRange, of nation: Nation, limit: Int = .max
  ) async throws(EncounterError) -> [ListEntry<Item>] {
    try await reading { () async throws(QuartetError) in
      try await listReader(of: nation).list(type, range, limit: limit)
    }
  }
}

extension ListReader {
  func list<Item: ListItem>(
    _ type: Item.Type, _ range: KeyRange, limit: Int
  ) async throws(QuartetError) -> [ListEntry<Item>] {
    var items: [ListEntry<Item>] = []
    try await scan(range, expected: limit) { (rows) async throws(QuartetError) in
      items += try await listed(type, rows)
      items = items.withoutDuplicateEntries()
      return items.count < limit
    }
    return Array(items.prefix(limit))
  }

  /// Converts index rows to items. If a row lacks details or is corrupt, the item is built from its resource.
  func listed<Item: ListItem>(
    _ type: Item.Type, _ rows: [KeyValue]
  ) async throws(QuartetError) -> [ListEntry<Item>] {
    var entries: [(row: ListIndexRow, told: Item?)] = []
    for row in rows {
      if let listed = ListIndexRow(row, at: nation) {
        entries.append((listed, Item(told: listed)))
      } else {
        report(DamagedRow(row.key, of: nation))
      }
    }
    let unclear = entries.filter { $0.told?.needsResource(for: $0.row) ?? true }.map {
      Keys.body(Item.resourceType, $0.row.id)
    }
    var bodies: [Key: KeyValue] = [:]
    if !unclear.isEmpty { try await read(unclear, into: &bodies) }
    return entries.compactMap { row, told in
      if let told, !told.needsResource(for: row) { return ListEntry(row: row, item: told) }
      return judge(row, told: told, body: bodies[Keys.body(Item.resourceType, row.id)])
    }
  }

  private func judge<Item: ListItem>(_ row: ListIndexRow, told: Item?, body: KeyValue?) -> ListEntry<Item>? {
    let isRowDamaged = told == nil && row.json != IndexEntry.untold
    if isRowDamaged || body == nil { report(DamagedRow(row.key, of: nation)) }
    let resource = body?.json ?? .null
    let item = Item(row.id, resource: resource)
    if item == nil, let body { report(DamagedRow(body.key, of: nation)) }

    let entries = IndexEntries(home: row.nation, secrets: secrets).of(Item.resourceType, row.id, resource)
    if let item, entries.contains(where: { $0.key == row.key }) { return ListEntry(row: row, item: item) }
    if let told { return ListEntry(row: row, item: told) }
    // The row does not match its resource. That need not be corruption, because an older release may change a resource
    // without updating the row.
    guard body != nil, let stray = Item.stray(row, resource: resource) else { return nil }
    return ListEntry(row: row, item: stray, isStray: true)
  }
}
