import QuartetAdministration
import QuartetBase
import QuartetClient
import QuartetEncounters
import QuartetJSON
import QuartetNetwork
import QuartetOperating
import QuartetServe

/// `quartet oidc revoke` and `revoked`.
enum SessionRevocationCommands {
  static let revoke: CommandSpec = CommandSpec(
    "revoke", "End the sessions of one person, or of all people of an issuer",
    discussion: """
      Servers refuse the sessions and provider tokens of every earlier sign-in, and of the next 30 seconds. The \
      person can then sign in again, so first disable the account at the provider. You need an administrator's \
      certificate.

      The name must be exact, including its letter case. To catch a mistake, the command then looks it up in the \
      access log. It exits with 75 if it finds no recent session of that name, or cannot read the log.
      """,
    arguments: [
      ArgumentSpec("WHO", "ISSUER#SUBJECT or oidc.user/token/HASH, as in 'quartet patient accesses'; or an ISSUER.")
    ],
    options: [
      OptionSpec("--reason", "TEXT", "The reason, stored with your name and the time."), IndexKeyFile.option,
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet oidc revoke 'https://id.example.org#5550' --reason 'has left'", "End one person's sessions."),
      .init("quartet oidc revoke https://id.example.org --reason breach", "End the sessions of a whole issuer."),
    ],
    action: .asynchronous { try await end($0) })

  static let revoked: CommandSpec = CommandSpec(
    "revoked", "List whose sessions were ended",
    discussion: "Each revocation removes those that are over 90 days old.",
    options: [CommandTree.timeoutOption, CommandTree.clusterOption],
    examples: [.init("quartet oidc revoked", "List each revocation, with who made it, when and why.")],
    action: .asynchronous { try await list($0) })

  /// Old revocations are removed, so that years of leavers do not fill the cluster metadata.
  private static let retention: Interval = .seconds(90 * 86_400)
  private static let removalsMax: Int = 20

  private static func end(_ invocation: Invocation) async throws -> ExitCode {
    let typed: String = invocation.required(0).trimmed
    guard let target = SessionRevocation(typed) else {
      throw CommandFailure.usage(
        "give ISSUER#SUBJECT, oidc.user/token/HASH or an issuer's URL. "
          + "To find a person, run 'quartet patient accesses --since 13h --group user'")
    }
    let reason: String = try invocation.reason("why the sessions must end")
    guard let caller = try invocation.credentials()?.name.principal else {
      throw CommandFailure.usage("ending sessions needs an administrator's certificate; see 'quartet help tls'")
    }
    return try await invocation.withClient { client, _ in
      let editor = try await ControlEditor(client)
      // Use the cluster's time, because a slow clock on this machine would spare the latest sessions.
      let reply = try await client.keyspace(ControlKey.keyspace).get(ControlKey.revoked(target.hash).key)
      let now: WallTime = reply.origin.clusterTime ?? Clock.wall()
      let row = RevokedRow(
        name: RevokedRow.sessionsPrefix + typed, by: caller.description,
        at: UTCText.time(milliseconds: now.milliseconds, showsFraction: true), reason: reason)
      let changes: [ControlRows.Change] = removals(from: editor.rows, at: now) + [.revoked(target.hash, row)]
      await invocation.warnOfNodesBehind(try await editor.write(changes, as: caller), editor)

      var lines: [String] = ["Earlier sign-ins of \(typed) are revoked. New ones are still possible."]
      let seen: RecordedAccess? = await confirmName(of: target, at: now, client, invocation)
      if let seen { lines.append("Last seen: \(seen.agent.displayName ?? seen.agent.user), at \(seen.at.shown).") }
      var result: JSONValue = json(row)
      result.setMember("last_seen", to: seen.map { .string("\($0.at)") } ?? .null)
      _ = invocation.report(result, lines)
      return seen == nil ? .partly : .ok
    }
  }

  static func removals(from metadata: ControlRows, at now: WallTime) -> [ControlRows.Change] {
    let old = metadata.revoked.filter { hash, row in
      guard SessionRevocation(name(in: row))?.hash == hash, let time = SessionRevocation.time(of: row) else {
        return false
      }
      return now.milliseconds - time.milliseconds > retention.milliseconds
    }
    return old.keys.prefix(removalsMax).map { .deletion(.revoked($0)) }
  }

  /// Returns a recent access log entry of the revoked name, or warns. The cluster has no other record of accounts, so a
  /// mistyped name would silently end nothing.
  private static func confirmName(
    of target: SessionRevocation, at now: WallTime, _ client: QuartetClient, _ invocation: Invocation
  ) async -> RecordedAccess? {
    var query = AccessQuery(patient: ResourceID(Access.everybody))
    query.reader = target.name
    query.from = Instant(milliseconds: now.milliseconds - OpenIDSettings.lifetimeMax.milliseconds)
    var doubt: String = "the access log has no session of that name in the last 12 hours"
    do {
      let store = EncounterStore(client, secrets: try IndexKeyFile(invocation).keys)
      var cursor: String?
      repeat {
        let page = try await store.accesses(matching: query, after: cursor, limit: 1, timeout: invocation.timeout())
        if let found = page.accesses.first(where: { isCovered($0.agent, by: target) }) { return found }
        cursor = page.next
      } while cursor != nil
    } catch {
      doubt = "the access log cannot be read (\(CommandFailure(error).message))"
    }
    invocation.console.say(
      "warning: the revocation is stored, but may end nothing, because \(doubt). "
        + "Check the name with 'quartet patient accesses --since 13h --group user'")
    return nil
  }

  /// The log's search ignores letter case, and also finds users that a program has merely stated.
  private static func isCovered(_ agent: Agent, by target: SessionRevocation) -> Bool {
    guard let account = OpenIDAccount(agent.user), account.principal.description == agent.software else { return false }
    return SessionRevocation.all(covering: account).contains { $0.hash == target.hash }
  }

  private static func list(_ invocation: Invocation) async throws -> ExitCode {
    let all: [Digest: RevokedRow] = try await invocation.controlRows().revoked
    let rows: [RevokedRow] = all.values.filter(\.endsSessions).sorted { $0.at < $1.at }
    var table = TextTable(["ENDED", "SESSIONS OF", "BY", "REASON"])
    for row in rows { table.add([row.at, name(in: row), row.by, row.reason]) }
    return invocation.report(
      ["revoked": .array(rows.map(json))], rows.isEmpty ? ["No person or issuer is revoked."] : table.lines)
  }

  private static func name(in row: RevokedRow) -> String { String(row.name.trimmingPrefix(RevokedRow.sessionsPrefix)) }

  private static func json(_ row: RevokedRow) -> JSONValue {
    ["name": .string(name(in: row)), "by": .string(row.by), "at": .string(row.at), "reason": .string(row.reason)]
  }
}
