import QuartetAdministration
import QuartetBase
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetRights
import QuartetServe

/// Helpers for the commands that manage permissions.
extension Invocation {
  /// Normalises a principal's name or a certificate's URI to the lower-case form that `quartet audit` prints.
  static func principalText(_ word: String) -> String {
    TLSName(uri: word.trimmed)?.principal.description ?? word.trimmed.lowercased()
  }

  /// Takes `ISSUER#SUBJECT` out of `Name <ISSUER#SUBJECT>`, as the access log prints it. Other text is only trimmed.
  static func accountText(_ text: String) -> String {
    text.trimmed.wholeMatch(of: /.*<(https?:\/\/.+#.+)>(?: \(\S+\))?/).map { String($0.1) } ?? text.trimmed
  }

  /// Throws if a command for certificates or tokens is given an OpenID Connect account.
  static func refuseAccount(_ name: String) throws(CommandFailure) {
    guard SessionRevocation(accountText(name)) != nil else { return }
    throw .usage("that name belongs to OpenID Connect: use 'quartet oidc revoke'")
  }

  func reason(_ what: String) throws(CommandFailure) -> String {
    guard let reason = text("--reason")?.trimmed, (1...500).contains(reason.utf8.count) else {
      throw .usage("--reason TEXT is needed: specify \(what), in at most 500 bytes")
    }
    return reason
  }

  func controlRows() async throws -> ControlRows {
    try await withClient { client, _ in try await ControlEditor(client).rows }
  }

  /// Writes the permission changes that `edit` returns, waits for the nodes to apply them, and warns of any node that
  /// has not. Returns false if there was nothing to change in the cluster.
  /// - Parameter own: the same change for the master rules file.
  func changeAccess(_ own: RulesChange, _ edit: (AccessChangeBuilder) throws -> [ControlRows.Change]) async throws
    -> Bool
  {
    let caller = try credentials()?.name.principal
    // What the rules file still has must be removable, even if another administrator has removed it from the cluster.
    var isInFile = false
    if case .removal(let removal) = own, let plan = try? masterRules()?.plan(removal) {
      isInFile = plan.after != plan.before
    }
    return try await withClient(approving: own) { client, _ in
      let editor = try await ControlEditor(client)
      let access = AccessChangeBuilder(editor.rows)
      let changes = isInFile ? try AccessChangeBuilder.ifPresent { try edit(access) } : try edit(access)
      guard !changes.isEmpty else { return false }
      let revision = try await editor.write(changes, as: caller)
      await warnOfNodesBehind(revision, editor)
      if caller == nil { console.warn("the cluster has no TLS, so permissions are not enforced") }
      return true
    }
  }

  /// Warns of the nodes that have not applied `revision`. The change is already committed, so a failure to query the
  /// nodes is only a warning.
  func warnOfNodesBehind(_ revision: Revision, _ editor: ControlEditor) async {
    do {
      let behind = try await editor.nodesBehind(revision)
      if !behind.isEmpty {
        console.warn(
          "this change has not reached \(WriteProblem.list(behind)) yet, and does not apply there until it does"
        )
      }
    } catch {
      console.warn(
        "it is not known whether all nodes have applied this change: \(CommandFailure(error).message)")
    }
  }

  /// After `holder` has lost access, warns of other tokens and certificates with a similar name, and prints the
  /// commands that revoke them. For example, `a/person/jones` and `a/token/jones` probably belong to the same person.
  func warnOfSimilarNames(of holder: Principal, _ access: AccessChangeBuilder) {
    for command in access.revokeCommandsForSameName(of: holder) {
      console.say("Access remains under a similar name. If both belong to the same person or service, run '\(command)'")
    }
  }

  func report(_ json: JSONValue, _ lines: [String]) -> ExitCode {
    if isJSON { console.json(json) } else { for line in lines { console.line(line) } }
    return .ok
  }
}

extension OptionSpec {
  static let serveOnlyRoles = OptionSpec(
    "--serve", nil,
    "Limit the roles to requests through 'quartet serve', so that their holder cannot write keys directly. "
      + "Such roles are listed as serve.ROLE.")
}

extension Invocation {
  /// Normalises a role name from the command line. With `--serve`, adds the prefix that limits it to `quartet serve`.
  func role(_ typed: String) -> String {
    let name = typed.trimmed.lowercased()
    return has("--serve") ? Role.servePrefix + Role.plainName(name) : name
  }
}
