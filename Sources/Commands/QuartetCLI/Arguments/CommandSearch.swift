import QuartetBase

/// Suggests the command or option that was meant by an unknown one.
struct CommandSearch {
  let root: CommandSpec

  /// The maximum number of suggestions from other command groups. With more, listing the typed group's commands is more
  /// useful.
  private static let guessesMax: Int = 3

  /// Names of destructive subcommands. If one is typed under the wrong parent command, the subcommand of that name
  /// under another parent is not suggested, because it would destroy something different.
  private static let destructiveNames: Set<String> = ["cancel", "delete", "remove", "revoke"]

  /// Maps names that people try, including those of etcdctl, to Quartet's commands and options.
  static let synonyms: [String: [String]] = [
    "--cacert": ["--tls-root"],
    "--cert": ["--tls-certificate"],
    "--command-timeout": ["--timeout"],
    "--count-only": ["--count"],
    "--dry-run": ["--plan"],
    "--endpoint": ["--cluster"],
    "--endpoints": ["--cluster"],
    "--host": ["--cluster"],
    "--key": ["--tls-key"],
    "--keyspace": ["--nation"],
    "--output": ["--out", "--json"],
    "--prev-kv": ["--prev", "--previous"],
    "--rev": ["--revision", "--after"],
    "--write-out": ["--json"],
    "-o": ["--out", "--json"],
    "-w": ["--json"],
    "-y": ["--yes"],
    "alarm": ["cluster status"],
    "ambulance": ["encounter dispatch", "encounter allocate"],
    "appointment book": ["encounter book"],
    "auth": ["grant", "role list"],
    "backup check": ["backup verify"],
    "callback unclaim": ["callback put-back"],
    "cert delete": ["cert revoke"],
    "cert remove": ["cert revoke"],
    "cert unrevoke": ["cert revoke --undo"],
    "check": ["cluster verify", "encounters check", "cert check"],
    "cluster check": ["cluster verify", "cluster status"],
    "cluster cordon": ["cluster drain"],
    "cluster delete": ["cluster remove"],
    "cluster health": ["cluster status"],
    "cluster list": ["cluster status"],
    "cluster members": ["cluster status"],
    "cluster restart": ["cluster upgrade", "cluster drain"],
    "cluster stop": ["cluster upgrade", "cluster drain"],
    "cluster uncordon": ["cluster drain --undo"],
    "cluster undrain": ["cluster drain --undo"],
    "cluster unisolate": ["cluster readmit"],
    "compaction": ["kv compact"],
    "completion": ["help --completions"],
    "completions": ["help --completions"],
    "defrag": ["kv compact"],
    "del": ["kv delete"],
    "dispatch cancel": ["dispatch stand-down"],
    "dispatch complete": ["dispatch unit --status=clear"],
    "dispatch request": ["encounter dispatch"],
    "dispatch send": ["encounter allocate", "encounter dispatch"],
    "dispatch unclaim": ["dispatch release"],
    "encounter send": ["encounter allocate", "encounter dispatch"],
    "encounter unallocate": ["dispatch reject"],
    "encounter unbook": ["appointment cancel"],
    "encounter verify": ["encounters check"],
    "encounters verify": ["encounters check"],
    "endpoint": ["cluster status"],
    "endpoint hashkv": ["cluster verify"],
    "health": ["cluster status"],
    "kv list": ["kv range"],
    "kv ls": ["kv range"],
    "kv remove": ["kv delete"],
    "kv restore": ["kv revert"],
    "kv rm": ["kv delete"],
    "kv set": ["kv put"],
    "ls": ["kv range"],
    "member": ["cluster status", "cluster add", "cluster remove"],
    "member add": ["cluster add"],
    "member list": ["cluster status"],
    "member remove": ["cluster remove"],
    "member update": ["cluster apply"],
    "move-leader": ["cluster transfer"],
    "node list": ["cluster status"],
    "node remove": ["cluster remove"],
    "patient search": ["patient find", "patient match"],
    "patient unmerge": ["patient merge --help"],
    "prescription issue": ["encounter prescribe"],
    "prescription undispense": ["prescription void"],
    "recover": ["restore", "kv revert", "cluster replace"],
    "revoke": ["grant --undo", "cert revoke", "token revoke"],
    "role add": ["role set"],
    "role create": ["role set"],
    "role grant": ["grant"],
    "role revoke": ["grant --undo"],
    "rollback": ["kv revert", "restore"],
    "snapshot": ["backup", "restore"],
    "snapshot restore": ["restore"],
    "snapshot save": ["backup create"],
    "snapshot status": ["backup list", "backup verify"],
    "supplier": ["cluster isolate", "cluster readmit"],
    "token delete": ["token revoke"],
    "undo": ["kv revert"],
    "ungrant": ["grant --undo"],
    "user": ["cert person", "grant", "token create"],
    "verify": ["cluster verify", "backup verify", "encounters check"],
  ]

