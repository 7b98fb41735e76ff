public import QuartetBase
public import QuartetModel

extension Pages {
  /// All rows of a range in key order, at one revision. It holds one page of at most 4 MiB at a time.
  ///
  /// ```swift
  /// let rows = try await keyspace.allRows(prefix: "rota/")
  /// for try await row in rows { print(row.key) }
  /// for try await update in keyspace.watch(KeyRange(prefix: "rota/"), after: rows.revision) { … }
  /// ```
  ///
  /// Iterating throws `compacted` if the revision is compacted before the last page is read.
  public struct Rows: AsyncSequence, Sendable {
    /// The revision at which all rows are read. Watch after it to get every later change.
    public let revision: Revision
    /// The number of rows.
    public let count: Int
    private let start: AsyncIterator

    fileprivate init(_ pages: Pages) async throws(QuartetError) {
      var rest: Pages.Iterator = pages.makeAsyncIterator()
      guard let first = try await rest.next() else { preconditionFailure("a range has at least one page") }
      revision = pages.query.revision == .zero ? first.revision : pages.query.revision
      count = first.value.count ?? first.value.items.count
      start = AsyncIterator(page: first.value.items[...], rest: rest)
    }

    public func makeAsyncIterator() -> AsyncIterator { start }

    public struct AsyncIterator: AsyncIteratorProtocol, Sendable {
      fileprivate var page: ArraySlice<KeyValue>
      fileprivate var rest: Pages.Iterator

      public mutating func next() async throws(QuartetError) -> KeyValue? { try await next(isolation: #isolation) }

      public mutating func next(isolation actor: isolated (any _Concurrency.Actor)?) async throws(QuartetError)
        -> KeyValue?
      {
        while page.isEmpty {
          guard let next = try await rest.next(isolation: actor) else { return nil }
          page = next.value.items[...]
        }
        return page.popFirst()
      }
    }
  }
}

extension KeyValueStore {
  /// Reads all rows whose keys begin with `prefix`, at one revision and in bounded memory.
  ///
  /// ```swift
  /// for try await row in try await keyspace.allRows(prefix: "rota/") { print(row.key) }
  /// ```
  ///
  /// - Parameter options: applies to each page.
  public func allRows(prefix: String, keysOnly: Bool = false, options: ReadOptions = .standard)
    async throws(QuartetError) -> Pages<Self>.Rows
  {
    try await allRows(in: KeyRange(prefix: prefix), keysOnly: keysOnly, options: options)
  }

  /// Reads all rows of `range`, at one revision and in bounded memory.
  ///
  /// ```swift
  /// let january = try await keyspace.allRows(in: KeyRange(start: "shift/2027-01", end: "shift/2027-02"))
  /// ```
  public func allRows(in range: KeyRange, keysOnly: Bool = false, options: ReadOptions = .standard)
    async throws(QuartetError) -> Pages<Self>.Rows
  {
    try await Pages.Rows(pages(RangeQuery(range: range, keysOnly: keysOnly), options: options))
  }
}

extension RevisionView {
  /// Reads all rows whose keys began with `prefix` at this revision.
  ///
  /// ```swift
  /// let before = try await keyspace.asOf(revision).allRows(prefix: "rota/")
  /// ```
  public func allRows(prefix: String, keysOnly: Bool = false, options: ReadOptions = .standard)
    async throws(QuartetError) -> Pages<Store>.Rows
  {
    try await allRows(in: KeyRange(prefix: prefix), keysOnly: keysOnly, options: options)
  }

  /// Reads all rows that `range` had at this revision.
  ///
  /// ```swift
  /// let before = try await keyspace.asOf(revision).allRows(in: .all)
  /// ```
  public func allRows(in range: KeyRange, keysOnly: Bool = false, options: ReadOptions = .standard)
    async throws(QuartetError) -> Pages<Store>.Rows
  {
    try await Pages.Rows(pages(RangeQuery(range: range, keysOnly: keysOnly), options: options))
  }
}
