import QuartetClient

/// Reads all stations, and then applies each change. After `compacted`, call it again.
func followStations(in wales: some ChangeSource, show: ([Key: Int]) -> Void) async throws {
  let rows = try await wales.allRows(prefix: "stations/")
  var stations: [Key: Int] = [:]
  for try await row in rows { stations[row.key] = try row.json(as: Int.self) }

  for try await update in wales.watch(KeyRange(prefix: "stations/"), after: rows.revision) {
    // A deleted row has no value, so this removes its station.
    for change in update.changes { stations[change.item.key] = try change.item.json(as: Int.self) }
    show(stations)
  }
}
