package import QuartetAdministration
package import QuartetBase
package import QuartetRights

/// Turns what an administrator says about roles, grants and tokens into control rows. An empty result means that it is
/// so already. The leader refuses what would lock the administrator out.
package struct AccessChange {
  private let rows: ControlRows

  package init(_ rows: ControlRows) { self.rows = rows }

  package var hasNoGrants: Bool { rows.grants.isEmpty }

  /// The built-in roles, and then the cluster's own by name.
  package var roles: [Role] { Role.builtIn + rows.roles.values.sorted { $0.name < $1.name } }

  package func role(_ name: String) throws(OperatingError) -> Role {
    guard let role = roles.first(where: { $0.name == Role.plainName(name) }) else {
      throw OperatingError(
        .notApplied, "unknownRole", "there is no role '\(name)'; there are \(roles.map(\.name).joined(separator: ", "))"
      )
    }
    return role
  }

  package func grant(_ pairs: [(grantee: String, role: String)]) throws(OperatingError) -> [ControlRows.Change] {
    var grants = rows.grants
    for (grantee, name) in pairs {
      _ = try role(name)
      grants[grantee] = Set((grants[grantee] ?? []) + [name]).sorted()
    }
    return changes(to: grants)
  }

  /// A role that does not come from this very grant is an error, because the caller would think that it has ended.
  package func takeBack(_ pairs: [(grantee: String, role: String)]) throws(OperatingError) -> [ControlRows.Change] {
    var grants = rows.grants
    for (grantee, name) in pairs {
      let rest = (grants[grantee] ?? []).filter { $0 != name }
      if rest == grants[grantee] ?? [] { _ = try role(name) }
      grants[grantee] = rest.isEmpty ? nil : rest
    }
    for (grantee, name) in pairs {
      guard
        let wider = grants.first(where: {
          $0.key.hasSuffix("/") && grantee.hasPrefix($0.key) && $0.value.contains(name)
        })
      else { continue }
      throw .refused(
        "\(grantee) would keep the role \(name), which is granted to all of \(wider.key). Take that back too, or run "
          + "'quartet cert revoke \(grantee)'")
    }
    return changes(to: grants)
  }

  private func changes(to grants: [String: [String]]) -> [ControlRows.Change] {
    Set(grants.keys).union(rows.grants.keys).filter { grants[$0] != rows.grants[$0] }.map { grantee in
      grants[grantee].map { .grant(grantee, roles: $0) } ?? .deletion(.grant(grantee))
    }
  }

  package func set(_ role: Role) throws(OperatingError) -> [ControlRows.Change] {
    try refuseBuiltIn(role.name)
    guard !role.name.hasPrefix(Role.servePrefix) else {
      throw .refused("a role's name must not begin with '\(Role.servePrefix)'")
    }
    return rows.roles[role.name] == role ? [] : [.role(role)]
  }

  package func deleteRole(_ name: String) throws(OperatingError) -> [ControlRows.Change] {
    let name = try role(name).name
    try refuseBuiltIn(name)
    guard holders(of: name).isEmpty else {
      throw .refused("the role \(name) is in use: take it from \(WriteProblem.list(holders(of: name))) first")
    }
    return [.deletion(.role(name))]
  }

  /// The principals, prefixes and tokens that have a role.
  package func holders(of role: String) -> [String] {
    let tokens = rows.tokens.values.filter { $0.roles.map(Role.plainName).contains(role) }.map(\.principal.description)
    return (rows.grants.filter { $0.value.map(Role.plainName).contains(role) }.keys + tokens).sorted()
  }

  private func refuseBuiltIn(_ name: String) throws(OperatingError) {
    guard Role.builtIn.contains(where: { $0.name == name }) else { return }
    throw .refused("the role \(name) is built in and cannot be changed: make one with another name")
  }

  /// The secret is 256 random bits. The row holds only its hash.
  package func create(_ token: AccessRules.Token) throws(OperatingError) -> (secret: String, [ControlRows.Change]) {
    for name in token.roles { _ = try role(name) }
    guard !rows.tokens.values.contains(where: { $0.principal == token.principal }) else {
      throw .refused("there is a token \(token.principal): revoke it first, or choose another name")
    }
    guard rows.suppliers[token.principal.supplier]?.state != .isolated else {
      throw .refused("supplier \(token.principal.supplier) is isolated, so its tokens are refused")
    }
    let bits = Digest(
      .random(in: 0 ... .max), .random(in: 0 ... .max), .random(in: 0 ... .max), .random(in: 0 ... .max))
    let secret = AccessRules.Token.secretPrefix + bits.description
    return (secret, [.token(Digest(of: Array(secret.utf8)), token)])
  }

  /// - Parameter name: the token's whole name, or its last part if no other token has that.
  package func revokeToken(_ name: String) throws(OperatingError) -> (Principal, [ControlRows.Change]) {
    let found = rows.tokens.filter {
      "/\($0.value.principal)".hasSuffix(name.contains("/") ? "/" + name : "/token/" + name)
    }
    guard let (hash, token) = found.first else {
      throw OperatingError(.notApplied, "unknownToken", "there is no token '\(name)'; see 'quartet token list'")
    }
    guard found.count == 1 else {
      throw .usage("say which one: \(found.values.map(\.principal.description).sorted().joined(separator: " or "))")
    }
    return (token.principal, [.deletion(.token(hash))])
  }
}
