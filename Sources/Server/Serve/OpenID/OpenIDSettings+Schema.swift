import QuartetBase
package import QuartetTopology

extension OpenIDSettings {
  package static let schema: SettingsSchema = SettingsSchema(
    title: "The OpenID Connect settings of 'quartet serve --oidc'. Give every server the same file. See OIDC.md.",
    [
      SettingsSchema.Table("", doc: "Signing in to the board.", [proxiesKnob]),
      SettingsSchema.Table("issuer", isRepeated: true, doc: "One table for each provider.", issuerKnobs),
      SettingsSchema.Table(
        "issuer.map", isRepeated: true, doc: "One table for each value of the role claim of the issuer above.", mapKnobs
      ),
    ])

  package static var example: String { schema.example() }

  private static let proxiesKnob: Knob = Knob(
    "proxies", .text, .off(example: .text("https://fhir-1.example.org:8443, https://fhir-2.example.org:8443")),
    "The instances of oauth2-proxy that serve the board, each as URL or SUPPLIER=URL.")

  private static let issuerKnobs: [Knob] = [
    required("url", "https://login.microsoftonline.com/TENANT/v2.0", "The exact value of the tokens' claim 'iss'."),
    required("audience", "CLIENT-ID", "The client id that the provider has given to Quartet."),
    Knob("keys", .path, .refused(example: .text("entra.jwks")), "The file of its public keys, relative to this file."),
    Knob(
      "keys-url", .text, .off(example: .text("https://login.microsoftonline.com/TENANT/discovery/v2.0/keys")),
      "Where 'quartet oidc refresh' downloads that file."),
    Knob(
      "sign-out-url", .text, .off(example: .text("https://login.microsoftonline.com/TENANT/oauth2/v2.0/logout")),
      "The page that ends a person's session at the provider. The board opens it when they sign out."),
    required("strength-claim", "amr", "The claim that says how the person authenticated."),
    required("strength", "mfa", "Its accepted values, comma-separated. A token needs one of them."),
    Knob(
      "require-auth-time", .boolean, .means(.boolean(true)),
      "Whether to refuse a token without the claim 'auth_time', which tells a fresh sign-in from a remembered one."),
    required("role-claim", "roles", "The claim whose values are mapped to roles."),
    Knob(
      "session", .duration(.seconds(600)...lifetimeMax), .means(.duration(lifetimeMax)),
      "How long a sign-in lasts, from when the provider issued its token."),
  ]

  private static let mapKnobs: [Knob] = [
    required("value", "Dispatcher", "One exact value of the claim."),
    required("roles", "dispatch, call-handling", "The roles that it gives, comma-separated."),
  ]

  private static func required(_ key: String, _ example: String, _ doc: String) -> Knob {
    Knob(key, .text, .refused(example: .text(example)), doc)
  }
}
