import QuartetBase
import QuartetReplica
import QuartetWire

/// Deletes the files of running nodes.
///
/// An operator then saves the open files, so they are back after a while, or when the process ends. A node that loses
/// them for good is the fault ``FaultKind/wipedNode``.
extension World {
  func deleteFiles() {
    let leader: Int? = leader(of: genesis.groups[random.below(genesis.groups.count)].group)
    let victims: [Int] = random.oneIn(6) ? Array(everyone) : [leader ?? 0, random.below(everyone.count)]
    for node in victims where nodes[node].isUp && !nodes[node].disk.lacksFiles && !random.oneIn(3) {
      note("the files of \(nodes[node].id) are deleted")
      count(.filesDeleted)
      nodes[node].disk.lacksFiles = true
      nodes[node].hasLackedFiles = true
      queue.schedule(.filesReturn(node: node), at: now + random.interval(.milliseconds(200), .seconds(4)))
    }
  }

  func returnFiles(_ node: Int) {
    guard nodes[node].disk.lacksFiles else { return }
    note("the files of \(nodes[node].id) are back")
    nodes[node].disk.lacksFiles = false
  }

  /// The node's own check. It must notice the fault, and must not mistake the node's own file switches for it.
  func missingFiles(of node: Int) -> [String] {
    guard let (missing, failure) = nodes[node].stores?.checkFiles() else { return [] }
    if failure == nil, missing.isEmpty == nodes[node].disk.lacksFiles {
      violation = violation ?? "missing files: \(nodes[node].id) wrongly reports \(missing) as missing"
    }
    return missing
  }

  /// Call it when a node votes, acknowledges entries or is elected. It must not, once it knows that its files are missing.
  func judgeVouching(_ node: Int) {
    guard let since = nodes[node].knowsOfMissingFilesSince, nodes[node].turnReading > since else { return }
    violation = violation ?? "missing files: \(nodes[node].id) leads, votes or acknowledges without its files"
  }
}
