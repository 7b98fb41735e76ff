public import QuartetBase
import QuartetJSON

/// An id that a source (a supplier's system or a server) uses for a resource. It is unique only within that source,
/// because suppliers each number their patients from 1.
public struct SourceID: Hashable, Sendable, Codable {
  /// The source's name, or its base URL.
  public var source: String
  /// The FHIR resource type, such as `Patient`.
  public var type: String
  public var id: String

  public init(source: String, type: String, id: String) {
    self.source = source
    self.type = type
    self.id = id
  }
}

/// Maps a source system's id to a stored resource.
public struct SourceLink: Hashable, Sendable, Codable {
  public var id: SourceID
  /// The resource's id in Quartet.
  public var record: ResourceID
  /// Set to true to record that several suppliers use this id for different resources. This applies to ids that were
  /// imported without naming a source system, so that `source` is empty. Nil means false.
  public var isDisputed: Bool?

  public init(_ id: SourceID, to record: ResourceID) {
    self.id = id
    self.record = record
  }
}

extension ResourceID {
  /// The id of a new record for a source's id. It is the same on every machine, so repeated and concurrent imports of
  /// one source create one record.
  public init(home: Nation, _ id: SourceID) {
    var writer = ByteWriter()
    for part in ["source", id.source, id.type, id.id] { writer.text(part) }
    self.init(home: home, digest: Digest(of: writer.bytes))
  }
}

/// A row of the map from sources' ids to records, at ``Keys/record(of:_:)``.
///
/// - The row is in the record's keyspace. For a new record, one transaction writes both, so that the next import finds
///   the same record.
/// - There is one row for each source, type and id. Type and id come first in the key, so that one range read lists
///   all sources that use an id.
/// - The key contains keyed hashes, because some systems use the NHS number as the patient's id.
/// - The row is a claim (primary data), not a derived index row. It cannot be rebuilt: if the record came from another
///   source, no resource contains this source's id.
/// - The row has the same key prefix and fields as a claim on a patient's national number. Older releases check all
///   rows and delete index rows that they do not expect, but they accept claims.
struct SourceIDMappingRow: Hashable {
  var claim: ClaimRow
  /// The source in plain text, for messages.
  var source: String
  /// True if several suppliers used the id without naming a source, so that it does not identify one record.
  var isDisputed = false

  var bytes: [UInt8] {
    guard var json = try? JSONValue(parsing: claim.bytes) else {
      preconditionFailure("the claim row is not valid JSON")
    }
    json.setMember("source", to: .string(source))
    if isDisputed { json.setMember("disputed", to: true) }
    return json.serialized()
  }

  init(claim: ClaimRow, source: String, isDisputed: Bool) {
    self.claim = claim
    self.source = source
    self.isDisputed = isDisputed
  }

  /// Parses a stored row. Returns nil if the bytes are not a valid source row.
  init?(_ bytes: [UInt8]) {
    guard let claim = ClaimRow(bytes), let json = try? JSONValue(parsing: bytes), let source = json["source"]?.string
    else {
      return nil
    }
    self.init(claim: claim, source: source, isDisputed: json["disputed"]?.bool ?? false)
  }

  /// The id of the mapped resource, with its home nation set. Nil if the source's id is ambiguous.
  var record: ResourceID? {
    isDisputed ? nil : LocalReference(claim.owner).flatMap { ResourceID($0.id.text, at: claim.home) }
  }
}
