import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetRights

/// `quartet cert revoke NAME`: revokes a principal by name, for when the compromised key is not known. Every
/// certificate with that name is refused, except those whose keys were allowed with `--accept`.
enum RevokeByNameCommand {
  static func run(_ name: Principal, _ invocation: Invocation) async throws -> ExitCode {
    guard name.kind != .token else { throw CommandFailure.usage("that is a token: run 'quartet token revoke \(name)'") }
    guard let caller = try invocation.credentials() else {
      throw CommandFailure.usage(
        "to revoke a certificate, you must authenticate with a person's certificate; see 'quartet help tls'")
    }
    let successor = try invocation.text("--accept").map { try Certificate.chain(in: try SmallFileContents($0))[0] }
    if let successor, successor.name?.principal != name {
      throw CommandFailure.badData(
        "the --accept file contains \(successor.title), but must contain a certificate for \(name)")
    }
    func revocation(replacing old: RevokedRow?) throws -> RevokedRow? {
      guard !invocation.has("--undo") else { return nil }
      var row = old
      // Write a fresh revocation if the name is not yet revoked. Also do so if an earlier `--accept` exempted some
      // keys and this run has no `--accept`: the fresh row has no exemptions, so those keys are revoked too.
      if old == nil || (successor == nil && old?.accepted.isEmpty == false) {
        row = RevokedRow(
          name: name.description, by: caller.name.uri, at: UTCText.time(Clock.wall()),
          reason: try invocation.reason("the reason for the revocation"))
      }
      if let key = successor?.keyHash, row?.accepted.contains(key) == false { row?.accepted.append(key) }
      return row
    }
    let edit: MasterRules.Edit = { rows in
      [
        try revocation(replacing: rows.revokedNames[name]).map { .revokedName(name, $0) }
          ?? .deletion(.revokedName(name))
      ]
    }
    // Sparing one key of a name that is not revoked yet only removes access, so it needs no master rules.
    var mayAdd: Bool = invocation.has("--undo")
    if successor != nil, !mayAdd {
      mayAdd = try invocation.masterRules() != nil
      if !mayAdd { mayAdd = try await invocation.controlRows().revokedNames[name] != nil }
    }
    let approval: RulesChange = mayAdd ? .addition(edit) : .removal(edit)
    return try await invocation.withClient(approving: approval) { client, cluster in
      let editor = try await ControlEditor(client)
      let old = editor.rows.revokedNames[name]
      let row = try revocation(replacing: old)
      var out: [String] = []
      var conditions: [ControlRows.Change] = []
      if row != nil {
        let check = RevocationCheck(
          Revocations(names: [name.description: Set(row?.accepted ?? [])]), kind: name.kind, caller: caller)
        try check.checkCallerKeepsAccess()
        let verdict = try await check.checkQuorumRemains(in: cluster, revoked: editor.rows.revocations, client)
        out = verdict.excludedNodes
        conditions = verdict.conditions
      }
      if row != old {
        let change: ControlRows.Change = row.map { .revokedName(name, $0) } ?? .deletion(.revokedName(name))
        let revision = try await editor.write([change] + conditions, as: caller.name.principal)
        if out.isEmpty { await invocation.warnOfNodesBehind(revision, editor) }
      }
      if successor != nil, row != nil {
        invocation.console.warn(
          "a certificate made without --new-key has the old key. "
            + "If the accepted certificate was made that way, repeat this command without --accept"
        )
      }
      if row != nil, successor == nil {
        if old == nil { await warnIfUnknown(name, editor, cluster, invocation) }
        if name.kind != .node { await reportRemainingAccess(of: name, editor, invocation) }
      }
      let text = row.map { "\(name) is revoked\($0.accepted.isEmpty ? "" : ", except for its new key")" }
      return invocation.report(
        [
          "name": .string(name.description), "revoked": .bool(row != nil), "changed": .bool(row != old),
          "nodes_out": .array(out.map { .string($0) }),
        ], [text ?? "\(name) \(old == nil ? "was not revoked" : "is accepted again")"])
    }
  }

  private static func warnIfUnknown(
    _ name: Principal, _ editor: ControlEditor, _ cluster: ClusterFile, _ invocation: Invocation
  ) async {
    let isMember = name.kind == .node && cluster.nodes.contains { name.description.hasSuffix("/\($0.name)") }
    if isMember || editor.rows.grants[name.description] != nil { return }
    if await ClusterView.ask(editor.client, cluster).hasSeen(name) { return }
    invocation.console.warn(
      "no node has seen \(name), and no grant names it: check its spelling in 'quartet cluster credentials'. "
        + "If it is mistyped, revoke the right name, and repeat this command with --undo")
  }

  /// Reports the access that the revoked principal may still have, through similar names or tokens that it issued. The
  /// revocation is already committed, so a failure to read the tokens is only a warning.
  private static func reportRemainingAccess(of name: Principal, _ editor: ControlEditor, _ invocation: Invocation) async
  {
    invocation.warnOfSimilarNames(of: name, AccessChangeBuilder(editor.rows))
    guard let issuers = try? await editor.tokenIssuers() else {
      return invocation.console.warn("see 'quartet token list' for any tokens that \(name) has issued")
    }
    let issued = editor.rows.access.tokens.filter { issuers[$0.key] == name.description }
    for token in Set(issued.values.map(\.principal.description)).sorted() {
      invocation.console.say(
        "\(name) issued a token that is still valid, and has seen its secret: "
          + "run 'quartet token renew \(token) --overlap 0s'"
      )
    }
  }

  static func json(_ row: RevokedRow) -> JSONValue {
    [
      "name": .string(row.name), "by": .string(row.by), "at": .string(row.at), "reason": .string(row.reason),
      "accepted_keys_sha256": .array(row.accepted.map { .string("\($0)") }),
    ]
  }

  static func lines(_ row: RevokedRow) -> [String] {
    ["every certificate of \(row.name)", "  revoked      \(row.at) by \(row.by)", "  reason       \(row.reason)"]
      + row.accepted.map { "  accepted     the key with SHA-256 \($0)" }
  }
}
