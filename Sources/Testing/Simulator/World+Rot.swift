import QuartetBase
import QuartetRaft
import QuartetReplica
import QuartetRig
import QuartetStorage
import QuartetWire

/// Rows that a disk changes behind everybody's back: found by whoever reads them or by the replica's own background
/// reading, and mended from the leader. And replicas that computed something else than the others, which only a comparison
/// shows.
extension World {
  /// A replica with a row that is not what was written, found or not.
  struct Rotten: Hashable {
    var node: Int
    var group: GroupID
  }

  /// How often replicas read their states: often enough that what is wrong at the end is found before the end.
  static let scrubPause = Interval.milliseconds(50)
  /// Nodes that have less room than this say so.
  static let lowSpaceBytes: UInt64 = 1 << 20
  /// What a disk has free otherwise: more than any snapshot takes.
  static let roomBytes: UInt64 = 1 << 40

  /// Damages one row of one replica. Each replica is harmed once in a world, since a disk that goes on rotting is mended
  /// more and more seldom; and a majority of every group goes on knowing that its state is right.
  func rotRow() {
    let node = random.below(everyone.count)
    let group = genesis.groups[random.below(genesis.groups.count)].group
    let harmed = Rotten(node: node, group: group)
    let sound = survival.sound.filter { $0 != node && !hasRot($0) }
    guard !rottenEver.contains(harmed), survival.suffice(sound), let file = nodes[node].replicas?.stateFile(of: group)
    else { return }
    let diverges = disks == nil && random.oneIn(3)
    guard diverges ? diverge(node, group) : rotRow(node, file) else { return }
    rottenEver.insert(harmed)
    rotten[harmed] = file
    if diverges { diverged.insert(harmed) }
    note(diverges ? "\(nodes[node].id) computes \(group) otherwise" : "a row of \(group) rots at \(nodes[node].id)")
    count(diverges ? .divergedReplica : .rottenRow)
    observe(.harmed(node: node, group: group))
    // What the leader has applied is behind what the sick replica has, when its disk is slow: its snapshot is then older
    // than the log that the replica keeps in memory.
    guard random.oneIn(3), let leader = leader(of: group), leader != node, nodes[leader].diskFactor == 1 else { return }
    nodes[leader].diskFactor = Int64(5 + random.below(20))
    note("the disk of \(nodes[leader].id) is \(nodes[leader].diskFactor) times slower")
    count(.slowDisk)
  }

  private func rotRow(_ node: Int, _ file: String) -> Bool {
    guard let store = (nodes[node].disk as? MemoryNodeDisk)?.store else { return false }
    return store.rot(workload.keys[random.below(workload.keys.count)], in: file)
  }

  /// Where one stands against one, only administrators can say who is right: they stop the node whose state is wrong, throw
  /// the state away, and start it again.
  func decideDifferences() {
    for each in diverged.sorted(by: { ($0.node, $0.group) < ($1.node, $1.group) }) where core.contains(each.node) {
      guard let file = rotten[each], let store = (nodes[each.node].disk as? MemoryNodeDisk)?.store,
        (try? store.condemn(file, reason: "an administrator")) != nil
      else { continue }
      note("an administrator throws away what \(nodes[each.node].id) has computed of \(each.group)")
      startAgain(each.node)
    }
    // What a lost node has reported counts against the others until their records of the dispute are removed.
    guard rottenEver.contains(where: { !core.contains($0.node) }) else { return }
    for node in core {
      guard let store = (nodes[node].disk as? MemoryNodeDisk)?.store else { continue }
      let isInDoubt = genesis.groups.contains { nodes[node].replicas?.isInDoubt($0.group) ?? false }
      guard isInDoubt || !store.disputedFiles.isEmpty else { continue }
      note("an administrator declares \(nodes[node].id) right and starts it again")
      startAgain(node)
      for file in store.disputedFiles { try? store.record(nil, of: file) }
    }
  }

  private func startAgain(_ node: Int) {
    if nodes[node].isUp { kill(node) }
    queue.schedule(.restart(node: node), at: now + .milliseconds(20))
  }

  /// Not of a leader: it would hand its state on in snapshots before it is found out.
  private func diverge(_ node: Int, _ group: GroupID) -> Bool {
    guard leader(of: group) != node, !nodes[node].disk.isFull, let worker = nodes[node].worker else { return false }
    return worker.fork(group)
  }

  /// A copy of such a node's disk would be another that nobody counts.
  func hasDiverged(_ node: Int) -> Bool { diverged.contains { $0.node == node } }

  func hasRot(_ node: Int) -> Bool { rotten.contains { $0.key.node == node } }

  /// The state is another file.
  func stateReplaced(_ node: Int, _ group: GroupID) {
    rotten[Rotten(node: node, group: group)] = nil
    diverged.remove(Rotten(node: node, group: group))
  }

  /// A process that went after the state was replaced on disk and before it said so.
  func stateFound(_ node: Int, _ group: GroupID, file: String?) {
    if let file, let old = rotten[Rotten(node: node, group: group)], old != file { stateReplaced(node, group) }
  }

  func isRotten(_ node: Int, _ group: GroupID) -> Bool { rotten[Rotten(node: node, group: group)] != nil }
}
