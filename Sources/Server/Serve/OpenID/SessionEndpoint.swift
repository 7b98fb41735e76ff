import QuartetBase
import QuartetEncounters
import QuartetHTTP
import QuartetJSON
import QuartetNetwork

/// `POST /board/session`, which exchanges a provider's token for a session that every server accepts.
enum SessionEndpoint {
  static func answer(_ call: RequestContext, _ callers: Authenticator?) async throws(Problem) -> JSONValue {
    guard let callers, let server = callers.openID?.credentials.context, let signIn = call.pass?.signIn,
      signIn.mayStartSession
    else {
      throw Problem(
        .forbidden, "unauthorised",
        "a session needs a provider's token from a fresh sign-in to Quartet: sign out at the provider, and sign in again"
      )
    }
    // Try the session here, so that a fault shows at once, with its cause.
    guard let session = signIn.session(signedBy: server), let holder = callers.holder(of: session) else {
      throw .unavailable(
        "this server cannot sign sessions: it needs a valid P-256 or RSA certificate, and a grant of the role serve"
          + (callers.limit == nil ? "" : ", also in its rules file"))
    }
    let shown: String = "the start of a session, as \(holder.roles.joined(separator: " and "))"
    await call.oversight?.record([Access(to: .everybody(.england), by: holder.name.agent(), shown: shown)])
    let end: Int64 = server.chain.map(\.validity.until.milliseconds).reduce(signIn.sessionEnd.milliseconds, min)
    return .object(present: [
      "token": .string(session), "issuer": .string(signIn.account.issuer), "subject": .string(signIn.account.subject),
      "name": .string(signIn.name), "expires": .integer(end), "signOutURL": .text(signIn.signOutURL),
    ])
  }
}
