import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetOperating
import QuartetWire

/// `quartet cluster callers`
enum CallersCommand {
  static let spec: CommandSpec = CommandSpec(
    "callers", "Show how much of its quota each caller uses",
    discussion: """
      Each keyspace's leader reports its callers, at most \(CallerUse.namesMax), closest to their quota first. Each \
      cell reads 'USED of QUOTA'. WRITES is the mean of the last ten seconds. EXCEEDED names the quotas exceeded in \
      the last five minutes.

      Exit code 0 if every keyspace reported, 4 if one did not, 69 if no node answers. 'quartet role set' changes a \
      quota.
      """,
    options: [CommandTree.clusterOption],
    examples: [.init("quartet cluster callers", "Find out which caller is exceeding its quota.")],
    action: .asynchronous { try await show($0) })

  private static func show(_ invocation: Invocation) async throws -> ExitCode {
    let file = try invocation.findCluster()
    let client = try invocation.client(of: file, timeout: .seconds(1))
    defer { client.close() }
    let view = await ClusterView.askUntilSure(client, file.cluster)
    guard view.isAnswered else {
      let reason = view.nodes.first.map { "\($0.name): \($0.failure)" } ?? "the cluster file lists no nodes"
      throw CommandFailure(.unreachable, "unreachable", "no node reported its callers. \(reason)")
    }

    let report = CallerReport(view)
    if invocation.isJSON {
      let untold = report.untold.map { JSONValue.string($0.keyspace) }
      invocation.console.json(["callers": .array(report.uses.map(json)), "untold": .array(untold)])
    } else {
      for line in lines(of: report) { invocation.console.line(line) }
    }
    for (keyspace, reason) in report.untold {
      invocation.console.warn("the callers of '\(keyspace)' could not be listed: \(reason)")
    }
    return report.untold.isEmpty ? .ok : .unavailable
  }

  private static func lines(of report: CallerReport) -> [String] {
    guard !report.uses.isEmpty else {
      let nobody = "No authenticated caller has used the cluster recently. Without TLS, nobody is listed."
      return [report.untold.isEmpty ? nobody : "No leader has reported a caller."]
    }
    var table = TextTable([
      "CALLER", "KEYSPACE", ">WRITES", ">SESSIONS", ">LEASES", ">WATCHERS", ">IDEMPOTENCY KEYS", ">REFUSED", "EXCEEDED",
    ])
    for use in report.uses {
      let cells = SharedResource.allCases.map { resource in
        let (used, share) = (resource.text(of: use.used[resource]), use.share[resource])
        return share == ResourceAmounts.unbounded ? used : "\(used) of \(resource.text(of: share))"
      }
      let met = use.met.isEmpty ? "-" : use.met.map(\.word).joined(separator: " ")
      table.add([use.name, use.keyspace] + cells + ["\(use.refusals)", met])
    }
    return table.lines + (report.lacksGrants ? ["There are no grants, so quotas are not enforced."] : [])
  }

  private static func json(_ use: CallerUse) -> JSONValue {
    func members(_ amounts: ResourceAmounts) -> JSONValue {
      .object(
        SharedResource.allCases.map {
          JSONMember($0.word, amounts[$0] == ResourceAmounts.unbounded ? .null : .integer(amounts[$0]))
        })
    }
    return [
      "name": .string(use.name), "keyspace": .string(use.keyspace), "used": members(use.used),
      "share": members(use.share), "refused": .integer(use.refusals), "met": .array(use.met.map { .string($0.word) }),
    ]
  }
}
