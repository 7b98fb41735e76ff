import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A row of a list. What it shows stands in the row itself, or in the resource if the row leaves it to that.
struct ListedRow: Sendable {
  let key: Key
  let nation: Nation
  let id: ResourceID
  /// By which the list is ordered, before the id.
  let place: String
  /// What the row says.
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

/// What a list shows of one resource.
protocol ListItem: Sendable {
  static var resourceType: String { get }
  /// Returns nil unless the row alone gives a sound item.
  init?(told row: ListedRow)
  /// Returns nil if the resource is damaged.
  init?(_ id: ResourceID, resource: JSONValue)
  /// Whether an item that its row gave lacks something that only the resource tells.
  func needsResource(for row: ListedRow) -> Bool
  /// Returns what is shown for a row that gives no item, and whose resource has no such row.
  static func stray(_ row: ListedRow, resource: JSONValue) -> Self?
}

extension ListItem {
  func needsResource(for row: ListedRow) -> Bool { false }
  static func stray(_ row: ListedRow, resource: JSONValue) -> Self? { nil }
}

/// An item in its place in a list.
struct Listed<Item: ListItem>: Sendable {
  let row: ListedRow
  let item: Item
  var isStray = false
}

extension Array {
  /// Leaves out a stray item whose resource has its own row in the list too, or has had a stray row before.
  func withoutDoubles<Item>() -> [Element] where Element == Listed<Item> {
    guard contains(where: { $0.isStray }) else { return self }
    var shown = Set(filter { !$0.isStray }.map(\.row.id))
    return filter { !$0.isStray || shown.insert($0.row.id).inserted }
  }
}

extension EncounterStore {
  /// The items of a list in order. Rows that are left out do not count towards `limit`.
  func list<Item: ListItem>(
    _ type: Item.Type, _ range: KeyRange, of nation: Nation, _ timeout: Interval, limit: Int = .max
  ) async throws(EncounterError) -> [Listed<Item>] {
    try await reading { () async throws(QuartetError) in
      try await listReader(of: nation, Deadline(timeout)).list(type, range, limit: limit)
    }
  }
}

extension ListReader {
  func list<Item: ListItem>(
    _ type: Item.Type, _ range: KeyRange, limit: Int
  ) async throws(QuartetError) -> [Listed<Item>] {
    var items: [Listed<Item>] = []
    try await scan(range, expected: limit) { (rows) async throws(QuartetError) in
      items += try await listed(type, rows)
      items = items.withoutDoubles()
      return items.count < limit
    }
    return Array(items.prefix(limit))
  }

  /// Makes items of rows. Where a row does not say enough, or is damaged, its resource is read.
  func listed<Item: ListItem>(
    _ type: Item.Type, _ rows: [KeyValue]
  ) async throws(QuartetError) -> [Listed<Item>] {
    var entries: [(row: ListedRow, told: Item?)] = []
    for row in rows {
      if let listed = ListedRow(row, at: nation) {
        entries.append((listed, Item(told: listed)))
      } else {
        damageReport?(DamagedRow(row.key, of: nation))
      }
    }
    let unclear = entries.filter { $0.told?.needsResource(for: $0.row) ?? true }.map {
      Keys.body(Item.resourceType, $0.row.id)
    }
    var bodies: [Key: KeyValue] = [:]
    if !unclear.isEmpty { try await read(unclear, into: &bodies) }
    return entries.compactMap { row, told in
      if let told, !told.needsResource(for: row) { return Listed(row: row, item: told) }
      return judge(row, told: told, body: bodies[Keys.body(Item.resourceType, row.id)])
    }
  }

  private func judge<Item: ListItem>(_ row: ListedRow, told: Item?, body: KeyValue?) -> Listed<Item>? {
    let isRowDamaged = told == nil && row.json != IndexEntry.untold
    if isRowDamaged || body == nil { damageReport?(DamagedRow(row.key, of: nation)) }
    let resource = body?.json ?? .null
    let item = Item(row.id, resource: resource)
    if item == nil, let body { damageReport?(DamagedRow(body.key, of: nation)) }

    let entries = IndexEntries(home: row.nation, secrets: secrets).of(Item.resourceType, row.id, resource)
    if let item, entries.contains(where: { $0.key == row.key }) { return Listed(row: row, item: item) }
    if let told { return Listed(row: row, item: told) }
    // An older program changes a resource without its row, so a row that no longer fits need not be damaged.
    guard body != nil, let stray = Item.stray(row, resource: resource) else { return nil }
    return Listed(row: row, item: stray, isStray: true)
  }
}
