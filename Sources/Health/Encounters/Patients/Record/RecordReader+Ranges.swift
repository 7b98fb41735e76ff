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
    let rangesAtOnce = 64
    let missing = Dictionary(
      uniqueKeysWithValues: ranges.map { nation, ranges in
        (nation, Array(Set(ranges)).filter { rowsRead[nation]?[$0] == nil })
      })
    for start in stride(from: 0, to: missing.values.map(\.count).max() ?? 0, by: rangesAtOnce) {
      let (store, options) = (store, ReadOptions(timeout: timeout()))
      let answers = try await store.inEachNation { (nation) async throws(QuartetError) in
        let some = (missing[nation] ?? []).dropFirst(start).prefix(rangesAtOnce)
        return try await Self.read(some, from: store.store(of: nation), options)
      }
      for (nation, rows) in try answers.all() { rowsRead[nation, default: [:]].merge(rows) { first, _ in first } }
    }
    return Nation.allCases.flatMap { nation in
      (ranges[nation] ?? []).flatMap { rowsRead[nation]?[$0] ?? [] }.map { (nation, $0) }
    }
  }

  private static func read(
    _ ranges: ArraySlice<KeyRange>, from keyspace: EncryptedKeyspace<Store>, _ options: ReadOptions
  )
    async throws(QuartetError) -> [KeyRange: [KeyValue]]
  {
    let results = await withTaskGroup(of: RangeRows.self) { group in
      for range in ranges { group.addTask { await RangeRows(range, of: keyspace, options) } }
      return await group.reduce(into: []) { $0.append($1) }
    }
    if let error = results.lazy.compactMap(\.error).first { throw error }
    return Dictionary(results.map { ($0.range, $0.rows) }) { first, _ in first }
  }
}

/// All rows of one range, or why they could not be read.
private struct RangeRows: Sendable {
  let range: KeyRange
  private(set) var rows: [KeyValue] = []
  private(set) var error: QuartetError?

  init(_ range: KeyRange, of keyspace: some KeyValueStore, _ options: ReadOptions) async {
    self.range = range
    var pages = keyspace.pages(RangeQuery(range: range), options: options).makeAsyncIterator()
    do throws(QuartetError) {
      while let page = try await pages.next() { rows += page.value.items }
    } catch {
      self.error = error
    }
  }
}
