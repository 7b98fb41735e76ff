import QuartetBase
import QuartetClient
import QuartetHTTP
import QuartetJSON
import QuartetModel
import QuartetWire

/// Serves etcd's WatchRequest with one `create_request`, as a stream of one message a chunk.
struct EtcdWatch: Sendable {
  let range: KeyRange
  /// Zero stands for now.
  private let start: UInt64
  private let wantsMarks: Bool
  private let wantsPrevious: Bool
  private let id: Int64
  private var (skipsPuts, skipsDeletions): (Bool, Bool) = (false, false)

  init(from reader: inout MessageReader) throws(GatewayError) {
    for other in ["cancel_request", "progress_request"] where try reader.take(other) != nil {
      throw .unimplemented("field '\(other)' is not served: a stream has one watch, and ends with its connection")
    }
    let given = try reader.message("create_request")
    try reader.finish()
    guard var request = given else { throw .invalid("field 'create_request' is missing") }
    range = try KeyRange(etcd: &request)
    start = try request.uint64("start_revision") ?? 0
    wantsMarks = try request.bool("progress_notify")
    wantsPrevious = try request.bool("prev_kv")
    id = try request.int64("watch_id") ?? 0
    _ = try request.bool("fragment")
    let filters = try request.take("filters") ?? []
    for filter in filters.array ?? [.null] {
      switch filter {
      case "NOPUT", .integer(0): skipsPuts = true
      case "NODELETE", .integer(1): skipsDeletions = true
      default: throw .invalid("field '\(request.name(of: "filters"))' must be an array of NOPUT and NODELETE")
      }
    }
    try request.finish()
  }

  /// Fixes the start. What is refused here is an ordinary error, because no stream has begun.
  func begin(on source: any ChangeSource, timeout: Interval) async throws(GatewayError) -> Origin {
    do { return try await bounds(source, timeout).origin } catch { throw GatewayError(error) }
  }

  private func bounds(_ source: any ChangeSource, _ timeout: Interval) async throws(QuartetError) -> ChangeReply {
    var query = ChangeQuery(range: range, after: .zero, through: Revision(1))
    query.takesCompacted = true
    return try await source.changes(query, options: ReadOptions(timeout: timeout))
  }

  /// - Parameter admit: throws if the caller has lost its right. It is asked before each message.
  func serve(
    _ source: MeteredSource, from first: Origin, to stream: HTTPStream, admit: () throws(GatewayError) -> Void
  ) async {
    var (origin, through) = (first, start == 0 ? first.revision : Revision(start - 1))
    guard await send(["created": true], origin, to: stream) else { return }
    do {
      for try await update in source.watch(range, after: through, options: WatchOptions(wantsPrevious: wantsPrevious)) {
        try admit()
        let isRevisionWhole = update.through > through
        defer { if isRevisionWhole { source.release() } }
        (origin, through) = (update.origin ?? origin, update.through)
        // Clients resume after the header's revision, so it must not pass a change that they have not got.
        origin.revision = through
        let events = try update.changes.filter { $0.isDeletion ? !skipsDeletions : !skipsPuts }.map(event)
        guard !events.isEmpty || wantsMarks && update.changes.isEmpty else { continue }
        let age = update.isBehind ? Staleness(age: update.age ?? .zero, isLeast: update.age == nil) : nil
        guard await send(["events": events.isEmpty ? nil : .array(events)], origin, age: age, to: stream) else {
          return
        }
      }
    } catch let error as QuartetError where error.code == .compacted {
      let now = try? await bounds(source, .seconds(2))
      // A revision that is refused though it is not compacted was skipped by a restore.
      let known = now.map { $0.page.compacted > through ? $0.page.compacted : $0.origin.revision } ?? .zero
      let oldest = max(known.rawValue, through.rawValue + 1) + 1
      _ = await send(["canceled": true, "compact_revision": .protobuf(oldest)], origin, to: stream)
    } catch {
      let reason = (error as? GatewayError)?.explanation ?? (error as? QuartetError)?.message ?? "the watch has failed"
      _ = await send(["canceled": true, "cancel_reason": .string(reason)], origin, to: stream)
    }
  }

  private func event(_ change: KeyChange) throws(GatewayError) -> JSONValue {
    .object(present: [
      "type": change.isDeletion ? "DELETE" : nil, "kv": try EtcdAnswer.item(change.item),
      "prev_kv": try change.previous.map(EtcdAnswer.item),
    ])
  }

  private func send(
    _ fields: KeyValuePairs<String, JSONValue?>, _ origin: Origin, age: Staleness? = nil, to stream: HTTPStream
  ) async -> Bool {
    var result = JSONValue.object(present: [
      "header": EtcdAnswer.header(origin, age: age), "watch_id": id == 0 ? nil : .protobuf(id),
    ])
    for (name, value) in fields { result.setMember(name, to: value) }
    let message: JSONValue = ["result": result]
    return await stream.send(message.serialized() + [UInt8(ascii: "\n")])
  }
}
