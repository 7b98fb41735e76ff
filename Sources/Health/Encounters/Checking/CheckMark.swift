public import QuartetBase
import QuartetJSON

/// A progress report from a running consistency check.
public struct CheckStep: Sendable {
  /// The nation whose keyspace is being checked.
  public var nation: Nation
  /// The number of that keyspace's rows checked so far.
  public var rows: Int
  /// The total number of rows in the keyspace, or nil if unknown.
  public var total: Int?
  /// The checkpoint from which an interrupted check can resume.
  public var mark: CheckMark
}

/// A checkpoint of a consistency check: its position, and its findings so far.
public struct CheckMark: Sendable, CustomStringConvertible {
  var cluster = Identifier.zero
  var nation = Nation.england
  /// The last key that was checked; nil before the first.
  var after: Key?
  /// The number of rows checked so far in `nation`.
  var rows = 0
  var tally = CheckTally()
  /// Resources that hold an unfinished cross-nation request. Only their keys are saved and they are read again on
  /// resuming, because the request's free-text reason must not go into the checkpoint file.
  var unfinished: [RowAddress] = []

  /// Creates a checkpoint at the start of a check.
  public init() {}

  public var description: String { "\(rows) rows of \(nation)" }

  mutating func begin(_ nation: Nation) {
    (self.nation, after, rows) = (nation, nil, 0)
  }

  /// The version of the check's rules. Increment it when they change, to invalidate checkpoints made under older rules.
  private static let rules = 2
  private static var owner: String { "encounters check \(rules) of quartet \(Versions.program)" }

  // MARK: Serialisation

  /// The checkpoint encoded for saving to a file. It contains resource ids, but no patient data.
  public var bytes: [UInt8] {
    let report = tally.report
    return JSONValue.object(present: [
      "made_by": .string(Self.owner), "cluster": .string(cluster.hex), "nation": .string(nation.description),
      "after": after.map { .string(String(decoding: $0.bytes, as: UTF8.self)) }, "rows_of_nation": .integer(rows),
      "faults": .integer(report.faultCount), "notes": .integer(report.noteCount),
      "resources": .integer(report.resources), "versions": .integer(report.versions),
      "requests": .integer(report.requests), "rows": .integer(report.rows), "completed": .integer(report.completed),
      "taken_back": .integer(report.takenBack), "latest": .integer(tally.latest.milliseconds),
      "keyspaces": .array(report.revisions.map { [.string($0.nation.description), .integer($0.revision.rawValue)] }),
      "found": .array(report.faults.map(\.json)),
      "unfinished": .array(
        report.unfinished.map { [.string(($0.id.home ?? nation).description), .string($0.type), .string($0.id.text)] }),
      "index_rows": .array(tally.rows.keys.sorted().compactMap { tally.rows[$0]?.json }),
      "unclaimed": .array(tally.unclaimed.map { [.integer($0.at.milliseconds), $0.fault.json] }),
    ]).serialized()
  }

  /// - Throws: `invalid` if the bytes are not a checkpoint, or another version of Quartet wrote them.
  public init(_ bytes: [UInt8]) throws(EncounterError) {
    guard let json = try? JSONValue(parsing: bytes), let owner = json["made_by"]?.string else {
      throw .invalid("mark", "the file is not a checkpoint of an unfinished check")
    }
    guard owner == Self.owner else { throw .invalid("mark", "this check was started by another version of quartet") }
    guard let read = Self(json) else { throw .invalid("mark", "the checkpoint of the unfinished check is corrupt") }
    self = read
  }

  private init?(_ json: JSONValue) {
    func count(_ name: String) -> Int? { json[name]?.int64.flatMap { Int(exactly: $0) } }
    guard let cluster = json["cluster"]?.string.flatMap({ Identifier($0) }),
      let nation = json["nation"]?.string.flatMap({ Nation($0) }), let rows = count("rows_of_nation"),
      let faults = count("faults"), let notes = count("notes"), let resources = count("resources"),
      let versions = count("versions"), let requests = count("requests"), let all = count("rows"),
      let completed = count("completed"), let takenBack = count("taken_back"),
      let latest = json["latest"]?.int64.flatMap({ Instant(milliseconds: $0) })
    else { return nil }
    (self.cluster, self.nation, self.rows) = (cluster, nation, rows)
    after = json["after"]?.string.map { Key($0) }
    tally.latest = latest
    var report = CheckReport()
    (report.resources, report.versions, report.requests, report.rows) = (resources, versions, requests, all)
    (report.completed, report.takenBack) = (completed, takenBack)
    for item in json["keyspaces"]?.array ?? [] {
      guard let nation = item[0]?.string.flatMap({ Nation($0) }), let revision = item[1]?.uint64 else { return nil }
      report.revisions.append(PatientsFound.KeyspaceRevision(nation: nation, revision: Revision(revision)))
    }
    for item in json["unfinished"]?.array ?? [] {
      guard let nation = item[0]?.string.flatMap({ Nation($0) }), let type = item[1]?.string,
        let id = item[2]?.string.flatMap({ ResourceID($0) })
      else { return nil }
      unfinished.append(RowAddress(nation, Keys.body(type, id)))
    }
    (report.faultCount, report.noteCount) = (faults, notes)
    tally.report = report
    for item in json["found"]?.array ?? [] {
      guard let fault = CheckFault(item) else { return nil }
      tally.restore(fault)
    }
    for item in json["index_rows"]?.array ?? [] {
      guard let row = IndexRowMismatch(item) else { return nil }
      tally.rows[row.key] = row
    }
    for item in json["unclaimed"]?.array ?? [] {
      guard let at = item[0]?.int64.flatMap({ Instant(milliseconds: $0) }),
        let fault = item[1].flatMap({ CheckFault($0) })
      else { return nil }
      tally.unclaimed.append((at, fault))
    }
  }
}

extension CheckFault {
  fileprivate var json: JSONValue {
    [
      "rule": .integer(rule), "nation": .string(nation.description), "message": .string(message),
      "about": .array(about.map { .string($0) }), "note": .bool(isNote),
    ]
  }

  fileprivate init?(_ json: JSONValue) {
    guard let rule = json["rule"]?.int64, let nation = json["nation"]?.string.flatMap({ Nation($0) }),
      let message = json["message"]?.string, let about = json["about"]?.array, let isNote = json["note"]?.bool
    else { return nil }
    self.init(rule: Int(rule), nation: nation, message, about: about.compactMap(\.string), isNote: isNote)
  }
}

extension IndexRowMismatch {
  fileprivate var json: JSONValue {
    [
      "key": .string(String(decoding: key.bytes, as: UTF8.self)), "rule": .integer(rule), "message": .string(message),
      "about": .array(about.sorted().map { .string($0) }), "holders": .array(holders.sorted().map { .string($0) }),
      "unwanted": .bool(isUnwanted),
    ]
  }

  fileprivate init?(_ json: JSONValue) {
    guard let key = json["key"]?.string, let rule = json["rule"]?.int64, let message = json["message"]?.string,
      let about = json["about"]?.array, let holders = json["holders"]?.array, let isUnwanted = json["unwanted"]?.bool
    else { return nil }
    self.init(
      key: Key(key), rule: Int(rule), message: message, about: Set(about.compactMap(\.string)),
      holders: Set(holders.compactMap(\.string)), isUnwanted: isUnwanted)
  }
}
