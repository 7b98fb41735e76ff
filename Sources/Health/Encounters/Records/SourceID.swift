public import QuartetBase
import QuartetJSON

/// An id that a source (a supplier's system or a server) uses for a resource. It is valid within that source only:
/// suppliers number their patients from 1.
public struct SourceID: Hashable, Sendable, Encodable {
  /// The source's name, or its base URL.
  public var source: String
  /// For example `Patient`.
  public var type: String
  public var id: String

  public init(source: String, type: String, id: String) {
    self.source = source
    self.type = type
    self.id = id
  }
}

/// Links a source's id to a record.
public struct SourceLink: Hashable, Sendable, Encodable {
  public var id: SourceID
  /// The record's id in the store.
  public var record: ResourceID
  /// Marks an id without a source (an empty source) as ambiguous. Nil means no.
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
/// - The row is in the record's keyspace and is written by the transaction that writes the record. So there is never
///   one without the other, and the next import finds the same record.
/// - There is one row for each source, type and id. Type and id come first in the key, so that one range read lists
///   all sources that use an id.
/// - The key contains keyed hashes, because some systems use the NHS number as the patient's id.
/// - It is a claim, not an index row. If the record came from another source, no resource contains this source's id,
///   so the row cannot be rebuilt.
/// - It has the key prefix and the members of a claim on a patient's number. Older programs check all rows and delete
///   index rows that they do not expect, but they accept claims.
struct SourceRow: Hashable {
  var claim: ClaimRow
  /// The source in plain text, for messages.
  var source: String
  /// Several suppliers used the id without a source, so it does not identify the record.
  var isDisputed = false

  var bytes: [UInt8] {
    guard var json = try? JSONValue(parsing: claim.bytes) else { preconditionFailure("a claim that is no JSON") }
    json.setMember("source", to: .string(source))
    if isDisputed { json.setMember("disputed", to: true) }
    return json.serialized()
  }

  init(claim: ClaimRow, source: String, isDisputed: Bool) {
    self.claim = claim
    self.source = source
    self.isDisputed = isDisputed
  }

  /// Nil when the bytes are no such row.
  init?(_ bytes: [UInt8]) {
    guard let claim = ClaimRow(bytes), let json = try? JSONValue(parsing: bytes), let source = json["source"]?.string
    else {
      return nil
    }
    self.init(claim: claim, source: source, isDisputed: json["disputed"]?.bool ?? false)
  }

  /// The record with its home; nil if the id is ambiguous.
  var record: ResourceID? {
    isDisputed ? nil : LocalReference(claim.owner).flatMap { ResourceID($0.id.text, at: claim.home) }
  }
}
