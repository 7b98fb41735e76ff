import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// `quartet cert renew`
enum RenewCommand {
  static let spec = CommandSpec(
    "renew", "Renew all certificates of an authority that are due",
    discussion: """
      Examines the certificates in the subdirectories of each AUTHORITY. A certificate is due for renewal in its last \
      \(RenewalPlan.dueDays) days. A renewed certificate keeps its key and addresses, and gets a lifetime of \
      \(RenewalPlan.lifetimes.lowerBound) to \(RenewalPlan.lifetimes.upperBound) days, so that few expire together. \
      Revoked, isolated and removed holders are skipped, and so are certificates that were issued with a short \
      lifetime. A person's certificate is renewed only if --person names it. Afterwards, copy each renewed .pem file \
      to its holder. Exit code 75: one that is due could not be renewed.
      """,
    arguments: [ArgumentSpec("AUTHORITY", "The directory of an authority.", .any)],
    options: [
      OptionSpec("--person", "NAMES", "Also renew these people, comma-separated."),
      OptionSpec("--plan", nil, "Only show what would be renewed."),
      OptionSpec("--yes", nil, "Do not ask for confirmation."),
      OptionSpec("--offline", nil, "Take who is revoked or isolated from the master rules, if any, not the cluster."),
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet cert renew pki/a --plan", "Show which of one supplier's certificates are due."),
      .init(
        "quartet cert renew pki/*/ --person on-call",
        "Renew what is due under every authority, including the person on-call."),
    ],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let directories = Set(try invocation.command.arguments.map(LocalFiles.absolute)).sorted()
    guard !directories.isEmpty else { throw CommandFailure.usage("name the directory of an authority, such as pki/a") }
    let authorities = directories.map { CertificateFolder($0, stem: "authority") }
    let people = (invocation.text("--person") ?? "").split(separator: ",").map { Invocation.principalText(String($0)) }
    let rows = invocation.has("--offline") ? localRows(invocation) : try await controlRows(for: authorities, invocation)
    let plan = try RenewalPlan(authorities, people: people, rows: rows)

    let console = invocation.console
    var items = plan.items
    let dueCount = items.count(where: \.action.isRenewal)
    if !invocation.isJSON, !items.isEmpty { console.write(table(items).text) }

    let writes = dueCount > 0 && !invocation.has("--plan")
    if writes {
      if !invocation.has("--yes") {
        try ConfirmationPrompt("This renews \(dueCount) of these certificates.").obtain(console)
      }
      for index in items.indices {
        do {
          try renew(items[index])
        } catch {
          items[index].action = .fail(CommandFailure(error).message)
        }
      }
    }

    let failures =
      plan.unreadable + items.filter(\.action.isFailure).map { "\($0.name.principal): \($0.action.reason)" }
    let renewed = writes ? items.filter(\.action.isRenewal) : []
    let warnings = plan.warnings + failures.map { "not renewed: \($0)" }
    if !invocation.isJSON {
      for warning in warnings { console.warn(warning) }
    }
    let json: JSONValue = [
      "renewed": .bool(!renewed.isEmpty), "warnings": .array(warnings.map { .string($0) }),
      "certificates": .array(items.map(json)),
    ]
    let conclusion =
      renewed.isEmpty
      ? [invocation.has("--plan") ? "Would renew \(dueCount) of \(items.count)." : "Renewed none of \(items.count)."]
      : ["Renewed \(renewed.count). Copy these files to their holders:"]
        + renewed.map { "  \($0.folder.files.certificate)" }
    _ = invocation.report(json, conclusion)
    if dueCount == 0, failures.isEmpty, !invocation.isJSON {
      console.say("To renew one before it is due, issue it again, as in 'quartet cert service NAME --authority DIR'")
    }
    return failures.isEmpty ? .ok : .partly
  }

  /// Reads the cluster metadata, which lists the revocations. First checks that the authorities belong to this cluster,
  /// because another cluster's revocations would not apply to their certificates.
  private static func controlRows(
    for authorities: [CertificateFolder], _ invocation: Invocation
  ) async throws -> ControlRows {
    let advice = "--offline renews without asking the cluster who is revoked"
    do {
      let roots = try invocation.credentials()?.context.roots
      for authority in authorities {
        guard let own = try authority.present(), (try? roots?.verify([own], checksDates: false)) == nil else {
          continue
        }
        throw CommandFailure.usage(
          "'\(authority.directory)' is not an authority of the selected cluster: check --cluster")
      }
      return try await invocation.controlRows()
    } catch {
      invocation.console.say("Nothing was renewed. \(advice).")
      throw error
    }
  }

  /// Reads the revocations and isolations in the master rules. Clients do not learn of revocations, so a renewal would
  /// prolong a stolen key's use against them. A missing or damaged file must not stop the renewal of expired nodes.
  private static func localRows(_ invocation: Invocation) -> ControlRows {
    guard let master = try? invocation.masterRules() else { return ControlRows() }
    do {
      return try MasterRules.read(master.path).metadata
    } catch {
      invocation.console.warn("revoked and isolated holders are not skipped: \(error.message)")
      return ControlRows()
    }
  }

  private static func renew(_ item: RenewalPlan.PlannedCertificate) throws {
    guard case .renew(let validity) = item.action else { return }
    let (issuer, _, root) = try item.authority.issuer()
    let made = try issuer.certificate(
      of: item.name, .holder(item.certificate), validity, addresses: item.certificate.addresses)
    try TrustedRoots([root]).verify([made, issuer.certificate])
    _ = try item.folder.store([made, issuer.certificate], key: nil, root: root)
  }

  private static func table(_ items: [RenewalPlan.PlannedCertificate]) -> TextTable {
    var table = TextTable(["NAME", "EXPIRES", "PLAN"])
    for item in items {
      var plan = item.action.reason.isEmpty ? item.action.word : "\(item.action.word): \(item.action.reason)"
      if case .renew(let validity) = item.action { plan += " until \(UTCText.time(validity.until))" }
      table.add(["\(item.name.principal)", UTCText.time(item.certificate.validity.until), plan])
    }
    return table
  }

  private static func json(_ item: RenewalPlan.PlannedCertificate) -> JSONValue {
    [
      "name": .string("\(item.name.principal)"), "file": .string(item.folder.files.certificate),
      "action": .string(item.action.word), "reason": item.action.reason.isEmpty ? .null : .string(item.action.reason),
      "excluded": .bool(item.action.isExclusion), "valid_until": .string(UTCText.time(item.validUntil)),
    ]
  }
}

extension RenewalPlan.Action {
  fileprivate var word: String {
    switch self {
    case .keep: "keep"
    case .renew: "renew"
    case .exclude, .skip, .fail: "skip"
    }
  }

  fileprivate var reason: String {
    switch self {
    case .keep, .renew: ""
    case .exclude(let reason), .skip(let reason), .fail(let reason): reason
    }
  }

  fileprivate var isRenewal: Bool { if case .renew = self { true } else { false } }
  fileprivate var isExclusion: Bool { if case .exclude = self { true } else { false } }
  fileprivate var isFailure: Bool { if case .fail = self { true } else { false } }
}
