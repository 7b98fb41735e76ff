import QuartetBase
import QuartetEncounters

/// A caller, as the access log names it.
struct CallerName: Sendable {
  let principal: Principal
  private let signIn: SignIn?

  init?(_ principal: Principal?, signIn: SignIn? = nil) {
    guard let principal else { return nil }
    self.principal = principal
    self.signIn = signIn
  }

  /// Returns the agent to record. A program may state on which user's behalf it acts, but a person may not.
  func agent(statingUser stated: String? = nil) -> Agent {
    let person: String? = principal.kind == .person ? principal.description : signIn?.account.description
    var agent = Agent(
      user: person ?? stated ?? principal.description, role: "", organisation: "", software: principal.description)
    agent.displayName = signIn?.name
    agent.session = signIn?.sessionID?.hex
    agent.sessionSigner = signIn?.signer?.name.principal.description
    return agent
  }
}
