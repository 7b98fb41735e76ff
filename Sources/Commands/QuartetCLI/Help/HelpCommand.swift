import QuartetBase
import QuartetJSON

/// `quartet help` and `quartet version`.
enum HelpCommand {
  static let version = CommandSpec(
    "version", "Print the program's version and whether it is optimised",
    examples: [.init("quartet version --json", "Print the version as JSON.")],
    action: .blocking { invocation in
      let range = Versions.protocolRange
      if invocation.isJSON {
        invocation.console.json([
          "version": .string(Versions.program), "feature_level": .integer(Versions.featureLevel),
          "protocol_min": .integer(range.lowerBound), "protocol_max": .integer(range.upperBound),
          "optimised": .bool(Build.isOptimised),
        ])
      } else {
        invocation.console.line(
          "quartet \(Versions.program), feature level \(Versions.featureLevel), "
            + "protocol \(range.lowerBound) to \(range.upperBound)" + (Build.isOptimised ? "" : ", \(Build.unoptimisedNotice)"))
      }
      return .ok
    })

  static let help = CommandSpec(
    "help", "Show help for a command or topic",
    discussion: "Topics: " + topics.map(\.name).joined(separator: ", ") + ".",
    arguments: [ArgumentSpec("TOPIC", "A command or topic.", .any)],
    options: [
      OptionSpec("--man", "Print all pages as a man page."),
      OptionSpec("--completions", "Print completions for bash."),
    ],
    examples: [
      .init("quartet help kv put", "The same as 'quartet kv put --help'."),
      .init("quartet help exit-codes", "List the exit codes."),
    ],
    action: .blocking { invocation in
      if invocation.has("--man") || invocation.has("--completions") {
        let pages = ShellPages(root: CommandTree.root, topics: topics)
        invocation.console.write(invocation.has("--man") ? pages.manual : pages.completions)
        return .ok
      }
      let words = invocation.command.arguments
      if words.count == 1, let topic = topics.first(where: { $0.name == words[0] }) {
        invocation.console.write(topic.text)
        return .ok
      }
      var spec = CommandTree.root
      for (position, word) in words.enumerated() {
        guard let child = spec.child(word) else {
          throw UsageError(
            path: ["help"], message: "there is no command or topic '\(words.joined(separator: " "))'",
            hint: hint(for: word, after: Array(words.prefix(position)), next: words.dropFirst(position + 1).first))
        }
        spec = child
      }
      invocation.console.write(HelpPage(path: words, spec: spec, hasDrills: invocation.engine.hasDrills).text)
      return .ok
    })

  /// Names the topic or the commands that an unknown word may mean.
  private static func hint(for word: String, after group: [String], next: String?) -> String {
    let topicNames = topics.map(\.name)
    if group.isEmpty {
      let nearest = Spelling.nearest(to: word, in: CommandTree.root.children.map(\.name) + topicNames)
      if let nearest, topicNames.contains(nearest) { return "did you mean '\(nearest)'?" }
    }
    let guess = CommandSearch(root: CommandTree.root).hint(for: word, after: group, next: next)
    if let guess { return guess }
    let commands = CommandTree.root.descendant(at: group)?.children.map(\.name) ?? []
    if !group.isEmpty, !commands.isEmpty { return "there are \(commands.joined(separator: ", "))" }
    return "topics are \(topicNames.joined(separator: ", "))"
  }

  static let topics: [(name: String, text: String)] = [
    ("exit-codes", exitCodes), ("json", json), ("transactions", transactions), ("cluster-file", clusterFile),
    ("index-keys", indexKeys), ("tls", CertCommands.topic),
  ]

  private static let exitCodes: String = {
    var lines = [
      "Exit codes. For writes, 2 and 4 mean that nothing was changed, and 3 that the outcome is unknown.", "",
    ]
    for code in ExitCode.all {
      let number = String(repeating: " ", count: 5 - "\(code.number)".count) + "\(code.number)  "
      let filled = HelpPage.wrap(code.meaning, indent: "       ")
      lines.append(number + (filled.first ?? "").dropFirst(7))
      lines += filled.dropFirst()
    }
    return lines.joined(separator: "\n") + "\n"
  }()

