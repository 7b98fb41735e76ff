import QuartetBase
import QuartetModel

/// 1 range (its result), 2 history (list, more (1)), 3 outcome, 4 a history whose list is
/// followed by the stamp of each row (optional); then the staleness.
extension ReadResult: WirePart {
  func write(to writer: inout ByteWriter) {
    switch value {
    case .range(let result):
      writer.u8(1)
      result.write(to: &writer)
    case .history(let items, let more):
      let hasStamps = items.contains { $0.stamp != nil }
      writer.u8(hasStamps ? 4 : 2)
      writer.list(items)
      for item in items where hasStamps {
        writer.bool(item.stamp != nil)
        item.stamp?.write(to: &writer)
      }
      writer.bool(more)
    case .outcome(let outcome):
      writer.u8(3)
      outcome.write(to: &writer)
    }
    writer.staleness(staleness)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    let kind = try reader.u8("read result")
    switch kind {
    case 1: value = .range(try RangeResult(from: &reader))
    case 2, 4:
      var items: [HistoryItem] = try reader.list(
        "history", limit: Limits.rangeKeysMax, each: KeyValue.byteCountMin + 1)
      for place in items.indices where kind == 4 {
        if try reader.bool("row has a stamp") { items[place].stamp = try Stamp(from: &reader) }
      }
      guard kind == 2 || items.contains(where: { $0.stamp != nil }) else { throw .invalid(field: "read result") }
      value = .history(items, more: try reader.bool("more"))
    case 3: value = .outcome(try RequestOutcome(from: &reader))
    default: throw .invalid(field: "read result")
    }
    staleness = try reader.staleness()
  }
}

extension ByteWriter {
  /// 0 for none, 1 if the answer is so old at most, 2 at least; then the age (8).
  mutating func staleness(_ value: Staleness?) {
    u8(value.map { $0.isLeast ? 2 : 1 } ?? 0)
    if let value { interval(value.age) }
  }
}

extension ByteReader {
  mutating func staleness() throws(DecodeError) -> Staleness? {
    let kind = try u8("staleness")
    guard kind <= 2 else { throw .invalid(field: "staleness") }
    return kind == 0 ? nil : Staleness(age: try interval("age"), isLeast: kind == 2)
  }
}

/// 1 applied (revision (8), succeeded (1), log time (8), result (blob)), 2 not remembered.
extension RequestOutcome: WirePart {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .applied(let revision, let succeeded, let logTime, let result):
      writer.u8(1)
      writer.u64(revision.rawValue)
      writer.bool(succeeded)
      writer.i64(logTime.nanoseconds)
      writer.blob(result)
    case .notRemembered: writer.u8(2)
    }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    switch try reader.u8("request's outcome") {
    case 1:
      let revision = try reader.revision("outcome's revision")
      let succeeded = try reader.bool("succeeded")
      let logTime = try reader.logTime("outcome's log time")
      let result = try reader.blob("outcome's result", limit: Bounds.resultBytesMax)
      self = .applied(revision: revision, succeeded: succeeded, logTime: logTime, result: result)
    case 2: self = .notRemembered
    default: throw .invalid(field: "request's outcome")
    }
  }
}

/// Set hash (32), rows (8), whether there is a next key (1), the key, members (list of 32 and 32), damaged (list of
/// 32), error.
extension DigestResult: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.digest(setHash)
    writer.u64(rows)
    writer.bool(next != nil)
    if let next { writer.blob(next.bytes) }
    writer.list(members)
    writer.count(damaged.count)
    for digest in damaged { writer.digest(digest) }
    writer.prose(error)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    setHash = try reader.digest("set hash")
    rows = try reader.counter("rows")
    next = try reader.bool("next key's presence") ? try reader.bound("next key") : nil
    members = try reader.list("members", limit: Bounds.digestRowsMax, each: 64)
    damaged = []
    for _ in 0..<(try reader.count("damaged rows", limit: Bounds.digestRowsMax, each: 32)) {
      damaged.append(try reader.digest("damaged row"))
    }
    error = try reader.prose("error")
  }
}

extension DigestResult.Member: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.digest(key)
    writer.digest(member)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    key = try reader.digest("member's key hash")
    member = try reader.digest("member")
  }
}
