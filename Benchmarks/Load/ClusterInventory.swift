import QuartetBase
import QuartetClient
import QuartetWire

/// The cluster's members and versions, queried from its nodes because the cluster file may be out of date.
struct ClusterInventory: Sendable {
  let members: [ClusterMap.Node]
  /// The members that do not answer.
  let unreachable: [ClusterMap.Node]
  /// The software versions that the nodes run. Empty if the caller may not read their status.
  let versions: [String]

  init(_ client: QuartetClient) async throws {
    let map: ClusterMap
    do {
      map = try await client.cluster(timeout: .seconds(10))
    } catch {
      throw Problem("cannot reach the cluster: \(error)")
    }
    members = map.nodes
    let silent: Set<String> = await client.unreachable(among: members.map(\.client), within: .seconds(3))
    unreachable = members.filter { silent.contains($0.client) }
    var versions: Set<String> = []
    for member in members where !silent.contains(member.client) {
      if let status = try? await client.status(from: member, timeout: .seconds(3)) {
        versions.insert(status.version)
      }
    }
    self.versions = versions.sorted()
  }
}

extension ClusterMap.Node {
  var nameWithSupplier: String { "\(name) (supplier \(supplier))" }
}
