import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetGateway

@Suite("A read that another node has answered")
struct OwnHistoryTests {
  /// Returns whether the gateway of `wales-1` asks its own node again. The fake cluster answers as `england-1` in term 7.
  private func asksAgain(configurationIndex: UInt64 = 9, _ change: (inout NodeStatus) -> Void) async throws -> Bool {
    var status = NodeStatus.well
    status.node = "wales-1"
    status.peers[0].node = "england-1"
    status.detail = NodeStatus.Detail(warnings: [], groups: [])
    status.detail?.facts = NodeStatus.Facts()
    status.detail?.facts?.replicas = [
      .init(group: GroupID(1), serves: true, hasLostEntries: false, configurationIndex: configurationIndex, heard: [])
    ]
    change(&status)
    let cluster = FakeCluster()
    let gateway = Gateway(
      stores: cluster, node: "wales-1", limits: GatewayLimits(), status: { [status] in $0(status, true) })
    #expect(await gateway.post("kv/range", #"{"key":"Zm9v"}"#).code == 200)
    return cluster.calls.last?.read?.node == "wales-1"
  }

  @Test("It is read again at the own node if it may come from a rival history")
  func doubted() async throws {
    #expect(try await asksAgain { $0.groups[0].leader = "" })
    #expect(try await asksAgain { $0.groups[0].term = 6 })
  }

  @Test("It stands if the own node follows the same term, has had no change of members, or cannot answer")
  func believed() async throws {
    #expect(try await !asksAgain { _ in })
    #expect(try await !asksAgain(configurationIndex: 1) { $0.groups[0].leader = "" })
    let whileCutOff = try await asksAgain { status in
      status.groups[0].leader = ""
      status.peers[0].isConnected = false
    }
    let whileOutOfService = try await asksAgain { status in
      status.groups[0].leader = ""
      status.detail?.facts?.replicas[0].serves = false
    }
    #expect(!whileCutOff && !whileOutOfService)
  }
}
