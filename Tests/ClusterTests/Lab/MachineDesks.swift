import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetTopology
import Testing

@testable import QuartetServerSupport

/// Background load: a service on each machine opens encounters in its nation while a scenario runs.
struct MachineDesks: Sendable {
  /// The clients, by machine name.
  let clients: [String: QuartetClient]
  let indexKeys: IndexKeys
  private var loads: [BackgroundLoad] = []

  /// Runs `body` under the load. Afterwards every acknowledged encounter must exist, and all nodes must agree.
  static func working(on machines: Machines, _ body: (MachineDesks) async throws -> Void) async throws {
    var clients: [String: QuartetClient] = [:]
    defer { for client in clients.values { client.close() } }
    for name in machines.names { clients[name] = try await machines.client(on: name) }
    var desks = MachineDesks(clients: clients, indexKeys: try indexKeys(of: machines))
    let opened = machines.nodes.map { (node: $0, ids: Collected<ResourceID>()) }
    desks.loads = opened.map { [desks] node, ids in
      BackgroundLoad(pause: .seconds(Lab.isLong ? 1 : 2)) { _ in
        if let id = try? await desks.openEncounter(at: node) { ids.add(id) }
      }
    }
    defer { for load in desks.loads { load.cancel() } }
    try await body(desks)
    for load in desks.loads { await load.stop() }
    for (node, ids) in opened {
      let keys = ids.all.map { Key("r/Encounter/\($0.text)") }
      #expect(!keys.isEmpty)
      for start in stride(from: 0, to: keys.count, by: 50) {
        let rows = try await desks.home(of: node).get(Array(keys[start...].prefix(50))).value
        #expect(!rows.contains(nil), "encounters of the desk on \(node.id) are lost")
      }
    }
    print("measured: \(opened.reduce(0) { $0 + $1.ids.all.count }) acknowledged encounters were read back")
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

  /// Lets each desk open some more encounters, during the step that follows.
  func beginStep() {
    for load in loads { load.grant(Lab.isLong ? 60 : 6) }
  }
}
