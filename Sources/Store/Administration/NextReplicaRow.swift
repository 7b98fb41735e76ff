public import QuartetBase
public import QuartetJSON

/// The row `c/next`: the replica id that the next joining node gets in every group. If the row is absent, that id is
/// one above the highest in the genesis record.
public struct NextReplicaRow: Hashable, Sendable {
  public let replica: ReplicaID
  /// Unknown JSON fields from newer versions, sorted by name and kept for writing back.
  public let others: [JSONMember]

  /// Throws if the id is out of range, so that a row that is written can be read back.
  public init(_ replica: ReplicaID) throws(RowError) { try self.init(replica, []) }

  private init(_ replica: ReplicaID, _ others: [JSONMember]) throws(RowError) {
    guard (1...MetadataRowParser.replicaMax).contains(replica.rawValue) else {
      throw .invalid("replica", expected: "a replica id from 1 to \(MetadataRowParser.replicaMax)")
    }
    self.replica = replica
    self.others = others
  }

  /// Returns the row with the next id, to be written once ``replica`` has been assigned.
  public func following() throws(RowError) -> NextReplicaRow {
    try NextReplicaRow(ReplicaID(replica.rawValue + 1), others)
  }

  public init(from bytes: [UInt8]) throws(RowError) {
    var reader = try MetadataRowParser(bytes)
    replica = try reader.replica("replica")
    others = reader.others
  }

  /// The row's canonical JSON encoding.
  public var bytes: [UInt8] { row(["replica": .integer(replica.rawValue)], others).serialized() }
}
