public import QuartetBase
public import QuartetModel
public import QuartetWire

/// The cluster's access control rules: grants, roles, tokens and quotas.
///
/// Nodes and their HTTP gateways make all authorisation decisions through ``refusal(of:in:by:restoreRevisions:)``.
public struct AccessRules: Hashable, Sendable {
  /// A bearer token for HTTP.
  public struct Token: Hashable, Sendable {
    /// Every secret begins with this, so that scanners and people recognise one.
    public static let secretPrefix = "quartet_"

    public var principal: Principal
    public var roles: [String]
    public var expires: WallTime
    /// When the secret was issued, or nil if the cluster was below feature level 4 at the time.
    package var issued: WallTime?

    public init(principal: Principal, roles: [String], expires: WallTime) {
      self.principal = principal
      self.roles = roles
      self.expires = expires
    }
  }

  /// Something that a caller wants to do.
  public enum Act: Sendable {
    case read(ReadRequest.Query)
    case write(CommandBody)
    /// The caller asks for the stored result of an earlier request, which may contain rows.
    case see(RequestOutcome)
    /// The caller asks for the state of nodes and keyspaces.
    case seeStatus
    case transferLeadership
    /// A cluster administration action, which needs an administrator's certificate as well as the role. The text
    /// describes it in the error "CALLER may not TEXT".
    case steer(String)
  }

  static let system = "system"
  private static let controlRows = KeyRange(prefix: Key(KeyPrefix.controlRows))

  /// True while no grants exist. Every administrator's certificate then has the administrator role.
  public let lacksGrants: Bool
  /// The tokens, by the SHA-256 of their secrets.
  public private(set) var tokens: [Digest: Token]
  /// The granted roles, by principal or by prefix of principals.
  private let granted: [String: [Role]]
  /// The quotas that each grantee's roles set, including roles that apply only at `quartet serve`.
  private let shares: [String: ResourceAmounts]

  /// Builds the rules. Unknown role names grant no permission.
  /// - Parameter isAtServer: whether the rules are a FHIR server's. At a node, a token's clinical roles allow nothing,
  ///   because requests there would bypass the rules file, the access log and the checks on clinical records.
  public init(
    grants: [String: [String]] = [:], roles: [Role] = [], tokens: [Digest: Token] = [:], isAtServer: Bool = false
  ) {
    var roleNames = grants
    let sortedTokens = tokens.sorted { $0.key.description < $1.key.description }
    for token in sortedTokens.map(\.value) {
      roleNames[token.principal.description] = token.roles
    }

    let knownRoles = Role.all(custom: roles)
    var granted = roleNames.mapValues { names in
      names.compactMap { name in knownRoles.first { $0.name == name } }
    }
    for holder in tokens.values.map(\.principal.description) where !isAtServer {
      granted[holder] = granted[holder]?.map { $0.isClinical ? Role($0.name, []) : $0 }
    }
    self.granted = granted
    shares = roleNames.mapValues { names in
      let plainNames = names.map(Role.plainName)
      return knownRoles.filter { plainNames.contains($0.name) }.reduce(into: ResourceAmounts()) {
        $0.raise(to: $1.share)
      }
    }
    lacksGrants = grants.isEmpty
    self.tokens = tokens
  }

  /// Each token's latest-expiring secret, sorted by expiry. A renewed token has several secrets.
  package var lastSecrets: [Token] {
    let last = Dictionary(tokens.values.map { ($0.principal, $0) }) {
      $0.expires.milliseconds < $1.expires.milliseconds ? $1 : $0
    }
    return last.values.sorted {
      ($0.expires.milliseconds, $0.principal.description) < ($1.expires.milliseconds, $1.principal.description)
    }
  }

  /// Whether the caller may list everybody's tokens and certificates. It must be able to read all of `system`.
  package func maySeeCredentials(_ caller: Caller) -> Bool { rolesReadAll(of: Self.system, for: caller) }

  /// Whether the caller's roles let it read every key. A node needs no role, and so has none that does.
  package func rolesReadAll(of keyspace: String, for caller: Caller) -> Bool {
    let need = RequiredPermission(.read, KeyRange.all)
    return caller.principal.kind != .node && hasRole(caller) { $0.covers(need, in: keyspace) }
  }

  public mutating func dropTokens(ofSupplier label: String) {
    tokens = tokens.filter { $0.value.principal.supplier != label }
  }

