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
      access log. It exits with 75 if it finds no recent use of that name, or cannot read the log.
      """,
    arguments: [
      ArgumentSpec("WHO", "ISSUER#SUBJECT or oidc.user/token/HASH, as in 'quartet patient accesses'; or an ISSUER.")
    ],
    options: [
      OptionSpec("--everybody", nil, "Confirm that WHO is an issuer, and that all its people must sign in again."),
      OptionSpec("--reason", "TEXT", "The reason, stored with your name and the time."), IndexKeyFile.option,
      CommandTree.timeoutOption, CommandTree.clusterOption,
    ],
    examples: [
      .init("quartet oidc revoke 'https://id.example.org#5550' --reason 'has left'", "End one person's sessions."),
      .init(
        "quartet oidc revoke https://id.example.org --everybody --reason breach", "End the sessions of a whole issuer."),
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
    let typed: String = Invocation.accountText(invocation.required(0))
    guard let target = SessionRevocation(typed) else {
      throw CommandFailure.usage(
        "give ISSUER#SUBJECT, oidc.user/token/HASH or an issuer's URL. "
          + "To find a person, run 'quartet patient accesses --since 13h --group user'")
    }
    let isIssuer: Bool = if case .issuer = target { true } else { false }
    guard isIssuer == invocation.has("--everybody") else {
      throw CommandFailure.usage("give ISSUER#SUBJECT for one person, or ISSUER with --everybody for all its people")
    }
    let reason: String = try invocation.reason("why the sessions must end")
    guard let caller = try invocation.credentials()?.name.principal else {
      throw CommandFailure.usage("ending sessions needs an administrator's certificate; see 'quartet help tls'")
    }
    let hasRulesFile: Bool = try invocation.masterRules() != nil
    var now: WallTime = Clock.wall()
    var row: RevokedRow {
      RevokedRow(
        name: RevokedRow.sessionsPrefix + typed, by: caller.description,
        at: UTCText.time(milliseconds: now.milliseconds, showsFraction: true), reason: reason)
    }
    // The file drops old revocations a day early, so that it never keeps one that the cluster has dropped.
    let tomorrow: WallTime = WallTime(milliseconds: now.milliseconds + 86_400_000)
    let approval: RulesChange = .removal {
      removals(from: $0, at: tomorrow, atMost: .max) + [.revoked(target.hash, row)]
    }
    return try await invocation.withClient(approving: approval) { client, _ in
      let editor = try await ControlEditor(client)
      // Use the cluster's time, because a slow clock on this machine would spare the latest sessions.
      let reply = try await client.keyspace(ControlKey.keyspace).get(ControlKey.revoked(target.hash).key)
      // A rules file takes only a later time from a node, because an earlier one would end nothing.
      if let time = reply.origin.clusterTime, !hasRulesFile || time.milliseconds > now.milliseconds { now = time }
      let changes: [ControlRows.Change] = removals(from: editor.rows, at: now) + [.revoked(target.hash, row)]
      await invocation.warnOfNodesBehind(try await editor.write(changes, as: caller), editor)

      let seen: RecordedAccess? = await confirmName(of: target, at: now, client, invocation)
      let person: String = seen?.agent.displayName.map { "\($0) <\(typed)>" } ?? typed
      let holders: String = isIssuer ? "everybody from \(typed)" : person
      var result: JSONValue = json(row)
      result.setMember("in_access_log", to: .bool(seen != nil))
      let success: String = "The earlier sign-ins of \(holders) are revoked. New ones are still possible."
      _ = invocation.report(result, seen == nil ? [] : [success])
      return seen == nil ? .partly : .ok
    }
  }

  static func removals(from metadata: ControlRows, at now: WallTime, atMost limit: Int = removalsMax)
    -> [ControlRows.Change]
  {
    let old = metadata.revoked.filter { hash, row in
      guard SessionRevocation(name(in: row))?.hash == hash, let time = SessionRevocation.time(of: row) else {
        return false
      }
      return now.milliseconds - time.milliseconds > retention.milliseconds
    }
    return old.keys.prefix(limit).map { .deletion(.revoked($0)) }
  }

  /// Returns a recent access log entry of the revoked name, or warns. The cluster has no other record of accounts, so a
  /// mistyped name would silently end nothing.
  private static func confirmName(
    of target: SessionRevocation, at now: WallTime, _ client: QuartetClient, _ invocation: Invocation
  ) async -> RecordedAccess? {
    var query = AccessQuery()
    query.reader = target.name
    query.from = Instant(milliseconds: now.milliseconds - OpenIDSettings.lifetimeMax.milliseconds)
    var doubt: String = "the access log has no entry of that name in the last 12 hours"
    do {
      let keys = try IndexKeyFile(invocation, cluster: try invocation.findCluster().cluster, usesTLS: client.usesTLS)
      let store = StoreContext(client, secrets: keys.keys)
      let timeout: Interval = try invocation.timeout()
      // Sessions start under `everybody`, which is quick to search. A provider's token may appear under any patient.
      for patient in [ResourceID(Access.everybody), nil] {
        query.patient = patient
        let deadline: Moment = Clock.now() + timeout
        var cursor: String?
        repeat {
          let page = try await store.allowingEachRead(timeout).accesses(matching: query, after: cursor, limit: 1)
          if let found = page.accesses.first(where: { isCovered($0.agent, by: target) }) { return found }
          cursor = page.next
        } while cursor != nil && Clock.now() < deadline
        if cursor != nil { doubt = "the search of the access log found no entry of that name within --timeout" }
      }
    } catch {
      doubt = "the access log cannot be read (\(CommandFailure(error).message))"
    }
    invocation.console.warn(
      "the revocation is stored, but may end nothing, because \(doubt). "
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
