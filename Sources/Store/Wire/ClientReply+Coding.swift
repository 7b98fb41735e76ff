public import QuartetBase
import QuartetModel

/// | bytes | what |
/// |---|---|
/// | 1 | 1 hello, 2 applied, 3 read, 4 cluster, 5 status, 6 identity, 7 done, 8 digest, 9 failed, 10 changes, 11 cut |
/// | 2 | version: ``version``, or ``fullVersion`` with what protocol 2 adds, 3 to 8 for a status with facts, or 6 for a map |
/// | 8 | number of the request |
/// | … | header: keyspace, revision (8), node, nation, cluster (16), term (8) |
/// | … | ``fullVersion``: the cluster's time (optional, 8) |
/// | … | hello: version (2). applied: result (blob), log time (8). The others: their value. done: nothing |
/// | … | ``fullVersion`` of a status: its detail (optional) |
/// | … | version 3: the same, and then the facts |
/// | … | version 4: the same, and then the callers (a list) |
/// | … | version 5: the same, and then the certificates |
/// | … | version 6 of a status: as version 4, and then the certificates (optional) and the snapshots (a list) |
/// | … | version 6: the map, and then the busy nodes (names) |
/// | … | version 7 of a status: as version 6, and then whether it lacks files (1) and the stalled nodes (names) |
/// | … | version 8 of a status: as version 7, and then the shared settings and, if it has backups, their keys |
extension ClientReply: WireForm {
  /// Without anything that protocol 2 adds.
  public static let version: UInt16 = 1
  /// Only clients of protocol 2 are sent it.
  public static let fullVersion: UInt16 = 2

  fileprivate static let factsVersion: UInt16 = 3
  fileprivate static let callersVersion: UInt16 = 4
  fileprivate static let certificatesVersion: UInt16 = 5
  fileprivate static let snapshotsVersion: UInt16 = 6
  private static let busyNodesVersion: UInt16 = 6
  fileprivate static let faultsVersion: UInt16 = 7
  fileprivate static let settingsVersion: UInt16 = 8

  /// The lowest version that holds all of this reply.
  private var versionNeeded: UInt16 {
    if case .status(let status) = body, let detail = status.detail {
      guard let facts = detail.facts else { return Self.fullVersion }
      guard facts.callers != nil else { return Self.factsVersion }
      guard facts.settings == nil else { return Self.settingsVersion }
      guard !facts.lacksFiles, facts.stalledNodes.isEmpty else { return Self.faultsVersion }
      guard facts.snapshots.isEmpty else { return Self.snapshotsVersion }
      return facts.certificates == nil ? Self.callersVersion : Self.certificatesVersion
    }
    if case .cluster = body, !busyNodes.isEmpty { return Self.busyNodesVersion }
    return header.time == nil ? Self.version : Self.fullVersion
  }

  public func encode(into writer: inout ByteWriter) {
    let version = versionNeeded
    let isFull = version >= Self.fullVersion
    writer.u8(body.tag)
    writer.u16(version)
    writer.u64(number)
    header.write(to: &writer)
    if isFull {
      writer.bool(header.time != nil)
      if let time = header.time { writer.i64(time.milliseconds) }
    }
    switch body {
    case .hello(let version): writer.u16(version)
    case .applied(let result, let logTime):
      writer.blob(result)
      writer.i64(logTime.nanoseconds)
    case .read(let result): result.write(to: &writer)
    case .cluster(let map):
      map.write(to: &writer)
      if version == Self.busyNodesVersion { writer.names(busyNodes) }
    case .status(let status):
      status.write(to: &writer)
      if isFull {
        writer.bool(status.detail != nil)
        status.detail?.write(to: &writer)
        status.detail?.facts?.write(to: &writer)
        if let callers = status.detail?.facts?.callers { writer.list(callers) }
        if version >= Self.snapshotsVersion { writer.bool(status.facts.certificates != nil) }
        if version >= Self.certificatesVersion { status.detail?.facts?.certificates?.write(to: &writer) }
        if version >= Self.snapshotsVersion { writer.list(status.facts.snapshots) }
        if version >= Self.faultsVersion {
          writer.bool(status.facts.lacksFiles)
          writer.names(status.facts.stalledNodes)
        }
        if version >= Self.settingsVersion {
          status.facts.settings?.write(to: &writer)
          status.facts.backup?.writeKeys(to: &writer)
        }
      }
    case .identity(let identity): identity.write(to: &writer)
    case .done: break
    case .digest(let result): result.write(to: &writer)
    case .failed(let failure): failure.write(to: &writer)
    case .changes(let page, let staleness):
      page.write(to: &writer)
      writer.staleness(staleness)
    case .cut(let supplier, let keys):
      writer.text(supplier)
      writer.count(keys.count)
      for key in keys { writer.digest(key) }
    }
  }

  public init(decoding bytes: [UInt8]) throws(DecodeError) { try self.init(payload: ByteReader(bytes)) }

