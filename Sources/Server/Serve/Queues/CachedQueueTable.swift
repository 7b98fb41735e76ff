import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire

/// The cached queues of one nation, and how far the keyspace's changes have been applied to them.
struct CachedQueueTable {
  private static let queuesMax: Int = 2_048
  private static let bytesMax: Int = 16 << 20

  private(set) var queues: [CachedQueue.CacheKey: CachedQueue] = [:]
  private var dependents: [Key: Set<CachedQueue.CacheKey>] = [:]
  private var bytes: Int = 0
  /// The Raft term in which the queues were read. A change of term empties the table: another term might belong to a
  /// different history of the keyspace, in which the same revision numbers stand for different data.
  private var term: UInt64 = 0
  /// Every cached queue is known to be current at this revision, or was read at a later one.
  private var checked: Revision = .zero
  /// The lowest revision of any queue cached since the last `beginCheck()`. The check that began then might not read
  /// all changes to those queues, so it cannot confirm that they are current.
  private var added: Revision = Revision(.max)

  /// Adds the queue unless it is cached already. Polls wait for a check of that entry, and replacing it would make them
  /// miss and insert their own copies in turn. If the entry is out of date, the next check evicts it.
  mutating func insert(_ queue: CachedQueue, as name: CachedQueue.CacheKey) {
    let size: Int = queue.size + name.size
    guard size <= Self.bytesMax / 8 else { return }
    if queue.term != term { self = CachedQueueTable() }
    guard queues[name] == nil else { return }
    while queues.count >= Self.queuesMax || bytes + size > Self.bytesMax, let evicted = queues.keys.randomElement() {
      remove(evicted)
    }
    checked = queues.isEmpty ? queue.revision : min(checked, queue.revision)
    added = min(added, queue.revision)
    term = queue.term
    queues[name] = queue
    bytes += size
    for key in queue.dependencies { dependents[key, default: []].insert(name) }
  }

  /// Starts a check, and returns the revision after which it must read the keyspace's changes.
  mutating func beginCheck() -> Revision {
    added = Revision(.max)
    return checked
  }

  /// Evicts the queues that the changes affect. Each remaining queue that was cached before the check began is current
  /// at the check's revision.
  mutating func endCheck(_ reply: ChangeReply) {
    guard reply.origin.term == term, !reply.page.more, reply.page.through <= reply.origin.revision else {
      return self = CachedQueueTable()
    }
    for row in reply.page.rows {
      for name in dependents[CachedQueue.dependency(of: row.key)] ?? [] {
        if let queue = queues[name], queue.revision < row.revision { remove(name) }
      }
    }
    checked = min(reply.page.through, added)
  }

  mutating func remove(_ name: CachedQueue.CacheKey) {
    guard let queue = queues.removeValue(forKey: name) else { return }
    bytes -= queue.size + name.size
    for key in queue.dependencies {
      dependents[key]?.remove(name)
      if dependents[key]?.isEmpty == true { dependents[key] = nil }
    }
  }
}
