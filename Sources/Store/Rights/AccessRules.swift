public import QuartetBase
public import QuartetModel
public import QuartetWire

/// Holds the callers' rights. ``refusal(of:in:by:)`` is the one place that decides, for nodes and for their gateways.
public struct AccessRules: Hashable, Sendable {
  /// A bearer token for HTTP.
  public struct Token: Hashable, Sendable {
    /// How every secret begins, so that scanners and people recognise one.
    public static let secretPrefix = "quartet_"

    public var principal: Principal
    public var roles: [String]
    public var expires: WallTime

    public init(principal: Principal, roles: [String], expires: WallTime) {
      self.principal = principal
      self.roles = roles
      self.expires = expires
    }
  }

  /// What a caller wants to do.
  public enum Act: Sendable {
    case read(ReadRequest.Query)
    case write(CommandBody)
    /// Seeing a remembered result, which may hold rows.
    case see(RequestOutcome)
    case transferLeadership
    /// What only an administrator may do even without grants. The text completes "… may".
    case steer(String)
  }

  static let system = "system"
  private static let controlRows = KeyRange(prefix: "c/")

  /// There is no grant, so certificates may do everything but steer the cluster.
  public let isOpen: Bool
  /// By the SHA-256 of the secret.
  public private(set) var tokens: [Digest: Token]
  /// By principal or prefix.
  private let granted: [String: [Role]]

  /// Names of roles that do not exist give no right.
  public init(grants: [String: [String]] = [:], roles: [Role] = [], tokens: [Digest: Token] = [:]) {
    let known = Role.builtIn + roles
    var names = grants
    for token in tokens.sorted(by: { $0.key.description < $1.key.description }).map(\.value) {
      names[token.principal.description] = token.roles
    }
    granted = names.mapValues { $0.compactMap { name in known.first { $0.name == name } } }
    isOpen = grants.isEmpty
    self.tokens = tokens
  }

  public mutating func dropTokens(ofSupplier label: String) {
    tokens = tokens.filter { $0.value.principal.supplier != label }
  }

  /// Returns the one for whom a server with the role `serve` writes, or nil. A lease stays with the key that asked for it.
  package func served(_ command: Command, by caller: Caller) -> Caller? {
    guard command.envelope.actor.isAuthenticated, !caller.isPassedOn, !command.body.usesLeases,
      hasRole(caller, { $0.name == Role.serve.name })
    else { return nil }
    return Principal(command.envelope.actor.principal).map { Caller($0, via: caller.principal) }
  }

  /// Whether a grant makes the caller an administrator.
  public func isAdministrator(_ caller: Caller) -> Bool {
    hasRole(caller) { $0.name == Role.administrator.name }
  }

  /// Returns nil if the caller may do it. The message names the caller, and never a key.
  public func refusal(of act: Act, in keyspace: String, by caller: Caller) -> Failure? {
    guard let reason = objection(to: act, in: keyspace, by: caller) else { return nil }
    return Failure(code: .unauthorised, outcome: .notApplied, message: "\(caller.writer) may not \(reason)")
  }

  private func objection(to act: Act, in keyspace: String, by caller: Caller) -> String? {
    if let steering = Self.steering(act, in: keyspace) {
      guard caller.hasAdministratorsCertificate else {
        return
          "\(steering): that needs a person's certificate from an authority made with --administrators, and not HTTP"
      }
      return isOpen || isAdministrator(caller) ? nil : "\(steering): that needs the role administrator"
    }
    if isOpen, caller.principal.kind != .token { return nil }
    if caller.principal.kind == .node { return Self.objection(toNodes: act, in: keyspace) }
    switch act {
    case .steer, .transferLeadership:
      return isAdministrator(caller) ? nil : "transfer leadership: that needs the role administrator"
    case .write(.compact):
      // Otherwise the stolen key of any node could erase history in an administrator's name.
      if caller.isPassedOn { return "compact over HTTP: an administrator runs 'quartet kv compact'" }
      return isAdministrator(caller) ? nil : "compact: that needs the role administrator"
    case .write where caller.isPassedOn && keyspace == Self.system: return "write in 'system' over HTTP"
    case .read, .write, .see: break
    }
    var isCovered = false
    let missing = act.firstNeed { need in
      isCovered = hasRole(caller) { $0.covers(need, in: keyspace) }
      return !isCovered
    }
    if let missing {
      let able = Role.builtIn.filter { $0.covers(missing, in: keyspace) }.map(\.name).joined(separator: ", ")
      let verb = missing.access == .deleteRanges ? "delete a range of" : missing.access.word
      return "\(verb) these keys in '\(keyspace)': \(rolesText(caller)). Built-in roles with this right: \(able)"
    }
    // Sessions and outcomes name no key.
    if isCovered || hasRole(caller, { $0.rights.contains { $0.holds(in: keyspace) } }) { return nil }
    return "use '\(keyspace)': \(rolesText(caller)). An administrator runs 'quartet grant'"
  }