  /// Returns the caller on whose behalf a server sends this command, or nil if there is none. The server needs the role
  /// `serve`.
  package func served(_ command: Command, by caller: Caller) -> Caller? {
    let namesAnotherCaller = command.envelope.actor.isAuthenticated && !caller.isPassedOn
    // Lease commands are not attributed to another caller: a lease belongs to the certificate holder that requested it.
    guard namesAnotherCaller, !command.body.usesLeases else { return nil }

    guard isServer(caller), let principal = Principal(command.envelope.actor.principal) else { return nil }
    return Caller(principal, via: caller.principal)
  }

  package func isServer(_ caller: Caller) -> Bool { hasRole(caller) { $0.name == Role.serve.name } }

  /// Returns the caller's quota: for each resource, the largest amount that its roles set, or the default if they set
  /// none.
  package func share(of caller: Caller) -> Share {
    let name = caller.grantees[0]
    // Quotas apply only once grants exist. Nodes are exempt, because their HTTP gateways enforce their callers' quotas.
    guard !lacksGrants, caller.principal.kind != .node else { return Share(name: name, amounts: Share.unbounded) }
    var amounts = ResourceAmounts()
    var isKnown = false
    for grantee in caller.grantees {
      guard let set = shares[grantee] else { continue }
      amounts.raise(to: set)
      isKnown = true
    }
    amounts.fill(from: Share.standard)
    // If a server forwards a request for a caller that has no grant, count the usage under the server's name. Otherwise
    // someone with a stolen server key could get a fresh quota for each caller name that they invent.
    return Share(name: isKnown || !caller.isPassedOn ? name : caller.writer.via, amounts: amounts)
  }

  /// Returns false if the caller's connection also carries other callers' requests, as a gateway's or server's does.
  package func hasOwnConnection(_ caller: Caller) -> Bool { !caller.isPassedOn && !isServer(caller) }

  /// Whether the principal needs a role to use a node, but has none that grants any permission.
  package func lacksRole(_ principal: Principal) -> Bool {
    // A name does not show whether a person has an administrator's certificate.
    let needsNone = principal.kind == .node || lacksGrants && principal.kind == .person
    return !needsNone && !hasRole(Caller(principal)) { !$0.rights.isEmpty }
  }

  /// Whether the caller has the administrator role.
  public func isAdministrator(_ caller: Caller) -> Bool {
    hasRole(caller) { $0.name == Role.administrator.name }
  }

  /// Returns an authorisation error, or nil if the caller may perform `act`. The message names the caller, but never a
  /// key.
  ///
  /// - Parameter restoreRevisions: the revisions at which a restore wrote placeholders for the requests that it undid.
  ///   Unlike other request records, those placeholders are allowed to be overwritten.
  public func refusal(
    of act: Act, in keyspace: String, by caller: Caller, restoreRevisions: ClosedRange<Revision>? = nil
  ) -> Failure? {
    guard let reason = objection(to: act, in: keyspace, by: caller, restoreRevisions) else { return nil }
    let message = "\(caller.writer) may not \(reason)"
    return Failure(code: .unauthorised, outcome: .notApplied, message: message)
  }

  /// Returns the end of the error message "CALLER may not …", or nil if the caller may perform `act`.
  private func objection(
    to act: Act, in keyspace: String, by caller: Caller, _ restoreRevisions: ClosedRange<Revision>?
  ) -> String? {
    if let steering = Self.steering(act, in: keyspace) {
      return objection(toSteering: steering, by: caller)
    }

    if caller.principal.kind == .node { return Self.objection(toNodes: act, in: keyspace) }

    switch act {
    case .seeStatus:
      // An administrator's certificate suffices without a role. A node restored from an old disk lacks recent grants,
      // and administrators must still see its status.
      let maySee = caller.hasAdministratorsCertificate || hasRole(caller) { _ in true }
      return maySee ? nil : "see the cluster's status: it has no role. Ask an administrator to run 'quartet grant'"
    case .steer, .transferLeadership:
      return isAdministrator(caller) ? nil : "transfer leadership: that needs the administrator role"
    case .write(.compact):
      // Refuse forwarded compactions. Otherwise any node's stolen key could erase history in an administrator's name.
      if caller.isPassedOn { return "compact over HTTP: ask an administrator to run 'quartet kv compact'" }
      return isAdministrator(caller) ? nil : "compact: that needs the administrator role"
    case .write where caller.isPassedOn && keyspace == Self.system:
      return "write in 'system' over HTTP"
    case .read, .write, .see:
      return objection(toKeysOf: act, in: keyspace, by: caller, restoreRevisions)
    }
  }

