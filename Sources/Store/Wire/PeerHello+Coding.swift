package import QuartetBase
import QuartetRaft

/// | bytes | what |
/// |---|---|
/// | 2, 2 | lowest and highest protocol version |
/// | 2 | feature level |
/// | 16, 4 | cluster, epoch |
/// | text | node |
/// | 16, 8, 16 | store, boot count, nonce |
/// | 8 | shortest election time-out, in nanoseconds |
/// | text | callee |
/// | list | for each group, ascending: group (4), last index (8), its term (8), whether it is suspended (1) |
extension PeerHello: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.versions(versions)
    writer.u16(featureLevel)
    writer.identifier(cluster)
    writer.u32(epoch)
    writer.text(node.name)
    writer.identifier(store)
    writer.u64(bootCount)
    writer.identifier(nonce)
    writer.interval(electionMin)
    writer.text(callee.name)
    writer.list(logs)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    versions = try reader.versions("versions")
    featureLevel = try reader.u16("feature level")
    cluster = try reader.identifier("cluster")
    epoch = try reader.u32("epoch")
    node = try reader.node("node")
    store = try reader.identifier("store")
    bootCount = try reader.counter("boot count")
    nonce = try reader.identifier("nonce")
    electionMin = try reader.interval("shortest election time-out")
    callee = try reader.node("callee")
    logs = try reader.list("logs", limit: Bounds.groupsMax, each: 21)
    try reader.ascending(logs, by: \.group, "logs' order")
  }
}

extension PeerHello.LogEnd: WirePart {
  func write(to writer: inout ByteWriter) {
    writer.u32(group.rawValue)
    last.write(to: &writer)
    writer.bool(isSuspended)
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    group = try reader.group("log's group")
    last = try EntryID(from: &reader)
    isSuspended = try reader.bool("log's suspension")
  }
}

/// A tag (1), then what the case carries: 1 version (2, 2), 2 other cluster (16), 3 other epoch (4), 4 not a member,
/// 5 wrong callee (text), 6 other store (16), 7 older boot (8), 8 doubled, 9 log shrank (4, 8, 8), 10 no genesis.
extension PeerRefusal: WirePart {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .version(let versions):
      writer.u8(1)
      writer.versions(versions)
    case .otherCluster(let cluster):
      writer.u8(2)
      writer.identifier(cluster)
    case .otherEpoch(let epoch):
      writer.u8(3)
      writer.u32(epoch)
    case .notAMember: writer.u8(4)
    case .wrongCallee(let node):
      writer.u8(5)
      writer.text(node.name)
    case .otherStore(let bound):
      writer.u8(6)
      writer.identifier(bound)
    case .olderBoot(let seen):
      writer.u8(7)
      writer.u64(seen)
    case .doubled: writer.u8(8)
    case .logShrank(let group, let acknowledged, let last):
      writer.u8(9)
      writer.u32(group.rawValue)
      writer.u64(acknowledged.rawValue)
      writer.u64(last.rawValue)
    case .noGenesis: writer.u8(10)
    }
  }

  init(from reader: inout ByteReader) throws(DecodeError) {
    switch try reader.u8("refusal") {
    case 1: self = .version(try reader.versions("refusal's versions"))
    case 2: self = .otherCluster(try reader.identifier("refusal's cluster"))
    case 3: self = .otherEpoch(try reader.u32("refusal's epoch"))
    case 4: self = .notAMember
    case 5: self = .wrongCallee(try reader.node("refusal's node"))
    case 6: self = .otherStore(bound: try reader.identifier("refusal's store"))
    case 7: self = .olderBoot(seen: try reader.counter("refusal's boot count"))
    case 8: self = .doubled
    case 9:
      let group = try reader.group("refusal's group")
      let acknowledged = try reader.index("refusal's acknowledged index")
      self = .logShrank(group: group, acknowledged: acknowledged, last: try reader.index("refusal's last index"))
    case 10: self = .noGenesis
    default: throw .invalid(field: "refusal")
    }
  }
}

extension PeerRefusal: CustomStringConvertible {
  /// True on both sides: each of them shows it to its administrator.
  public var description: String { text(refused: "the refused node", by: "the refusing node") }

  /// The reason with the names of the two, and what can be done about it.
  public func text(refused: String, by refuser: String) -> String { text(refused: refused, by: refuser) { "\($0)" } }

  /// - Parameter keyspace: returns the name of a group's keyspace.
  package func text(refused: String, by refuser: String, keyspace: (GroupID) -> String) -> String {
    switch self {
    case .version(let versions):
      "no protocol version in common: \(refuser) speaks \(versions.lowerBound) through \(versions.upperBound); "
        + Versions.adviceOnProtocols
    case .otherCluster(.zero):
      "\(refuser) rejects the data directory of \(refused), but may itself be running from an older cluster's disk. Its "
        + "refusal is ignored: see 'A disk of another cluster' in RECOVERY.md"
    case .otherCluster(let cluster):
      "\(refuser) belongs to cluster \(cluster), \(refused) to another: correct the peer's address, or the data directory in use"
    case .otherEpoch(let epoch):
      "\(refuser) is in epoch \(epoch) of this cluster, so one of the two missed a recovery from a lost quorum: "
        + "the node with the lower epoch must be wiped and added again"
    case .notAMember:
      "\(refused) is not a cluster member according to \(refuser): add it to the cluster, or, if it was removed, stop it"
    case .wrongCallee(let node):
      "the address that \(refused) dialled belongs to node \(node): correct the peer's address"
    case .otherStore(let bound):
      "\(refused) is registered with data directory \(bound), but is running on a different one: restore the right "
        + "directory, or start it with an empty one and run 'quartet cluster replace \(refused)'"
    case .olderBoot(let seen):
      "\(refused) was rolled back to an older copy of its data directory (a peer has already seen boot count \(seen)): it rejoins "
        + "once the other voters have reported what it missed"
    case .doubled:
      "another process with a copy of the data directory of \(refused) is or was running: stop one, then restart the other"
    case .logShrank(let group, let acknowledged, let last):
      "\(refused) had acknowledged entry \(acknowledged) of keyspace \(keyspace(group)), but its log now ends at \(last): "
        + "it lost data or was rolled back to an older copy, and rejoins once it has caught up"
    case .noGenesis:
      "\(refuser) belongs to no cluster yet: bootstrap the cluster there, or add that node"
    }
  }
}