  /// A node holds the data anyway. It writes for the callers of its gateway alone, which needs sessions.
  private static func objection(toNodes act: Act, in keyspace: String) -> String? {
    switch act {
    case .read, .see: nil
    case .write(.openSession), .write(.closeSession): keyspace == system ? "write in 'system' over HTTP" : nil
    case .write, .transferLeadership, .steer:
      "change anything in its own name: use a service's or a person's certificate"
    }
  }

  /// What the act does that a stolen key of a supplier must never do.
  private static func steering(_ act: Act, in keyspace: String) -> String? {
    if case .steer(let what) = act { return what }
    guard case .write(let body) = act, keyspace == system else { return nil }
    // It would erase the record of earlier members and revocations.
    if case .compact = body { return "compact 'system'" }
    let touches = Command(envelope: Envelope(), body: body).touched.contains {
      $0.contains(controlRows.start) || controlRows.contains($0.start)
    }
    return touches ? "write under 'c/' in 'system'" : nil
  }

  private func hasRole(_ caller: Caller, _ isWanted: (Role) -> Bool) -> Bool {
    caller.grantees.contains { granted[$0]?.contains(where: isWanted) ?? false }
  }

  private func rolesText(_ caller: Caller) -> String {
    let names = Set(caller.grantees.flatMap { granted[$0] ?? [] }.map(\.name)).sorted()
    return names.isEmpty ? "it has no role" : "it has only the role \(names.joined(separator: " and "))"
  }
}

extension AccessRules.Act {
  /// The first need that `isMissing` accepts. Both lists of a transaction count, whichever of them will run.
  fileprivate func firstNeed(where isMissing: (Need) -> Bool) -> Need? {
    func first<Part>(of parts: [Part], _ need: (Part) -> Need) -> Need? {
      for part in parts {
        let need = need(part)
        if isMissing(need) { return need }
      }
      return nil
    }
    switch self {
    case .read(.range(let query)): return first(of: [query.range]) { Need(.read, $0) }
    case .read(.history(let key, _, _)): return first(of: [key]) { Need(.read, $0) }
    case .read(.rows(let keys, _)): return first(of: keys) { Need(.read, $0) }
    case .write(.transaction(let transaction)):
      return first(of: transaction.success, Need.init) ?? first(of: transaction.failure, Need.init)
        ?? first(of: transaction.compares) { Need(.read, $0.key) }
        // A key that is put with a lease is deleted later.
        ?? first(of: Array(transaction.leases.keys)) { Need(.delete, $0) }
    case .see(.applied(_, _, _, let bytes)):
      guard case .transaction(let result)? = try? CommandResult(bytes: bytes) else { return nil }
      return first(of: result.responses.flatMap(\.rows)) { Need(.read, $0.key) }
    case .read(.outcome), .read(.sessionOutcome), .see(.notRemembered), .write, .transferLeadership, .steer: return nil
    }
  }
}

extension Need {
  fileprivate init(_ operation: Operation) {
    switch operation {
    case .put(let key, _, _): self.init(.write, key)
    case .range(let query): self.init(.read, query.range)
    case .delete(let range, _): self.init(range.end == range.start.successor ? .delete : .deleteRanges, range)
    }
  }
}

extension OperationResult {
  fileprivate var rows: [KeyValue] {
    switch self {
    case .put(let previous): previous.map { [$0] } ?? []
    case .delete(_, let previous): previous
    case .range(let result): result.items
    }
  }
}