  private func objection(toSteering steering: String, by caller: Caller) -> String? {
    guard caller.hasAdministratorsCertificate else {
      return "\(steering): that needs a person's certificate from an authority made with "
        + "--administrators, and cannot be done over HTTP"
    }
    return isAdministrator(caller) ? nil : "\(steering): that needs the administrator role"
  }

  private func objection(
    toKeysOf act: Act, in keyspace: String, by caller: Caller, _ restoreRevisions: ClosedRange<Revision>?
  ) -> String? {
    var namesKeys = false
    var missing: [RequiredPermission] = []
    act.forEachRequiredPermission(restoreRevisions: restoreRevisions) { need in
      namesKeys = true
      let isCovered = hasRole(caller) { $0.covers(need, in: keyspace) }
      if !isCovered { missing.append(need) }
    }
    if !missing.isEmpty || !namesKeys && !hasRole(caller, { !$0.rights.isEmpty }), hasServerRoles(caller) {
      return "do this at a node: a token's clinical roles work only through a FHIR server"
    }
    if !missing.isEmpty { return objection(toMissing: missing, in: keyspace, by: caller) }
    if namesKeys { return nil }

    // Session commands and outcome queries name no key, so any permission in the keyspace allows them.
    let hasAnyRight = hasRole(caller) { $0.rights.contains { $0.holds(in: keyspace) } }
    if hasAnyRight { return nil }
    return "use '\(keyspace)': \(rolesText(caller)). Ask an administrator to run 'quartet grant'"
  }

  private func objection(toMissing needs: [RequiredPermission], in keyspace: String, by caller: Caller) -> String {
    let access = needs[0].access
    let verb = access == .deleteRanges ? "delete a range of" : access.word
    var text = "\(verb) these keys in '\(keyspace)': \(rolesText(caller))"
    if needs[0].isReplacement {
      text =
        "overwrite a key fingerprint, index marker or request record in '\(keyspace)': \(rolesText(caller)), "
        + "and may write such a key only in a transaction that checks that the key does not exist"
    }

    let least = Role.least { role in needs.allSatisfy { role.covers($0, in: keyspace) } }
    text += ". The least privileged built-in role that allows it is "
    text += least.map(\.name).joined(separator: " or ")
    let isWide = least.contains { !Role.desks.contains($0) }
    guard isWide, !needs[0].isReplacement else { return text }
    return text + ". Use 'quartet role set' to define a narrower role"
  }

  /// Authorises a request that a node makes in its own name. A node may read, because it holds the data anyway. It
  /// writes only on behalf of its HTTP gateway's callers, and may open and close sessions for that.
  private static func objection(toNodes act: Act, in keyspace: String) -> String? {
    switch act {
    case .read, .see, .seeStatus:
      nil
    case .write(.openSession), .write(.closeSession):
      keyspace == system ? "write in 'system' over HTTP" : nil
    case .write, .transferLeadership, .steer:
      "make changes with a node's certificate: use a service's or a person's certificate"
    }
  }

  /// Returns a description of `act` if it counts as cluster administration, and nil otherwise. Such actions need an
  /// administrator's certificate, so that a key stolen from a supplier is never enough for them.
  private static func steering(_ act: Act, in keyspace: String) -> String? {
    if case .steer(let description) = act { return description }
    guard case .write(let body) = act, keyspace == system else { return nil }

    // Compacting `system` counts as administration, because it erases the record of earlier members and revocations.
    if case .compact = body { return "compact 'system'" }

    let touchesControlRows = Command(envelope: Envelope(), body: body).touched.contains {
      $0.contains(controlRows.start) || controlRows.contains($0.start)
    }
    return touchesControlRows ? "write under 'c/' in 'system'" : nil
  }

  private func hasRole(_ caller: Caller, _ isWanted: (Role) -> Bool) -> Bool {
    if lacksGrants, caller.hasAdministratorsCertificate { return isWanted(.administrator) }
    return caller.grantees.contains { grantee in
      guard let roles = granted[grantee] else { return false }
      return roles.contains(where: isWanted)
    }
  }

  /// Whether the caller is a token with a role that allows nothing here.
  private func hasServerRoles(_ caller: Caller) -> Bool {
    caller.principal.kind == .token && hasRole(caller) { $0.rights.isEmpty && $0.share.isEmpty }
  }

  private func rolesText(_ caller: Caller) -> String {
    let roles = caller.grantees.flatMap { granted[$0] ?? [] }
    let names = Set(roles.map(\.name)).sorted()
    if names.isEmpty { return "it has no role" }
    return "it has only the role\(names.count == 1 ? "" : "s") \(names.joined(separator: " and "))"
  }
}
