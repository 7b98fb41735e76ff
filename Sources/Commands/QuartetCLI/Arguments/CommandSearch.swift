import QuartetBase

/// Finds the command that was meant when a group has no command of the typed name.
struct CommandSearch {
  let root: CommandSpec

  /// A longer list of guesses helps less than the list of the group's own commands.
  private static let guessesMax: Int = 3

  /// These commands destroy something different in each group, so one group's is never suggested for another group.
  private static let destructiveNames: Set<String> = ["cancel", "delete", "remove", "revoke"]

  /// What people type for commands that have another name.
  static let synonyms: [String: [String]] = [
    "ambulance": ["encounter dispatch", "encounter allocate"],
    "appointment book": ["encounter book"],
    "encounter correct": ["encounter amend", "patient link"],
    "backup check": ["backup verify"],
    "cert delete": ["cert revoke"],
    "cert remove": ["cert revoke"],
    "check": ["cluster verify", "encounters check", "cert check"],
    "cluster check": ["cluster verify", "cluster status"],
    "cluster delete": ["cluster remove"],
    "dispatch cancel": ["dispatch stand-down"],
    "dispatch request": ["encounter dispatch"],
    "dispatch send": ["encounter allocate", "encounter dispatch"],
    "encounter send": ["encounter allocate", "encounter dispatch"],
    "encounter verify": ["encounters check"],
    "encounters verify": ["encounters check"],
    "kv list": ["kv range"],
    "kv ls": ["kv range"],
    "kv restore": ["kv revert"],
    "kv set": ["kv put"],
    "ls": ["kv range"],
    "node remove": ["cluster remove"],
    "patient search": ["patient find", "patient match"],
    "prescription issue": ["encounter prescribe"],
    "recover": ["restore", "kv revert", "cluster replace"],
    "role revoke": ["grant --undo"],
    "rollback": ["kv revert", "restore"],
    "supplier": ["cluster isolate", "cluster readmit"],
    "token delete": ["token revoke"],
    "undo": ["kv revert"],
    "verify": ["cluster verify", "backup verify", "encounters check"],
  ]

  /// Returns a hint that names the commands which a word may mean, or nil if there is no good guess.
  /// - Parameter group: the words before it. They name a command or a group.
  func hint(for typedWord: String, after group: [String]) -> String? {
    let word = typedWord.lowercased()
    let siblings = root.descendant(at: group)?.children.map(\.name) ?? []
    let typed = (group + [word]).joined(separator: " ")
    if let meant = Self.synonyms[typed], root.name == CommandTree.root.name { return self.question(about: meant) }

    let misspelt = Spelling.nearest(to: word, in: siblings)
    if misspelt == word { return "did you mean '\(word)'?" }

    let elsewhere = commands(named: word, soughtIn: group)
    if elsewhere.isEmpty { return misspelt.map { "did you mean '\($0)'?" } }

    let question = self.question(about: elsewhere)
    if group.isEmpty || siblings.isEmpty { return question }
    // A command of the same name may do something else, so the group's own commands are shown too.
    return "\(question) '\(line(group.joined(separator: " ")))' has \(siblings.joined(separator: ", "))"
  }

  /// Returns the words of the commands in other groups that have this name.
  private func commands(named name: String, soughtIn group: [String]) -> [String] {
    if root.child(name) != nil { return [name] }

    let owners = root.children.filter { $0.child(name) != nil }.map(\.name)
    guard let typedGroup = group.first else { return owners.map { "\($0) \(name)" } }

    // 'encounter' and 'encounters' are easily confused, so prefer a group whose name is close to the typed one.
    if let similar = Spelling.nearest(to: typedGroup, in: owners) { return ["\(similar) \(name)"] }

    let isGoodGuess = owners.count <= Self.guessesMax && !Self.destructiveNames.contains(name)
    guard isGoodGuess else { return [] }
    return owners.map { "\($0) \(name)" }
  }

  private func question(about commands: [String]) -> String {
    let quoted = commands.map { "'\(line($0))'" }
    return "did you mean \(quoted.joined(separator: " or "))?"
  }

  private func line(_ command: String) -> String { "\(root.name) \(command)" }
}
