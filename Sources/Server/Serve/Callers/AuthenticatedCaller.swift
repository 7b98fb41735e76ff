import QuartetBase
import QuartetHTTP
import QuartetModel
import QuartetRights
import QuartetWire

/// An authenticated caller, with the access rules that were in force when it was authenticated.
struct AuthenticatedCaller: Sendable {
  let caller: Caller
  let rules: AccessRules
  /// The rules of the server's own file, if it has one. The caller needs each permission from these too.
  var approved: AccessRules?
  // These two are set if the caller signed in with OpenID Connect.
  var signIn: SignIn?
  var writeQuota: AccountWriteQuota?

  /// The end of the message to a caller whom the cluster allows something that the rules file does not.
  static let notDeployed: String =
    "this server's rules file does not have that yet. Ask an administrator to run 'quartet-deploy rules'"

  var name: CallerName? { CallerName(caller.principal, signIn: signIn) }

  func refusal(of act: AccessRules.Act, in keyspace: String) -> Problem? {
    if var message = failure(of: act, in: keyspace, under: rules)?.message {
      // An account's principal is a hash, which means nothing to its holder.
      if signIn != nil { message.replace("\(caller.writer)", with: "this account") }
      return Problem(.forbidden, "unauthorised", message)
    }
    guard let approved, failure(of: act, in: keyspace, under: approved) != nil else { return nil }
    let holder: String = signIn == nil ? caller.principal.description : "this account"
    return Problem(.forbidden, "unauthorised", "the cluster gives \(holder) this permission, but \(Self.notDeployed)")
  }

  /// True if the caller needs this resource type for patient care, as a dispatcher needs tasks, rather than for audit.
  ///
  /// This is inferred from its permissions. Permission to read the type is normally enough. But auditors are allowed to
  /// read every key, so a caller with that permission must also be allowed to write the type. Each set of rules is
  /// judged by itself, because a node could otherwise free an auditor from break-glass by narrowing its role.
  func works(on type: String, in nation: Nation) -> Bool {
    let (key, keyspace): (Key, String) = (Self.anyKey(of: type), nation.description)
    func allows(_ rules: AccessRules) -> Bool {
      let readsAll: Bool = caller.principal.kind == .node || rules.rolesReadAll(of: keyspace, for: caller)
      let act: AccessRules.Act = readsAll ? Self.put(key) : .read(.rows([key], revision: .zero))
      return failure(of: act, in: keyspace, under: rules) == nil
    }
    return allows(rules) && approved.map(allows) != false
  }

  /// Whether the caller may write resources of this type. The board offers only the actions that it may take.
  func writes(_ type: String, in nation: Nation) -> Bool {
    refusal(of: Self.put(Self.anyKey(of: type)), in: nation.description) == nil
  }

  private static func anyKey(of type: String) -> Key { Key("r/\(type)/any") }

  private static func put(_ key: Key) -> AccessRules.Act {
    .write(.transaction(Transaction(success: [.put(key: key, value: Value([]), wantsPrevious: false)])))
  }

  private func failure(of act: AccessRules.Act, in keyspace: String, under rules: AccessRules) -> Failure? {
    // The access rules allow a request's record to be overwritten if it is a placeholder that a restore wrote, which
    // they recognise by its revision. This server does not know the restore's revisions, so it accepts any. The leader
    // knows them, and makes the exact check when this server sends it the write under the server's own role.
    rules.refusal(of: act, in: keyspace, by: caller, restoreRevisions: Revision.zero...Revision(.max))
  }
}
