import QuartetBase
import QuartetClient
import QuartetModel

extension RecordReader {
  /// Reads the ranges in all four nations at once.
  mutating func rows(_ ranges: [KeyRange]) async throws(EncounterError) -> [(nation: Nation, row: KeyValue)] {
    try await rows(Dictionary(uniqueKeysWithValues: Nation.allCases.map { ($0, ranges) }))
  }

  mutating func rows(_ ranges: [Nation: [KeyRange]]) async throws(EncounterError)
    -> [(nation: Nation, row: KeyValue)]
  {
    let rangesAtOnce = 512
    let missing = Dictionary(
      uniqueKeysWithValues: ranges.map { nation, ranges in
        (nation, Array(Set(ranges)).filter { rowsRead[nation]?[$0] == nil })
      })
    for start in stride(from: 0, to: missing.values.map(\.count).max() ?? 0, by: rangesAtOnce) {
      let (store, options) = (store, store.clock.reading)
      let listLimit = listLimit
      let answers = try await store.inEachNation { (nation) async throws(QuartetError) in
        let some = (missing[nation] ?? []).dropFirst(start).prefix(rangesAtOnce)
        return try await Self.read(some, from: store.store(of: nation), listLimit, options)
      }
      for (nation, rows) in try answers.all() { rowsRead[nation, default: [:]].merge(rows) { first, _ in first } }
    }
    return Nation.allCases.flatMap { nation in
      (ranges[nation] ?? []).flatMap { rowsRead[nation]?[$0] ?? [] }.map { (nation, $0) }
    }
  }

  /// Reads index ranges whose keys end with a type and an id.
  mutating func names(in ranges: [Nation: [KeyRange]]) async throws(EncounterError) -> [ResourceName] {
    let rows = try await rows(ranges)
    return rows.compactMap { nation, row in
      let name = row.key.resource(at: nation)
      if name == nil { store.reportDamage(row.key, of: nation) }
      return name
    }
  }

  private static func read(
    _ ranges: ArraySlice<KeyRange>, from keyspace: EncryptedKeyspace, _ listLimit: (type: String, count: Int)?,
    _ options: ReadOptions
  ) async throws(QuartetError) -> [KeyRange: [KeyValue]] {
    let results = await withTaskGroup(of: RangeReadResult.self) { group in
      for range in ranges {
        // Apply the limit only to ranges that list the limited type: `quartet/of/PATIENT/TYPE/` or
        // `ix/enc/ENCOUNTER/TYPE/`.
        let limit: Int? = listLimit.flatMap { range.start.parts.dropFirst(3) == [$0.type, ""] ? $0.count : nil }
        group.addTask { await RangeReadResult(range, of: keyspace, limit: limit, options) }
      }
      return await group.reduce(into: []) { $0.append($1) }
    }
    if let error = results.lazy.compactMap(\.error).first { throw error }
    return Dictionary(results.map { ($0.range, $0.rows) }) { first, _ in first }
  }
}

/// The rows of one range, or why they could not be read.
private struct RangeReadResult: Sendable {
  let range: KeyRange
  private(set) var rows: [KeyValue] = []
  private(set) var error: QuartetError?

  /// - Parameter limit: stop reading after at least this many rows. Pass it only for a range whose keys are a prefix
  ///   followed by a resource id.
  init(_ range: KeyRange, of keyspace: some KeyValueStore, limit: Int?, _ options: ReadOptions) async {
    self.range = range
    var missing: Int = limit ?? .max
    var pages = keyspace.pages(RangeQuery(range: range), size: min(missing, 1_000), options: options)
      .makeAsyncIterator()
    do throws(QuartetError) {
      while missing > 0, let page = try await pages.next() {
        rows += page.value.items
        guard limit != nil else { continue }
        // Count only keys with a valid id. If corrupt keys counted towards the limit, a truncated list would look
        // complete.
        missing -= page.value.items.count { row in
          ResourceID(String(decoding: row.key.bytes.dropFirst(range.start.bytes.count), as: UTF8.self)) != nil
        }
      }
    } catch {
      self.error = error
    }
  }
}
