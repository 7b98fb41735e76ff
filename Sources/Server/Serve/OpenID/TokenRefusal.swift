import QuartetHTTP

/// Why a provider's token or a session is refused. The messages repeat no text from the token.
enum TokenRefusal: Error, Equatable {
  case tooLarge, malformed, algorithm, kind, issuer, audience, unknownKey, signature
  case invalidClaim(String)
  case early, expired, ended, signer
  /// The server's rules file lacks the person's roles, or does not let the session's signer sign.
  case notDeployed
  case strength(claim: String)
  case unmapped(claim: String)

  var message: String {
    switch self {
    case .tooLarge: "the token is larger than \(JSONWebToken.bytesMax >> 10) KiB: have the provider send fewer claims"
    case .malformed: "the token is neither this cluster's nor a signed JSON Web Token: check that it is complete"
    case .algorithm: "the token is not signed with RS256 or ES256: choose one of those at the provider"
    case .kind: "the token is of an unsupported kind: send an ID token or an access token"
    case .issuer: "this server does not accept the token's issuer: its settings must name the exact value of 'iss'"
    case .audience: "the token is meant for another application: 'aud' must be the audience in this server's settings"
    case .unknownKey:
      "this server lacks the provider's signing key: retry in five minutes, or have 'quartet oidc refresh' run there"
    case .signature: "the token's signature is invalid: sign in again"
    case .invalidClaim(let name): "the token's claim '\(name)' is missing or invalid: check the provider's settings"
    case .early: "the token is not valid yet: check the clocks of this server and of the provider"
    case .expired: "the sign-in has expired: sign in again"
    case .strength(let claim):
      "the sign-in was not strong enough (claim '\(claim)'): sign in again, with a smartcard or a second factor"
    case .unmapped(let claim): "this account has no role here (claim '\(claim)'): ask an administrator for one"
    case .ended: "an administrator ended this sign-in: wait a minute, or six with Entra ID, and sign in again"
    case .notDeployed:
      "the cluster allows this account's roles and the server that signed it in, but \(AuthenticatedCaller.notDeployed)"
    case .signer:
      "the session was made by a server that is revoked, isolated, expired or without the role serve: "
        + "sign in at another server"
    }
  }

  var problem: Problem {
    if case .unmapped = self { return Problem(.forbidden, "unauthorised", message) }
    return .invalidToken(message)
  }
}