  private static let json = """
    JSON output (--json). Later versions may add fields, but never remove one or change its meaning.

    Every answer of 'quartet kv' has a header, which says where it comes from:
      "header": {"keyspace", "revision", "node", "nation", "cluster", "term"}
    A stale read also has "age_ms", the maximum age of its data.

    A row:
      {"key", "value", "create_revision", "mod_revision", "version", "bytes", "digest"}
    Bytes that are not UTF-8 appear in Base64 under "key_base64" or "value_base64" instead. --base64 and --hex
    do so with every value ("value_base64", "value_hex"). An encrypted row has "key_id". It has its plaintext with
    --index-keys, its stored bytes with --hex or --base64 alone, and otherwise no value.

      kv get        {"header", "found", "row"}
      kv put        {"header", "previous"}
      kv delete     {"header", "deleted", "previous": [row…]}, and after a range "revert", the command that undoes it;
                    with --plan {"header", "plan", "count", "keys": [row…]}
      kv range      {"header", "count", "more", "rows": [row…]}
      kv history    {"header", "more", "rows": [row…]}; a deletion has "deleted": true and version 0
      kv txn        {"header", "succeeded", "responses": [{"put"|"delete"|"range": …}…]}
      kv outcome    {"header", "remembered", "revision", "succeeded", "log_time_ms", "refused"}
      kv compact    {"header", "compacted"}; with --plan {"header", "plan", "through", "overwritten", "deleted"}
    "previous", "row" are null where there is none.

      cluster status    {"summary", "cluster", "margin", "writes_possible", "goals": […], "warnings": […],
                        "posture": […], "suppliers": […], "nodes": […], "keyspaces": […],
                        "drains": [{"kind", "name", "nodes": […], "by", "at", "undo"}]}
      cluster callers   {"callers": [{"name", "keyspace", "used", "share", "refused", "met": […]}],
                        "untold": […]}; "used" and "share" have "bytes", "sessions", "leases",
                        "watchers" and "remembered", and a null quota ("share") is unlimited.
      cluster credentials
                        {"credentials": [{"name", "kind", "expires", "state", "issuer", "key_sha256", "last_seen"}],
                        "nodes": [{"name", "since", "missing"}], "truncated": […]}; what is unknown is null.
      cluster isolate   {"state", "steps": […], "margin", "took_ms", "pause_ms", "nodes_unaware": […],
                        "nodes_lacking_entries": […], "keyspaces_without_writes": […], "changes_waiting": […]};
                        readmit and drill have those of them that apply.
      audit             {"changes": [{"keyspace", "revision", "time", "writer", "via", "keys": […],
                        "compacted_through"}], "warnings": […]}
      cluster verify    {"verified", "keyspaces": [{"name", "revision", "rows", "nodes": [{"name", "verdict", …}]}]}
      cluster init      {"cluster", "epoch", "nodes": […], "keyspaces": […]}
      cluster transfer  {"keyspace", "leader", "term"}
      cluster drain     {"kind", "name", "nodes": […], "changed", "state",
                        "pending": [{"keyspace", "leader", "cause"}]}; "state" is "done" or "partly".
                        With --undo, "still_drained": […] replaces "pending".
      cluster replace   {"state", "steps": […], "margin", "members": […], "not_working": […]}; also add,
                        remove and apply. "state" is planned, recorded or done.
      cluster upgrade   {"feature_level", "raised", "margin",
                        "nodes": [{"name", "version", "feature_level", "may_stop"}]}
      backup create     {"writers": […], "at", "revisions"}
      backup list       {"clusters": [{"cluster", "directory", "series": […], "warnings": […]}]}
      backup verify     {"ok", "files", "restored_rows", "took_ms", "notes": […], "faults": [{"kind", "message"}]}
      backup prune      {"removed", "cutoff", "series": […]}
      restore           {"cluster", "rows", "undone_requests", "undone", "warnings": […], "keyspaces": [{"name",
                        "revision", "certain_through", "known_through", "complete_until", "statement", …}],
                        "plan", "administrators", "dropped_grants", "dropped_tokens", "isolated"}
      simulate          {"seeds", "failures": [{"seed", "violation", "replay"}], …}

    Every change by 'quartet encounter', 'patient', 'dispatch', 'callback', 'appointment', 'prescription':
      {"request", "keyspace", "repeat", "revision", …} and the changed resources by kind: "encounter", "task",
      "callback", "appointment", "item", "patient", each {"reference": "Type/id", "version"}; a claim's "lease" and "until".
      "repeat": the request was already applied, and this is its original result, without "revision".

    Errors are one line of JSON on standard error:
      {"error", "code", "outcome", "message"}
    "error" is a stable name, "code" the exit code, "outcome" one of notApplied, applied, unknown.
    A warning there is one line too: {"warning", "message"}, where "warning" is its code or empty.
    Progress and other notes have only {"message"}.

    """

