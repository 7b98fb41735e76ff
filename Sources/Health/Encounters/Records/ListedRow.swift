import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel

/// A row of a list. What it shows stands in the row itself, or in the resource if the row leaves it to that.
struct ListedRow {
  let key: Key
  let id: ResourceID
  /// By which the list is ordered, before the id.
  let place: String
  /// What the row says.
  let json: JSONValue?
  /// The resource, if the row says nothing.
  fileprivate(set) var resource: JSONValue?

  fileprivate init?(_ row: KeyValue, at nation: Nation) {
    guard let id = row.key.lastPart.flatMap({ ResourceID($0, at: nation) }), let place = row.key.part(fromEnd: 1) else {
      return nil
    }
    (key, self.id, self.place, json) = (row.key, id, place, row.json)
  }

  static func isBefore(_ one: ListedRow, _ other: ListedRow) -> Bool { (one.place, one.id) < (other.place, other.id) }
}

extension EncounterStore {
  /// The rows of a list in order, each with what it shows.
  func list(
    _ type: String, _ range: KeyRange, of nation: Nation, _ timeout: Interval, limit: Int = .max
  ) async throws(EncounterError) -> [ListedRow] {
    let clock = Deadline(timeout)
    var wanted = limit
    while true {
      var rows: [KeyValue] = []
      try await scan(range, of: nation, clock.rest, limit: wanted) { rows.append($0) }
      let found = rows
      let shown = try await reading { () async throws(QuartetError) in
        try await listed(found, type, of: nation) { (keys) async throws(QuartetError) in
          try await store(of: nation).get(keys, options: clock.reading).value
        }
      }
      // Rows that were left out must not make the list look shorter than it is.
      guard shown.count < limit, found.count == wanted else { return Array(shown.prefix(limit)) }
      wanted *= 2
    }
  }

  /// Reads the resources of rows that leave it to them what a list shows. Rows whose resource no longer belongs there are
  /// left out: an older program has changed it.
  func listed(
    _ rows: [KeyValue], _ type: String, of nation: Nation,
    reading read: ([Key]) async throws(QuartetError) -> [KeyValue?]
  ) async throws(QuartetError) -> [ListedRow] {
    var listed = rows.compactMap { ListedRow($0, at: nation) }
    let untold = listed.indices.filter { listed[$0].json == IndexEntry.untold }
    guard !untold.isEmpty else { return listed }
    let bodies = try await read(untold.map { Keys.body(type, listed[$0].id) })
    let index = IndexEntries(home: nation, secrets: secrets)
    for (place, body) in zip(untold, bodies) {
      let row = listed[place]
      guard let json = body?.json, index.of(type, row.id, json).contains(where: { $0.key == row.key }) else { continue }
      listed[place].resource = json
    }
    return listed.filter { $0.json != IndexEntry.untold || $0.resource != nil }
  }
}
