import QuartetAdministration
import QuartetBase
import QuartetHTTP
import QuartetNetwork
import Synchronization

/// Holds a server's current OpenID Connect settings, and caches the tokens whose signatures it has verified.
final class OpenIDVerifier: Sendable {
  private struct State {
    var settings: OpenIDSettings
    /// Counts the changes of `settings`, so that a verification that overlaps one is not cached.
    var generation: Int = 0
    var verified: [Digest: (signIn: SignIn, roots: TrustedRoots)] = [:]
  }

  private static let cachedMax: Int = 10_000

  let credentials: TLSCredentials
  private let state: Mutex<State>
  /// For each issuer that has sent a token without `auth_time`, when the last session from such a token would end, in
  /// milliseconds since 1970.
  ///
  /// The warning lasts until then. A later token with the claim does not end it, because a provider may omit the claim
  /// from only some tokens. Nor does a reload of the settings, which follows every download of the keys.
  private let authTimeWarningEnds: Mutex<[String: Int64]> = Mutex([:])

  init(_ settings: OpenIDSettings, credentials: TLSCredentials) {
    self.credentials = credentials
    state = Mutex(State(settings: settings))
  }

  var settings: OpenIDSettings {
    get { state.withLock { $0.settings } }
    set { state.withLock { $0 = State(settings: newValue, generation: $0.generation + 1) } }
  }

  /// Returns the sign-in of a token that has been verified under the current settings and roots.
  func cachedSignIn(of token: [UInt8]) -> SignIn? {
    let hash = Digest(of: token)
    guard let cached = state.withLock({ $0.verified[hash] }) else { return nil }
    return cached.roots === credentials.context.roots ? cached.signIn : nil
  }

  func signIn(of token: [UInt8]) throws(TokenRefusal) -> SignIn {
    if let cached = cachedSignIn(of: token) { return cached }
    let (settings, generation) = state.withLock { ($0.settings, $0.generation) }
    let roots: TrustedRoots = credentials.context.roots
    let signIn = try SignIn(verifying: token, settings: settings, roots: roots)
    if signIn.lacksAuthTime {
      let issuer: String = signIn.account.issuer
      authTimeWarningEnds.withLock { $0[issuer] = max($0[issuer] ?? 0, signIn.sessionEnd.milliseconds) }
    }
    state.withLock { state in
      guard state.generation == generation else { return }
      if state.verified.count >= Self.cachedMax, let evicted = state.verified.keys.randomElement() {
        state.verified[evicted] = nil
      }
      state.verified[Digest(of: token)] = (signIn, roots)
    }
    return signIn
  }

  /// Returns what is wrong with the files and the providers' tokens. If the cluster's metadata is known, that includes
  /// the mapped roles that it lacks.
  func warnings(given metadata: ControlRows?, at now: WallTime) -> [String] {
    let mapped = Set(settings.issuers.flatMap { $0.roles.values.joined() })
    let unknown: [String] = mapped.filter { metadata?.hasRole($0) == false }.sorted().map {
      "the OpenID Connect settings map to an unknown role, '\($0)': correct it, or define it with 'quartet role set'"
    }
    return settings.warnings + unknown + authTimeWarnings(at: now)
  }

  private func authTimeWarnings(at now: WallTime) -> [String] {
    let ends: [String: Int64] = authTimeWarningEnds.withLock { $0 }
    return settings.issuers.compactMap { issuer in
      guard let end = ends[issuer.url], now.milliseconds < end else { return nil }
      let fault: String = "\(issuer.url) has issued a token without the claim 'auth_time'"
      if issuer.requiresAuthTime { return "\(fault), and such tokens are refused: have the provider send that claim" }
      return "\(fault), so a remembered sign-in counts as fresh: have the provider send that claim, "
        + "and then remove 'require-auth-time'"
    }
  }

  func writeMetrics(to text: inout PrometheusText, warningCount: Int) {
    text.single("serve_oidc_problems", .gauge, "Problems with the OpenID Connect files and tokens.", warningCount)
    let refreshed: [OpenIDSettings.Issuer] = settings.issuers.filter { $0.keysURL != nil }
    guard !refreshed.isEmpty else { return }
    text.begin("serve_oidc_keys_timestamp_seconds", .gauge, "When an issuer's keys were last downloaded.")
    for issuer in refreshed { text.sample(["issuer": issuer.url], issuer.keysWritten.milliseconds / 1_000) }
  }
}
