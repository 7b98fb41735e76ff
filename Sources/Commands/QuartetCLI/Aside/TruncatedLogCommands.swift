import QuartetBase
import QuartetJSON
import QuartetModel
import QuartetStorage

/// The uncommitted commands that a node removed in one truncation of its Raft log, formatted for `quartet aside`.
struct TruncatedLogCommands {
  static let mark = "perhaps never acknowledged"

  let name: TruncatedFiles.FileName
  let records: [TruncatedFiles.Record]
  let isDamaged: Bool
  let export: String?

  /// Returns nil if the running node has dropped the file since it was listed.
  init?(_ name: TruncatedFiles.FileName, in files: TruncatedFiles) throws(StorageError) {
    self.name = name
    export = try files.export(of: name)
    do throws(StorageError) { (records, isDamaged) = try files.read(name) } catch {
      if error.isMissing { return nil }
      throw error
    }
  }

  var text: String {
    let count = "\(records.count) command\(records.count == 1 ? "" : "s")"
    let time = records.last.map { "last proposed at \(UTCText.time($0.time)), " } ?? ""
    return "\(name.id): \(count) of '\(name.keyspace)' (\(name.from) to \(name.through)), \(Self.mark), \(time)"
      + (isDamaged ? "corrupt, " : "") + (export == nil ? "not exported" : "exported")
  }

  var json: JSONValue {
    [
      "id": .string(name.id), "keyspace": .string(name.keyspace), "from": .integer(name.from),
      "through": .integer(name.through), "status": .string(Self.mark), "commands": .integer(records.count),
      "proposed": records.last.map { JSONValue.string(UTCText.time($0.time)) } ?? .null,
      "damaged": .bool(isDamaged), "exported": .bool(export != nil),
    ]
  }

  // MARK: Export

  static func line(_ record: TruncatedFiles.Record, _ values: ExportValueEncoder) -> JSONValue {
    var members = [
      JSONMember("index", .integer(record.index)), JSONMember("term", .integer(record.term)),
      JSONMember("proposed", .string(UTCText.time(record.time))), JSONMember("status", .string(mark)),
    ]
    guard let logged = try? LoggedCommand(record.payload) else {
      return .object(members + [kind("unknown"), ByteForm.base64.member("payload", record.payload)])
    }
    let envelope = logged.command.envelope
    let origin = [
      ("writer", logged.writer.description), ("user", envelope.actor.principal),
      ("request", envelope.request == .zero ? "" : envelope.request.description),
    ]
    for (name, text) in origin where !text.isEmpty { members.append(JSONMember(name, .string(text))) }
    return .object(members + describe(logged.command.body, values))
  }

  private static func kind(_ name: String) -> JSONMember { JSONMember("command", .string(name)) }

  private static func describe(_ body: CommandBody, _ values: ExportValueEncoder) -> [JSONMember] {
    switch body {
    case .openSession: return [kind("open-session")]
    case .closeSession: return [kind("close-session")]
    case .compact(let revision): return [kind("compact"), JSONMember("through", .integer(revision.rawValue))]
    case .transaction(let transaction):
      if let step = transaction.leaseStep { return describe(step) }
      return [
        kind("transaction"), JSONMember("compare", .array(transaction.compares.map(condition))),
        JSONMember("success", .array(transaction.success.compactMap { change($0, transaction.leases, values) })),
        JSONMember("failure", .array(transaction.failure.compactMap { change($0, transaction.leases, values) })),
      ]
    }
  }

  private static func describe(_ step: LeaseStep) -> [JSONMember] {
    switch step {
    case .grant: [kind("grant-lease")]
    case .renew(let lease): [kind("renew-lease"), JSONMember("lease", .integer(lease.rawValue))]
    case .revoke(let lease): [kind("revoke-lease"), JSONMember("lease", .integer(lease.rawValue))]
    case .expire: [kind("expire-leases")]
    case .inspect, .list: [kind("read-leases")]
    }
  }

  private static func condition(_ compare: Compare) -> JSONValue {
    let relation =
      switch compare.relation {
      case .equal: "equal"
      case .notEqual: "not-equal"
      case .greater: "greater"
      case .less: "less"
      }
    let target =
      switch compare.target {
      case .version(let version): JSONMember("version", .integer(version))
      case .createRevision(let revision): JSONMember("create_revision", .integer(revision.rawValue))
      case .modRevision(let revision): JSONMember("mod_revision", .integer(revision.rawValue))
      case .value(let digest): JSONMember("value_sha256", .string(digest.description))
      }
    return .object([ByteForm.automatic.member("key", compare.key.bytes), JSONMember("is", .string(relation)), target])
  }

  /// Returns a put or delete as JSON, with the same field names as the export of a divergent history. Nil for a read.
  private static func change(_ operation: Operation, _ leases: [Key: LeaseID], _ values: ExportValueEncoder)
    -> JSONValue?
  {
    let form = ByteForm.automatic
    switch operation {
    case .range: return nil
    case .put(let key, let value, _):
      var members = [form.member("key", key.bytes)] + values.members(of: value, at: key)
      if let lease = leases[key] { members.append(JSONMember("lease", .integer(lease.rawValue))) }
      return .object(members + [JSONMember("deleted", .bool(false))])
    case .delete(let range, _):
      var members = [form.member("key", range.start.bytes)]
      if range != KeyRange(only: range.start) {
        members.append(range.end.map { form.member("end", $0.bytes) } ?? JSONMember("end", .null))
      }
      return .object(members + [JSONMember("deleted", .bool(true))])
    }
  }
}
