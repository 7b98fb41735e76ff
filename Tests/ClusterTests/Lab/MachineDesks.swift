import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetTopology
import Testing

/// Background load: a service on each machine opens encounters in its nation while a scenario runs.
struct MachineDesks: Sendable {
  /// The clients, by machine name.
  let clients: [String: QuartetClient]
  let indexKeys: IndexKeys

  /// Runs `body` under the load. Afterwards every acknowledged encounter must exist, and all nodes must agree.
  static func working(on machines: Machines, _ body: (MachineDesks) async throws -> Void) async throws {
    var clients: [String: QuartetClient] = [:]
    defer { for client in clients.values { client.close() } }
    for name in machines.names { clients[name] = try await machines.client(on: name) }
    let desks = MachineDesks(clients: clients, indexKeys: try indexKeys(of: machines))
    try await withThrowingTaskGroup(of: (NodeDescription, [ResourceID]).self) { group in
      for node in machines.nodes { group.addTask { (node, try await desks.work(at: node)) } }
      try await body(desks)
      group.cancelAll()
      var count = 0
      for try await (node, opened) in group {
        #expect(!opened.isEmpty)
        count += opened.count
        for start in stride(from: 0, to: opened.count, by: 50) {
          let keys = opened[start...].prefix(50).map { Key("r/Encounter/\($0.text)") }
          let rows = try await desks.home(of: node).get(keys).value
          #expect(!rows.contains(nil), "encounters of the desk on \(node.id) are lost")
        }
      }
      print("measured: \(count) acknowledged encounters were read back")
    }
    try await machines.untilStatus()
    try await machines.shell("quartet cluster verify && quartet encounters check --index-keys index-keys.json")
  }

  /// Loads the index keys that the manual's set-up commands created.
  private static func indexKeys(of machines: Machines) throws -> IndexKeys {
    try IndexKeys(file: LabFiles.bytes(of: machines.directory + "/index-keys.json"))
  }

  func client(_ node: NodeDescription) throws -> QuartetClient { try #require(clients[node.id.name]) }
  func home(of node: NodeDescription) throws -> Keyspace { try client(node).keyspace("\(node.nation)") }

  func openEncounter(at node: NodeDescription) async throws -> ResourceID {
    let open = OpenEncounter(
      at: EncounterLab.services[Int(node.nation.rawValue) - 1], for: .new(R4.Patient(unknown: nil)),
      R4.Encounter(.virtual))
    var request = EncounterLab.request()
    request.deadline = .seconds(10)
    return try await EncounterStore(try client(node), secrets: indexKeys).perform(open, as: request).result.encounter.id
  }

  private func work(at node: NodeDescription) async throws -> [ResourceID] {
    var opened: [ResourceID] = []
    while !Task.isCancelled {
      if let id = try? await openEncounter(at: node) { opened.append(id) }
      try? await pass(.milliseconds(500))
    }
    return opened
  }
}
