import QuartetBase
import QuartetClient
import QuartetModel
import QuartetWire
import Testing

@testable import QuartetGateway

@Suite("A read that another node has answered")
struct OwnHistoryTests {
  /// Returns whether the gateway of `wales-1` asks its own node again. The fake cluster answers as `england-1` in term 7.
  private func asksAgain(_ change: (inout NodeStatus) -> Void) async throws -> Bool {
    var status = NodeStatus.well
    status.node = "wales-1"
    change(&status)
    let cluster = FakeCluster()
    let gateway = Gateway(
      stores: cluster, node: "wales-1", limits: GatewayLimits(), status: { [status] in $0(status, true) })
    #expect(await gateway.post("kv/range", #"{"key":"Zm9v"}"#).code == 200)
    return cluster.calls.last?.read?.node == "wales-1"
  }

  @Test("It is read again at the own node if that knows a later era", arguments: [true, false])
  func doubted(isConnected: Bool) async throws {
    let isAskedAgain = try await asksAgain { status in
      status.groups[0].term = Term(era: 1).rawValue
      status.peers[0].isConnected = isConnected
    }
    #expect(isAskedAgain)
  }

  @Test("It stands within one era, whatever term and leader the own node has")
  func believed() async throws {
    #expect(try await !asksAgain { _ in })
    #expect(try await !asksAgain { $0.groups[0].leader = "" })
    #expect(try await !asksAgain { $0.groups[0].term = 8 })
  }
}
