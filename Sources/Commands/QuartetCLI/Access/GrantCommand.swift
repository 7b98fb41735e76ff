import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating

/// `quartet grant`
enum GrantCommand {
  static let spec = CommandSpec(
    "grant", "Grant, revoke or list the roles of services and people",
    discussion: """
      A principal is the name in a certificate: SUPPLIER/service/NAME or SUPPLIER/person/NAME. A prefix such as \
      b/service/ or b/ matches all names below it. 'quartet role list' shows the roles. Without arguments it lists the \
      grants. Give SUPPLIER/token/NAME to change the roles of a token, which keeps its secret.

      Whatever is not granted is refused. 'quartet cluster init' makes its caller the first administrator. A cluster \
      without any grant admits only administrators' certificates, and its first grant must make you an administrator. \
      All the grants in one command take effect together. You cannot revoke your own administrator role.

      A change applies within a second, even on open connections. It needs TLS.
      """,
    arguments: [ArgumentSpec("PAIR", "A principal and then a role.", .any)],
    options: [
      OptionSpec("--undo", nil, "Revoke the roles, and list the grants that remain."), .serveOnlyRoles,
      CommandTree.timeoutOption,
      CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet grant health/person/deputy administrator", "Add an administrator."),
      .init("quartet grant b/service/booking booking", "Give a service the role booking."),
      .init("quartet grant b/service/booking booking --undo", "Take that role away again."),
    ],
    action: .asynchronous { try await run($0) })

  private static func run(_ invocation: Invocation) async throws -> ExitCode {
    let (words, isUndo) = (invocation.command.arguments, invocation.has("--undo"))
    if !isUndo, words.isEmpty || words == ["list"] { return try await list(invocation) }
    guard !words.isEmpty, words.count.isMultiple(of: 2) else {
      throw CommandFailure.usage(
        "give a principal and a role, as in 'quartet grant b/service/booking booking'; add --undo to revoke the role"
      )
    }
    let pairs = try stride(from: 0, to: words.count, by: 2).map { place in
      let grantee = Invocation.principalText(words[place])
      guard ControlKey.isGrantee(grantee) || AccessChangeBuilder.isToken(grantee) else {
        throw CommandFailure.usage(
          "'\(words[place])' is not a valid principal, which comes before its role: "
            + "write SUPPLIER/service/NAME, SUPPLIER/person/NAME, SUPPLIER/token/NAME, or a prefix "
            + "such as b/service/. Nodes need no grant")
      }
      return (grantee: grantee, role: invocation.role(words[place + 1]))
    }
    var remaining: [(grantee: String, role: String)] = []
    var strangers: [String] = []
    let removal = RulesChange.removal { rows in
      let access = AccessChangeBuilder(rows)
      return try access.takeBack(
        pairs.filter { pair in access.grants(covering: pair.grantee).contains { $0.role == pair.role } })
    }
    let own: RulesChange = isUndo ? removal : .addition { try AccessChangeBuilder($0).grant(pairs) }
    let isChanged = try await invocation.changeAccess(own) { access in
      guard isUndo else { return try access.grant(pairs) }
      for grantee in Set(pairs.map(\.grantee)).sorted() {
        let covering = access.grants(covering: grantee)
        if !covering.contains(where: { $0.grantee == grantee }) { strangers.append(grantee) }
        if let holder = Principal(grantee) { invocation.warnOfSimilarNames(of: holder, access) }
        remaining += covering.filter { grant in !(pairs + remaining).contains { $0 == grant } }
      }
      return try access.takeBack(pairs)
    }
    for grantee in strangers { invocation.console.warn("no grant names \(grantee): check its spelling") }
    if isChanged, !isUndo { await noteUnseen(pairs.map(\.grantee), invocation) }
    let left = remaining.map {
      "Access remains through another grant. To revoke it, run 'quartet grant \($0.grantee) \($0.role) --undo'"
    }
    let verb = isUndo ? (isChanged ? "does not have" : "did not have") : (isChanged ? "has" : "had")
    return invocation.report(
      .object(present: [
        "changed": .bool(isChanged), "granted": .bool(!isUndo), "grants": json(pairs),
        "remaining": isUndo ? json(remaining) : nil,
      ]), pairs.map { "\($0.grantee) \(verb) the role \($0.role)" } + left)
  }

  /// Prints a note for each grantee that no node has seen, in case its name is mistyped. Such a grant is not refused,
  /// because a role can be granted before the certificate is issued.
  private static func noteUnseen(_ grantees: [String], _ invocation: Invocation) async {
    guard !invocation.isJSON, let caller = try? invocation.credentials()?.name.principal else { return }
    let names: [Principal] = Set(grantees).sorted().compactMap { Principal($0) }.filter {
      $0 != caller && $0.kind != .token
    }
    guard !names.isEmpty, let view = try? await invocation.withClient({ await ClusterView.ask($0, $1) }) else { return }
    for name in names where !view.hasSeen(name) {
      invocation.console.say(
        "note: no node has seen \(name) yet. If it is already in use, check its spelling in "
          + "'quartet cluster credentials', and repeat this command with --undo")
    }
  }

  private static func json(_ grants: [(grantee: String, role: String)]) -> JSONValue {
    .array(grants.map { ["principal": .string($0.grantee), "role": .string($0.role)] })
  }

  private static func list(_ invocation: Invocation) async throws -> ExitCode {
    let grants = try await invocation.controlRows().grants.sorted { $0.key < $1.key }
    var table = TextTable(["PRINCIPAL", "ROLES"])
    for (grantee, roles) in grants { table.add([grantee, roles.joined(separator: " ")]) }
    let pairs = grants.flatMap { grantee, roles in
      roles.map { ["principal": .string(grantee), "role": .string($0)] as JSONValue }
    }
    return invocation.report(
      ["grants": .array(pairs)],
      grants.isEmpty ? ["There are no grants, so only administrators' certificates have access."] : table.lines)
  }
}
