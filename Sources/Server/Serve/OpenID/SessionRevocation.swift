package import QuartetAdministration
package import QuartetBase
import QuartetEncounters

/// An account or an issuer whose sessions and provider tokens an administrator can end.
///
/// The revocation is an ordinary row `c/revoked/SHA256`. Nodes of every version accept such a row, even if the metadata
/// is full, and a restore keeps it. The row's time says which sign-ins it ends.
package enum SessionRevocation: Sendable {
  case account(Principal)
  case issuer(String)

  /// Parses `ISSUER`, `ISSUER#SUBJECT`, or an account's principal.
  package init?(_ text: String) {
    if let principal = OpenIDAccount(text)?.principal ?? Principal(text) {
      guard principal.supplier == OpenIDAccount.label, principal.kind == .token else { return nil }
      self = .account(principal)
    } else if OpenIDAccount.isIssuer(text) {
      self = .issuer(text)
    } else {
      return nil
    }
  }

  package static func all(covering account: OpenIDAccount) -> [SessionRevocation] {
    [.account(account.principal), .issuer(account.issuer)]
  }

  package var name: String {
    switch self {
    case .account(let principal): principal.description
    case .issuer(let issuer): issuer
    }
  }

  package var hash: Digest { Digest(of: Array((RevokedRow.sessionsPrefix + name).utf8)) }

  /// Returns when a row was written, or nil if its time is unreadable.
  package static func time(of row: RevokedRow) -> WallTime? {
    Instant(row.at).map { WallTime(milliseconds: $0.milliseconds) }
  }
}
