public import QuartetBase
public import QuartetJSON

/// The row `c/next`: the replica id that the next new store gets in every group. Without the row it is one more than the
/// greatest in genesis.
public struct NextReplicaRow: Hashable, Sendable {
  public let replica: ReplicaID
  /// Members of newer programs, by name.
  public let others: [JSONMember]

  /// Refuses what could not be read again.
  public init(_ replica: ReplicaID) throws(RowError) { try self.init(replica, []) }

  private init(_ replica: ReplicaID, _ others: [JSONMember]) throws(RowError) {
    guard (1...RowReader.replicaMax).contains(replica.rawValue) else {
      throw .invalid("replica", expected: "a replica id from 1 to \(RowReader.replicaMax)")
    }
    self.replica = replica
    self.others = others
  }

  /// The row to write when ``replica`` has been given to a store.
  public func following() throws(RowError) -> NextReplicaRow {
    try NextReplicaRow(ReplicaID(replica.rawValue + 1), others)
  }

  public init(from bytes: [UInt8]) throws(RowError) {
    var reader = try RowReader(bytes)
    replica = try reader.replica("replica")
    others = reader.others
  }

  /// The one form of the row.
  public var bytes: [UInt8] { row(["replica": .integer(replica.rawValue)], others).serialized() }
}