  /// Reads all that is left of `payload`.
  package init(payload: ByteReader) throws(DecodeError) {
    var reader: ByteReader = payload
    let tag = try reader.u8("reply kind")
    let version = try reader.u16("reply version")
    guard (Self.version...Self.settingsVersion).contains(version) else { throw .unknownVersion(version) }
    number = try reader.u64("reply number")
    header = try ReplyHeader(from: &reader)
    if version >= Self.fullVersion, try reader.bool("whether the reply has a time") {
      header.time = WallTime(milliseconds: try reader.i64("reply's time"))
    }
    body = try Body(tag: tag, version: version, from: &reader)
    if version == Self.busyNodesVersion, case .cluster = body {
      for _ in 0..<(try reader.count("busy nodes", limit: Bounds.nodesMax, each: 4)) {
        busyNodes.append(try reader.name("busy node"))
      }
    }
    guard version == versionNeeded else { throw .invalid(field: "reply version") }
    try reader.finish()
  }
}

extension ClientReply.Body {
  fileprivate static let statusTag: UInt8 = 5

  fileprivate var tag: UInt8 {
    switch self {
    case .hello: 1
    case .applied: 2
    case .read: 3
    case .cluster: 4
    case .status: Self.statusTag
    case .identity: 6
    case .done: 7
    case .digest: 8
    case .failed: 9
    case .changes: 10
    case .cut: 11
    }
  }

  fileprivate init(tag: UInt8, version: UInt16, from reader: inout ByteReader) throws(DecodeError) {
    switch tag {
    case 1: self = .hello(version: try reader.u16("version"))
    case 2:
      let result = try reader.blob("result", limit: Bounds.resultBytesMax)
      self = .applied(result: result, logTime: try reader.logTime("log time"))
    case 3: self = .read(try ReadResult(from: &reader))
    case 4: self = .cluster(try ClusterMap(from: &reader))
    case Self.statusTag:
      var status = try NodeStatus(from: &reader)
      if version >= ClientReply.fullVersion, try reader.bool("whether the status has detail") {
        var detail = try NodeStatus.Detail(from: &reader)
        if version >= ClientReply.factsVersion { detail.facts = try NodeStatus.Facts(from: &reader) }
        if version >= ClientReply.callersVersion {
          let limit = 2 * Bounds.groupsMax * CallerUse.namesMax
          detail.facts?.callers = try reader.list("status' callers", limit: limit, each: CallerUse.byteCountMin)
        }
        let hasSnapshots: Bool = version >= ClientReply.snapshotsVersion
        if hasSnapshots ? try reader.bool("whether the status has certificates") : version == ClientReply.certificatesVersion {
          detail.facts?.certificates = try CertificateReport(from: &reader)
        }
        if hasSnapshots { detail.facts?.snapshots = try reader.list("status' snapshots", limit: Bounds.groupsMax, each: 7) }
        if version >= ClientReply.faultsVersion {
          detail.facts?.lacksFiles = try reader.bool("status' lack of files")
          detail.facts?.stalledNodes = try reader.names("status' stalled nodes", limit: Bounds.nodesMax)
        }
        if version >= ClientReply.settingsVersion {
          detail.facts?.settings = try SharedSettings(from: &reader)
          try detail.facts?.backup?.readKeys(from: &reader)
        }
        status.detail = detail
      }
      self = .status(status)
    case 6: self = .identity(try NodeIdentity(from: &reader))
    case 7: self = .done
    case 8: self = .digest(try DigestResult(from: &reader))
    case 9: self = .failed(try Failure(from: &reader))
    case 10: self = .changes(try ChangePage(from: &reader), try reader.staleness())
    case 11:
      let supplier = try reader.text("cut's supplier", limit: Principal.bytesMax)
      var keys: [Digest] = []
      for _ in 0..<(try reader.count("cut's keys", limit: Bounds.nodesMax, each: 32)) {
        keys.append(try reader.digest("cut's key"))
      }
      self = .cut(supplier: supplier, keys: keys)
    default: throw .invalid(field: "reply kind")
    }
  }
}

extension ReplyHeader: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.text(keyspace)
    writer.u64(revision.rawValue)
    writer.text(node)
    writer.text(nation)
    writer.identifier(cluster)
    writer.u64(term)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    keyspace = try reader.name("reply's keyspace")
    revision = try reader.revision("reply's revision")
    node = try reader.name("reply's node")
    nation = try reader.name("reply's nation")
    cluster = try reader.identifier("reply's cluster")
    term = try reader.counter("reply's term")
  }
}

/// Code (2), outcome (1), message, leader.
extension Failure: WirePart {
  /// Released programs switch over ``FailureCode``, so these reasons have a number but no case.
  private static let undoneCode: UInt16 = 1_000
  private static let overRateCode: UInt16 = 1_001

  func write(to writer: inout ByteWriter) {
    writer.u16(isUndone ? Self.undoneCode : isOverRate ? Self.overRateCode : code.rawValue)
    writer.u8(outcome.rawValue)
    writer.prose(message)
    writer.text(leader)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    let number = try reader.u16("failure's code")
    let known: FailureCode? =
      switch number {
      case Self.undoneCode: .requestReused
      case Self.overRateCode: .overloaded
      default: FailureCode(rawValue: number)
      }
    guard let code = known else { throw .invalid(field: "failure's code") }
    guard let outcome = Outcome(rawValue: try reader.u8("failure's outcome")) else {
      throw .invalid(field: "failure's outcome")
    }
    let message = try reader.prose("failure's message")
    self.init(code: code, outcome: outcome, message: message, leader: try reader.name("failure's leader"))
    isUndone = number == Self.undoneCode
    isOverRate = number == Self.overRateCode
  }
}
