/// A section of `quartet help`: its title and the commands listed under it.
struct HelpHeading {
  let title: String
  /// The commands, as they are typed. Subcommands that people need in an emergency are listed too.
  let commands: [String]

  static let all: [HelpHeading] = [
    HelpHeading(title: "Try it", commands: ["dev", "kv", "generate", "version", "help"]),
    HelpHeading(
      title: "Run a cluster", commands: ["cluster", "node", "serve", "cert", "grant", "role", "token", "oidc", "rules"]),
    HelpHeading(
      title: "Recover",
      commands: [
        "cluster status", "cluster isolate", "cluster replace", "cluster verify", "cert revoke", "audit", "diff",
        "kv revert", "backup", "restore", "aside",
      ]),
    HelpHeading(
      title: "Patients",
      commands: [
        "encounter", "patient", "allergy", "dispatch", "callback", "appointment", "prescription", "outbox",
        "encounters", "fhir", "archive",
      ]),
    HelpHeading(title: "Only in a build from source", commands: ["simulate"]),
  ]

  /// Returns each command's words and its summary.
  func rows(in root: CommandSpec) -> [(name: String, doc: String)] {
    commands.compactMap { command in
      let path = command.split(separator: " ").map(String.init)
      guard let spec = root.descendant(at: path) else { return nil }
      return (name: command, doc: spec.summary)
    }
  }
}
