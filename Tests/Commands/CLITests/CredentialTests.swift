import QuartetAdministration
import QuartetBase
import QuartetNetwork
import QuartetWire
import Testing

@testable import QuartetOperating

@Suite("What the nodes together know of certificates")
struct CredentialTests {
  private func holder(_ name: String, days: Int, isRevoked: Bool = false, isGone: Bool = false)
    -> CertificateReport.Holder
  {
    let chain = [Validity(fromDay: days - 90, days: days), Validity(days: 300), Validity(days: 400)].map {
      CertificateReport.Part(keyHash: .zero, from: $0.from, until: $0.until, isRevoked: false)
    }
    var holder = CertificateReport.Holder(name: name, chain: chain, lastSeen: .zero, isGone: isGone)
    holder.chain[0].isRevoked = isRevoked
    return holder
  }

  /// Returns a cluster view in which the first nodes each report one list of certificate holders. The last node is
  /// down, and the others run a release too old to report any.
  private func view(_ reports: [CertificateReport.Holder]...) -> ClusterView {
    var nodes = MadeUpCluster(down: ["northern-ireland-1"]).view.nodes
    for (place, holders) in reports.enumerated() {
      nodes[place].status?.facts = NodeStatus.Facts()
      nodes[place].status?.facts.certificates = CertificateReport(holders: holders)
    }
    return ClusterView(nodes: nodes)
  }

  @Test("The callers below an authority's key are known, without nodes and those that have moved to another key")
  func certified() {
    var moved = holder("a/service/moved", days: 90)
    for place in moved.chain.indices { moved.chain[place].keyHash = Digest(of: [1]) }
    let holders = ["a/service/x", "a/node/z", "a/service/moved"].map { holder($0, days: 50) }
    #expect(view(holders, [moved]).callers(certifiedBy: .zero) == ["a/service/x"])
  }

  @Test("One line names the first caller that is due, and counts the others")
  func summary() {
    let holders = [holder("a/service/x", days: 20), holder("a/person/y", days: 10), holder("a/node/z", days: 5)]
    let warnings = view(holders, holders).certificateWarnings
    #expect(warnings.count == 1)
    #expect(warnings.first?.hasPrefix("the certificate of a/person/y expires in") == true)
    #expect(warnings.first?.contains(", and 1 more expiring within 30 days") == true)
  }

  @Test("A renewal or a revocation counts if one node knows of it, and a holder that is gone does not warn")
  func silenced() {
    let due = holder("a/service/x", days: 10)
    #expect(view([due], [holder("a/service/x", days: 90)]).certificateWarnings.isEmpty)
    #expect(view([due], [holder("a/service/x", days: 10, isRevoked: true)]).certificateWarnings.isEmpty)
    #expect(view([holder("a/service/x", days: -9, isGone: true)]).certificateWarnings.isEmpty)
  }

  @Test("The list has the soonest first, and says which nodes are missing")
  func list() {
    let seen = view([holder("a/service/x", days: 10)])
    let list = CredentialList(seen, rows: ControlRows(), issuers: [:], at: Clock.wall())
    #expect(
      list.credentials.map { "\($0.name) \($0.state)" } == ["a/service/x due", "a/authority valid", "root valid"])
    #expect(list.nodes[1].contribution == .missing(reason: "it has not received your role grant yet"))
    #expect(list.nodes[4].contribution == .missing(reason: "it does not answer: connection refused"))
  }
}