  private static let transactions = """
    Transactions ('quartet kv txn FILE', or '-' for standard input). The file is one JSON object:

      {
        "compare": [
          {"key": "stock/7", "version": 3},
          {"key": "lock/7", "version": 0},
          {"key": "state/7", "value": "open", "is": "not-equal"},
          {"key": "stock/7", "mod_revision": 120, "is": "less"}
        ],
        "success": [
          {"put": "state/7", "value": "taken", "previous": true},
          {"get": "stock/7"},
          {"range": "audit/", "prefix": true, "limit": 10, "keys_only": true},
          {"delete": "hold/7"}
        ],
        "failure": [
          {"range": "a", "end": "b"},
          {"delete": "queue/", "prefix": true}
        ]
      }

    All compares must hold for "success" to run; otherwise "failure" runs. Either runs atomically, at one revision.
    A compare names one of value, version, create_revision, mod_revision, and is: equal (the default),
    not-equal, greater, less; a value is equal or not-equal. A missing key has version 0.
    Keys and values are strings, or {"base64": "…"} or {"hex": "…"} for any bytes.
    Exit code 0: the compares held; 1: they did not, and "failure" ran.

    """

  private static let clusterFile = """
    The cluster file. Commands find the cluster by --cluster FILE, else $QUARTET_CLUSTER, else the file
    .quartet/cluster.json in the working directory or the nearest parent directory that has one.

      {"nodes": [{"name": "england-1", "nation": "england", "supplier": "A", "pid": 4711,
                  "client": "127.0.0.1:7400", "peer": "127.0.0.1:7401", "http": "127.0.0.1:7402"}]}

    'quartet dev' writes it and keeps it current as nodes stop and restart; pid 0 is a node that
    is not running. It is replaced atomically, so a reader always sees a whole file. A topology file (see
    cluster/five-nodes.topology) can be given instead. For the field "tls" see 'quartet help tls'.

    Instead of a file, give a node's client address as HOST:PORT, or several with commas between. The command asks there
    for the other nodes. 'quartet serve', 'quartet dev' and quartet-bench need a file.

    """

  private static let indexKeys = """
    Index and data keys are in the file that --index-keys FILE or $QUARTET_INDEX_KEYS names. All services of one
    cluster use the same file, and no node's machine may have it:

      {"england": "…", "scotland": "…", "wales": "…", "northern-ireland": "…", "demographics": "…", "data": ["…"]}

    Each key is 64 to 128 hexadecimal digits, as 'openssl rand -hex 32' prints, and all must differ. With TLS, the file
    is refused if other users can read it. Keep a copy elsewhere. Without a file, a cluster without TLS uses the
    public development keys. With TLS, ask for them with '--index-keys development'.

    The first five are the index keys. Names and NHS, CHI or H&C numbers are indexed by keyed hashes
    (HMAC-SHA-256), so row keys do not reveal them. 'quartet cluster init' or 'quartet encounters seal' binds each
    keyspace to them. Without TLS, so does the first operation. Other keys are then refused with code wrong-index-keys.
    To change them, export everything and import it into a new cluster.

    "data" lists the keys that encrypt every value, the oldest first. A lost data key loses the data and its backups. If the
    list begins with "clear", plaintext values are accepted too, and a new cluster stays unencrypted. With TLS, a file
    without "data" is refused. 'quartet encounters encrypt' re-encrypts the data with the last key.

    """
}
