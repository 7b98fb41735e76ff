import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetModel
import QuartetNetwork
import QuartetWire

/// Serves one `create_request` of etcd's WatchRequest.
struct EtcdWatch: Sendable {
  let range: KeyRange
  /// The first revision to deliver. Zero means that the watch starts after the current revision.
  private let start: UInt64
  private let wantsMarks: Bool
  private let wantsPrevious: Bool
  private var id: Int64
  private var (skipsPuts, skipsDeletions): (Bool, Bool) = (false, false)

  init(from reader: inout MessageReader) throws(GatewayError) {
    guard try reader.take("cancel_request") == nil else {
      throw .unimplemented("field 'cancel_request' is not supported: close the connection to end its watches")
    }
    guard try reader.take("progress_request") == nil else {
      throw .unimplemented("field 'progress_request' is not supported: set 'progress_notify' in 'create_request'")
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

  /// Reads the watches of one body. As in etcd, a watch without an id gets the lowest one that is free.
  static func all(in body: [UInt8]) throws(GatewayError) -> [EtcdWatch] {
    var watches: [EtcdWatch] = []
    var taken: Set<Int64> = []
    for var reader in try MessageReader.stream(body: body) {
      var watch = try EtcdWatch(from: &reader)
      if watch.id == 0 {
        while taken.contains(watch.id) { watch.id += 1 }
      }
      guard !taken.contains(watch.id) else { throw .invalid("two watches have the same 'watch_id': \(watch.id)") }
      taken.insert(watch.id)
      watches.append(watch)
    }
    return watches
  }

  /// Determines the revision after which the watch starts. A failure here becomes an ordinary HTTP error, because the
  /// stream has not begun yet.
  func begin(on source: any ChangeSource, timeout: Interval) async throws(GatewayError) -> WatchStart {
    do {
      let origin = try await bounds(source, timeout).origin
      return WatchStart(origin: origin, after: start == 0 ? origin.revision : Revision(start - 1))
    } catch {
      throw GatewayError(error)
    }
  }

  private func bounds(_ source: any ChangeSource, _ timeout: Interval) async throws(QuartetError) -> ChangeReply {
    var query = ChangeQuery(range: range, after: .zero, through: Revision(1))
    query.takesCompacted = true
    return try await source.changes(query, options: ReadOptions(timeout: timeout))
  }

  func created(_ start: WatchStart) -> JSONValue {
    message(["created": true], from: start.origin, delivered: start.after)
  }

  /// Streams the messages that follow the initial `created` message, until the client disconnects or the watch fails.
  /// - Parameter admit: is called for each update, and throws if the caller no longer has permission.
  func serve(
    _ source: MeteredSource, from start: WatchStart, to stream: WatchStream, admit: () throws(GatewayError) -> Void
  ) async {
    var origin = start.origin
    var delivered = start.after
    var sentAt = Clock.now()
    do {
      var options = WatchOptions(wantsPrevious: wantsPrevious)
      options.followsEtcd = true
      for try await update in source.watch(range, after: delivered, options: options) {
        try admit()
        let isRevisionWhole = update.through > delivered
        defer { if isRevisionWhole { source.release() } }
        // Encode the events before advancing `delivered`, because encoding may throw.
        let events = try update.changes.filter { $0.isDeletion ? !skipsDeletions : !skipsPuts }.map(event)
        if let newer = update.origin, newer.revision >= origin.revision { origin = newer }
        delivered = update.through
        // Send a progress notification each second even if changes keep arriving and are all filtered out.
        let isMarkDue = wantsMarks && (update.changes.isEmpty || Clock.now() - sentAt >= .seconds(1))
        guard !events.isEmpty || isMarkDue else { continue }
        sentAt = Clock.now()
        let age = update.isBehind ? Staleness(age: update.age ?? .zero, isLeast: update.age == nil) : nil
        let next = message(
          ["events": events.isEmpty ? nil : .array(events)], from: origin, delivered: delivered, age: age)
        guard await stream.send(next) else { return }
      }
    } catch let error as QuartetError where error.code == .compacted {
      let oldest = await oldestStart(source, after: delivered)
      let reason =
        "the changes of revision \(delivered.rawValue + 1) are compacted: read the keys again, or watch from "
        + "'compact_revision', which is the first revision after the compacted ones"
      let last = message(
        ["canceled": true, "compact_revision": .protobuf(oldest), "cancel_reason": .string(reason)],
        from: origin, delivered: delivered)
      _ = await stream.send(last)
    } catch {
      let reason = (error as? GatewayError)?.explanation ?? (error as? QuartetError)?.message ?? "the watch has failed"
      let last = message(["canceled": true, "cancel_reason": .string(reason)], from: origin, delivered: delivered)
      _ = await stream.send(last)
    }
  }

  /// Returns the oldest revision from which a new watch can start. That is one past the compacted revision, because
  /// compaction has removed that revision's deletions.
  private func oldestStart(_ source: MeteredSource, after delivered: Revision) async -> UInt64 {
    let now = try? await bounds(source, .seconds(2))
    // A watch also fails as "compacted" at a gap that a restore has left in the revisions. The compacted revision is
    // then not beyond `delivered`, so tell the client to start after the current revision instead.
    let known = now.map { $0.page.compacted > delivered ? $0.page.compacted : $0.origin.revision } ?? .zero
    return max(known.rawValue, delivered.rawValue + 1) + 1
  }

  private func event(_ change: KeyChange) throws(GatewayError) -> JSONValue {
    .object(present: [
      "type": change.isDeletion ? "DELETE" : nil, "kv": try EtcdAnswer.item(change.item),
      "prev_kv": try change.previous.map(EtcdAnswer.item),
    ])
  }

  /// Builds a watch response. Clients resume after the revision in its header, so that revision must not be later than
  /// the last change that was delivered.
  private func message(
    _ fields: KeyValuePairs<String, JSONValue?>, from origin: Origin, delivered: Revision, age: Staleness? = nil
  ) -> JSONValue {
    var origin = origin
    // `delivered` is in the future if the watch starts at a future revision, so cap it at the current one. Report at
    // least 1, because zero is omitted from the JSON, and a client that resumes from zero starts at "now". Reporting 1
    // skips no event, because revision 1 only creates the keyspace.
    origin.revision = max(min(delivered, origin.revision), Revision(1))
    var result = JSONValue.object(present: [
      "header": EtcdAnswer.header(origin, age: age), "watch_id": id == 0 ? nil : .protobuf(id),
    ])
    for (name, value) in fields { result.setMember(name, to: value) }
    return ["result": result]
  }
}

/// Where a watch begins.
struct WatchStart: Sendable {
  let origin: Origin
  /// The watch delivers only changes after this revision.
  let after: Revision
}
