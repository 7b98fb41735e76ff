import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetWire
import QuartetClient

/// One page of a range, with where it comes from.
struct RangePage: Sendable {
  var result: RangeResult
  var origin: Origin
  /// Of a page that may be stale.
  var age: Staleness?
}

/// A range gathered page by page, all of one revision: what to ask next, and what has come.
struct RangeGathering {
  private let request: EtcdRange
  private let limits: GatewayLimits
  /// Rows that the answer needs at most; 0 for all.
  private let wanted: Int
  private var query: RangeQuery
  private var taken = 0
  /// What has come, as it will leave; or, where the gateway has work of its own on the rows, the rows.
  private var text = RangeText()
  private var rows: [KeyValue] = []
  /// What is held of either.
  private(set) var bytes = 0
  private var isDone = false
  private var more = false
  /// Without its rows. It alone is of the moment of the question: its header and count are the answer's.
  private(set) var first: RangePage?

  init(_ request: EtcdRange, limits: GatewayLimits) {
    self.request = request
    self.limits = limits
    query = request.query
    wanted = query.limit
  }

  /// The next page's question; nil when there is nothing left to ask.
  var next: RangeQuery? {
    guard !isDone else { return nil }
    guard !request.countOnly else { return query }
    var query = query
    query.limit = wanted > 0 ? min(wanted - taken, limits.pageKeysMax) : limits.pageKeysMax
    return query
  }

  /// What a node must have seen to answer the next page: another one than the first page's may be behind it.
  var notBefore: Revision { first == nil ? .zero : query.revision }

  /// - Throws: when the range is larger than the bounds allow, and the answer would not be what was asked for without
  ///   the rest: etcd's clients look at `more` only where they set a limit.
  mutating func add(_ page: RangePage) throws(GatewayError) {
    precondition(!isDone, "a page was added after the range was complete")
    if first == nil {
      first = page
      first?.result.items = []
      // The further pages must be of the state that this one shows.
      if query.revision == .zero { query.revision = page.origin.revision }
    }
    try hold(page.result.items)
    more = page.result.more
    isDone = !more || wanted > 0 && taken >= wanted
    guard !isDone else { return }
    guard let rest = query.rest(after: page.result) else { throw .mismatch(.notApplied) }
    query = rest
    if request.isFinishedHere {
      guard taken < limits.sortKeysMax, bytes < limits.sortBytesMax else { throw .tooMuchToSort(limits) }
    } else if bytes >= limits.rangeBytesMax {
      guard request.limit > 0 else { throw .rangeTooLarge(limits) }
      isDone = true
    }
  }

  private mutating func hold(_ items: [KeyValue]) throws(GatewayError) {
    taken += items.count
    if request.isFinishedHere {
      rows += items
      bytes += items.reduce(0) { $0 + $1.key.bytes.count + ($1.value?.bytes.count ?? 0) }
    } else {
      try text.append(items)
      bytes = text.count
    }
  }

  /// Makes the answer out of what has come, which is held no longer; `more` tells whether the range has other rows.
  mutating func takeAnswer(_ header: JSONValue) throws(GatewayError) -> [UInt8] {
    let count = first?.result.count ?? 0
    guard request.isFinishedHere else { return text.takeAnswer(header, more: more, count: count) }
    let result = request.finish(RangeResult(items: rows, more: more, count: count))
    rows = []
    try text.append(result.items)
    return text.takeAnswer(header, more: result.more, count: count)
  }
}

extension GatewayError {
  fileprivate static func tooMuchToSort(_ limits: GatewayLimits) -> GatewayError {
    .unimplemented(
      "sorting by a target other than KEY, and filters by revision, work only for ranges of at most "
        + "\(limits.sortKeysMax) keys and \(limits.sortBytesMax) bytes; ask for narrower ranges")
  }

  fileprivate static func rangeTooLarge(_ limits: GatewayLimits) -> GatewayError {
    GatewayError(
      .invalidArgument, reason: "tooLarge",
      "the answer to this range would have more than \(limits.rangeBytesMax) bytes; read it in pages: set "
        + "'limit', and repeat the request while the response has 'more'. Use the same 'range_end' and the first response's revision, "
        + "and set 'key' to the last key received, followed by a zero byte")
  }
}