  /// Maps an option that a command lacks to the commands that do its job.
  static let commandsForOptions: [String: [String]] = [
    "encounter allocate --reason": ["dispatch stand-down"],
    "encounter allocate --stand-down": ["dispatch stand-down"],
    "encounter book --cancel": ["appointment cancel"],
    "encounter book --reason": ["appointment cancel"],
    "encounter close --cancel": ["encounter cancel"],
    "encounter close --duplicate-of": ["encounter cancel"],
    "encounter close --entered-in-error": ["encounter entered-in-error"],
    "encounter close --reason": ["encounter cancel", "encounter entered-in-error"],
    "encounter close --stand-down": ["encounter cancel"],
    "encounter list --breaching-in": ["dispatch list"],
    "encounter list --callbacks": ["callback list"],
    "encounter list --dispatch": ["dispatch list"],
    "encounter list --nation": ["appointment search", "prescription list"],
    "encounter list --pharmacy": ["prescription list"],
    "encounter list --slots": ["appointment search"],
    "encounter list --within": ["appointment search"],
  ]

  /// Returns a hint that names the commands which do the job of an unknown option, or nil.
  func hint(forOption name: String, of path: [String]) -> String? {
    Self.commandsForOptions[(path + [name]).joined(separator: " ")].map(question)
  }

  private static let leaseWords: Set<String> = ["lease", "lock", "elect", "--ttl", "--lease"]

  /// Returns where to find leases and locks, if `word` asks for them at the top level or under `kv`.
  static func leaseHint(for word: String, after group: [String]) -> String? {
    guard leaseWords.contains(word.lowercased()), group.isEmpty || group[0] == "kv" else { return nil }
    return "the command line has no leases, locks or expiring keys: use the Swift client, or a node's etcd HTTP API. "
      + "For a lock that does not expire, see 'quartet kv txn --help'"
  }

  /// Returns the one of a command's options that an unknown option probably means, or nil.
  static func option(meantBy typed: String, among options: [String]) -> String? {
    if options.contains(typed) { return typed }
    return synonyms[typed]?.first(where: options.contains) ?? closest(to: typed, in: options)
  }

  /// Returns the name that `typed` most likely means. If `typed` abbreviates exactly one name, that name wins over the
  /// nearest spelling, which for 'del' would be 'get' and not 'delete'.
  private static func closest(to typed: String, in names: [String]) -> String? {
    let completions: [String] = names.filter { $0.hasPrefix(typed) }
    return completions.count == 1 ? completions[0] : Spelling.nearest(to: typed, in: names)
  }

  /// Returns a hint that names the commands which a word may mean, or nil if there is no good guess.
  /// - Parameters:
  ///   - group: the words before it. They name a command or a group.
  ///   - next: the word after it, which tells 'member list' from 'member add'.
  func hint(for typedWord: String, after group: [String], next: String? = nil) -> String? {
    let word = typedWord.lowercased()
    let siblings = root.descendant(at: group)?.children.map(\.name) ?? []
    let typed = (group + [word]).joined(separator: " ")
    let meant: [String]? = next.flatMap { Self.synonyms["\(typed) \($0.lowercased())"] } ?? Self.synonyms[typed]
    if root.name == CommandTree.root.name {
      if let meant { return self.question(about: meant) }
      if let hint = Self.leaseHint(for: word, after: group) { return hint }
    }

    let misspelt = Self.closest(to: word, in: siblings)
    if misspelt == word { return "did you mean '\(word)'?" }

    let elsewhere = commands(named: word, soughtIn: group)
    if elsewhere.isEmpty { return misspelt.map { "did you mean '\($0)'?" } }

    let question = self.question(about: elsewhere)
    if group.isEmpty || siblings.isEmpty { return question }
    // The suggestion comes from another command group, and might not do what the user wants. So also list the commands
    // of the group that the user typed.
    return "\(question) '\(line(group.joined(separator: " ")))' has \(siblings.joined(separator: ", "))"
  }

  /// Returns the full name, such as "kv get", of each command called `name` in another command group.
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
