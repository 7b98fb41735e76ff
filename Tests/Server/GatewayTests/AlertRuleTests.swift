import QuartetBase
import QuartetNetwork
import QuartetRights
import QuartetSystem
import QuartetTestSupport
import QuartetWire
import Testing

@testable import QuartetGateway

/// Checks that the metrics and other names in the alert rules exist. `Tests/run --long alerts` checks when the rules
/// fire.
@Suite("The alert rules")
struct AlertRuleTests {
  /// The text of each rule, which begins with its name.
  private let rules: [Substring]

  init() throws {
    let file = try LocalFiles.text(of: ProjectFiles.root + "/cluster/alerts.yml")
    rules = Array(file.split(separator: "- alert: ").dropFirst())
    try #require(!rules.isEmpty)
  }

  /// Returns the metric samples of a node with TLS, backups, a disk forecast and a caller that exceeded its quota.
  private func samples() async -> [Substring] {
    var facts = NodeStatus.Facts()
    facts.diskFullIn = .seconds(60)
    facts.backup = BackupStatus()
    var use = CallerUse(keyspace: "wales", name: "b/service/booking")
    use.met = [.bytes]
    facts.callers = [use]
    var status = NodeStatus.well
    let group = NodeStatus.GroupDetail(group: GroupID(1), writeRefusal: "", remembered: 0)
    status.detail = NodeStatus.Detail(warnings: [], groups: [group])
    status.facts = facts

    var tls = Gateway.TLSState(expires: .zero, knowsRevocations: true)
    let token = AccessRules.Token(principal: Principal("b/token/web")!, roles: [], expires: .zero)
    tls.rules = AccessRules(tokens: [.zero: token])
    let seen = SeenCertificates()
    let name = TLSName(uri: "spiffe://b.test/service/booking")!
    seen.note(
      TLSIdentity(name: name, keyHash: .zero, authorityHashes: [], expires: .zero, isAdministrator: false), at: .zero)
    var gauges = LocalMetrics.Gauges()
    gauges.peers = [("wales-1", "B", true)]
    let local = LocalMetrics()
    local.set(gauges)
    let gateway = Gateway(
      stores: FakeCluster(), node: FakeCluster.nodeName, limits: GatewayLimits(),
      status: { [status] in $0(status, true) }, tls: { [tls] in tls }, certificates: { seen.holders },
      localMetrics: local)
    return await gateway.get("/metrics").text.split(separator: "\n").filter { !$0.hasPrefix("#") }
  }

  @Test("Each rule uses only metrics and labels that a node exports")
  func metrics() async {
    let samples = await samples()
    // Skip rules on the FHIR server's metrics, which `ServeScenarios` checks, and on the node exporter's metrics for
    // timers.
    let otherPrefixes = ["quartet_serve_", "quartet_archive_", "node_systemd_", "node_textfile_"]
    for rule in rules where !otherPrefixes.contains(where: rule.contains) {
      let selectors = rule.matches(of: /(quartet_\w+)(?:\{(.*?)\})?/)
      #expect(!selectors.isEmpty, "\(rule)")
      var exported: [Substring] = []
      for selector in selectors {
        let (text, name, label) = selector.output
        let named = samples.filter { $0.hasPrefix(name + " ") || $0.hasPrefix(name + "{") }
        #expect(named.contains { $0.contains(label ?? name) }, "no node exports \(text)")
        exported += named
      }

      // Prometheus adds these from its scrape configuration.
      let targetLabels: [Substring] = ["job", "instance", "node", "supplier"]
      for label in rule.matches(of: /\$labels\.(\w+)/).map(\.output.1) where !targetLabels.contains(label) {
        #expect(exported.contains { $0.contains("\(label)=") }, "no metric has the label \(label): \(rule)")
      }
    }
  }

  @Test("Each rule links to a heading of RECOVERY.md")
  func links() throws {
    let page = try LocalFiles.text(of: ProjectFiles.root + "/cluster/RECOVERY.md")
    let headings = page.split(separator: "\n").filter { $0.hasPrefix("#") }
    let anchors = headings.map { $0.lowercased().split(separator: " ").dropFirst().joined(separator: "-") }
    for rule in rules {
      let link = try #require(rule.firstMatch(of: /runbook: RECOVERY\.md#(\S+)/), "\(rule)")
      #expect(anchors.contains(String(link.output.1)), "\(link.output.0)")
    }
  }
}
