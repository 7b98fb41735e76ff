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
    state.withLock { state in
      guard state.generation == generation else { return }
      if state.verified.count >= Self.cachedMax, let evicted = state.verified.keys.randomElement() {
        state.verified[evicted] = nil
      }
      state.verified[Digest(of: token)] = (signIn, roots)
    }
    return signIn
  }

  /// Returns what is wrong with the files, and the mapped roles that the cluster lacks, if its metadata is known.
  func warnings(given metadata: ControlRows?) -> [String] {
    let mapped = Set(settings.issuers.flatMap { $0.roles.values.joined() })
    let unknown: [String] = mapped.filter { metadata?.hasRole($0) == false }.sorted().map {
      "the OpenID Connect settings map to an unknown role, '\($0)': correct it, or define it with 'quartet role set'"
    }
    return settings.warnings + unknown
  }

  func writeMetrics(to text: inout PrometheusText, warningCount: Int) {
    text.single("serve_oidc_problems", .gauge, "Problems with the OpenID Connect settings and keys.", warningCount)
    let refreshed: [OpenIDSettings.Issuer] = settings.issuers.filter { $0.keysURL != nil }
    guard !refreshed.isEmpty else { return }
    text.begin("serve_oidc_keys_timestamp_seconds", .gauge, "When an issuer's keys were last downloaded.")
    for issuer in refreshed { text.sample(["issuer": issuer.url], issuer.keysWritten.milliseconds / 1_000) }
  }
}
