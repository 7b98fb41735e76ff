import QuartetBase
import QuartetWire
import Testing

@testable import QuartetReplica

/// Five nodes, each named by its supplier and a number.
struct HealthVerdictsTests {
  private var verdicts = NodeFailureDetector()

  private func nodes(_ names: String) -> [NodeID] { names.split(separator: " ").compactMap { NodeID(String($0)) } }

  /// Returns the failing nodes.
  private mutating func judge(
    _ unreachable: [String: String], selfReported: String = "", linked: String = "a1 a2 b1 b2 c1",
    after seconds: Int64 = 0
  ) -> String {
    let now = Moment.zero + .seconds(seconds)
    for (senders, names) in unreachable {
      for sender in nodes(senders) {
        let report = HealthReport(unreachable: nodes(names), isStalled: sender.name == selfReported)
        verdicts.record(report, from: sender, of: String(sender.name.prefix(1)), at: now)
      }
    }
    verdicts.judge(linked: Set(nodes(linked)), nodeCount: 5, probation: .seconds(10), at: now)
    return verdicts.failingSince.keys.map(\.name).sorted().joined(separator: " ")
  }

  @Test("Two faulty nodes that reach nobody do not condemn the healthy ones")
  mutating func twoFaultyReporters() {
    #expect(judge(["a1 b1": "a1 a2 b1 b2 c1", "a2 b2 c1": "a1 b1"]) == "a1 b1")
  }

  @Test("Verdicts against a majority do not count, but a node's own report still does")
  mutating func majority() {
    #expect(judge(["a2 b2": "a1 b1 c1"], selfReported: "b2") == "b2")
    #expect(verdicts.networkFault != nil)
  }

  @Test("A node that is down does not make a failing supplier a majority")
  mutating func nodeDown() {
    #expect(judge(["b1 c1": "a1 a2 b2"], linked: "a1 a2 b1 c1") == "a1 a2 b2")
  }

  @Test("The reports of a network fault come and go one by one without condemning anybody")
  mutating func gradual() {
    let reports = ["a1": "b1 b2 c1", "b1": "a1 a2 c1", "a2": "b1 b2 c1", "c1": "a1 a2 b1 b2", "b2": "a1 a2 c1"]
    for sender in ["a1", "a2", "b1", "c1", "b2"] { #expect(judge([sender: "\(reports[sender]!) \(sender)"]) == "") }
    #expect(judge(["a1 a2 b1 b2": "c1", "c1": ""], after: 1) == "")
    #expect(judge(["a1 a2 b1 b2": "c1"], after: 3) == "c1")
  }
}
